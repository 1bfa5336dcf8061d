/**
 * The methods that a `query` record can specify. The record's payload is the caller's 16-byte user ID, the 16-byte
 * device ID, and then the protobuf request. The reply is a `result` with the protobuf response, or an `error`. These
 * numbers are sent over Links between different versions, so never reuse one.
 */
export const QUERY = {
  /** Takes a parley.client.v1.ListMessagesRequest and returns a ListMessagesResponse. */
  'Messages.List': 1,
  'Messages.ListRows': 2,
  'Messages.ListReceipts': 3,
  /** Takes a parley.client.v1.SyncConversationRequest and returns a SyncConversationResponse. */
  'Sync.SyncConversation': 4,
  /** Takes a parley.client.v1.GetConversationRequest and returns a parley.v1.Conversation. */
  'Conversations.Get': 5,
  'Channels.Preview': 52,
  'Conversations.ListMembers': 6,
  'Messages.ListReactions': 7,
  'Conversations.ListInvites': 8,
  'Threads.Get': 12,
  /** The `Link` methods use the `…Query` and `…Answer` messages of parley.broker.v1 (link.proto). */
  'Link.Directory': 16,
  'Link.Changed': 17,
  'Link.Views': 18,
  'Link.CatchUp': 19,
  'Link.Members': 20,
  'Link.Fits': 21,
  'Link.Arrivals': 22,
  'Link.Journal': 23,
  'Link.Stored': 24,
  'Link.Standing': 25,
  'Link.Presence': 26,
  'Link.Notices': 27,
  'Link.Level': 28,
  'Link.Invite': 29,
  'Link.Logged': 30,
  'Link.Channels': 50,
  'Link.Channel': 51,
  'Link.Held': 31,
  'Link.Details': 32,
  'Link.Unread': 33,
  'Link.Threads': 40,
  'Link.Activity': 41,
  'Link.Tail': 45,
  'Link.Scan': 46,
  'Link.Scans': 47,
  'Link.Quarantine': 60,
  'Link.Shared': 61,
  'Link.Roster': 62,
  'Link.Typing': 63,
  'Link.StopPreview': 64,
  'Link.Trimmed': 65,
  'Link.Access': 66,
  'Link.Sent': 67,
  'Link.Reactors': 68,
  'Link.Groups': 70,
} as const;

/**
 * Queries that a leader forwards to gateways. They share the number space of QUERY, and carry the ID that selects the
 * shard in place of the caller.
 */
export const RELAY_QUERY = {
  /** Takes a hint (user-hint.ts) and returns nothing. */
  hint: 128,
  /** Takes a list of 16-byte user IDs and returns their connections (live-connection.ts). */
  devices: 129,
} as const;

export type QueryMethod = keyof typeof QUERY;
export type QueryNumber = (typeof QUERY)[QueryMethod];

export const QUERY_HEADER_BYTES = 32;

/**
 * As the device of a query without a user, requests the overdue messages that the store has not deleted yet. It is not
 * a field, because a store rejects fields that its version does not know.
 */
export const AS_STORED: Uint8Array = new Uint8Array(16).fill(0xff);

/** Whether the method's result advances a connection's position. Such a result must not overtake a feed. */
export function advancesSyncPosition(method: number): boolean {
  return method === QUERY['Link.Changed'] || method === QUERY['Link.CatchUp'];
}

/**
 * A bit in `LoggedQuery.kinds` by which a reader declares that it separates applications. It is not a field, because
 * a store rejects fields that its version does not know.
 */
export const LOGGED_WITH_APPLICATIONS: number = 1 << 30;
/** Another such bit. The reader builds an event for each member, so a page has fewer rows of large groups. */
export const LOGGED_PER_MEMBER: number = 1 << 29;
/** Another such bit, which requests `LoggedAnswer.trimmed_through`. */
export const LOGGED_WITH_START: number = 1 << 28;
/** Selects every body kind, in every application. */
export const LOGGED_ALL_ROWS: number = LOGGED_WITH_APPLICATIONS | ((1 << 24) - 1);
