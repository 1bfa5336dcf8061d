/** The flags of Link records (record.ts), grouped by record kind. */
export const ROUTES_FLAG = {
  /** The record contains all of the gateway's routes and replaces any earlier ones. */
  all: 1,
  /** Requests `membership` records. Any routes in the record are not sent to every store. Never combined with `all`. */
  scoped: 2,
  /**
   * The record has no routes. `count` is 1 if the store should defer records on this Link (record.ts), and 0 if it should
   * stop. Never combined with other flags.
   */
  deferral: 8,
  /** The record has no routes. The gateway accepts `mapVersion`. */
  mapVersions: 16,
} as const;

/** The bits in `extra` of a `routes` record. A gateway sets all of them, because stores of 0.7.0 check them. */
export const ROUTES_FEATURE = {
  /** The gateway accepts `hint` and `deviceQuery`. */
  relays: 1,
  /** The gateway accepts `presenceChanged` and `joinsConfirmed`. */
  notices: 8,
  /** The gateway accepts a `presenceChanged` record that contains the change. */
  presenceStates: 16,
} as const;

export const COMMIT_FLAG = {
  /** The command had already been applied, and this is a replay of its original response. */
  replayed: 1,
} as const;

export const ROW_RECORD_FLAG = {
  /** The group is large enough that clients that are not viewing it only receive its latest position instead of the rows. */
  largeGroup: 1,
  /** The Link is subscribed to the conversation. */
  subscribed: 2,
  /** The conversation is not a DM. */
  group: 4,
} as const;

export const LEADS_FLAG = {
  /** Set if the store has become the shard's leader, and clear if it is no longer the leader. */
  now: 1,
  /** The store cannot lead the shard because the engine that stores its log is unavailable. Sent repeatedly until the engine recovers. */
  engineAway: 2,
  /** The shard has stopped on this store, and no other replica is known to lead it. Sent repeatedly. */
  stopped: 4,
} as const;

/** The bits in `extra` of a `leads` record. A store sets all of them, because gateways of 0.7.0 check them. */
export const LEADS_FEATURE = {
  /** The store accepts `resume`. */
  resume: 1,
  /** The store sends `membership` records, and filters presence changes on request. */
  scopes: 4,
  /** The store sends `presenceChanged`. */
  presenceNotices: 32,
} as const;

export const RESUME_FLAG = {
  /** The gateway also has the row of the entry after `position`. */
  hasNextRow: 1,
  /** The gateway has no users, so the feed can start at the shard's latest entry. */
  latest: 2,
} as const;

export const RESUMED_FLAG = {
  /** The feed continues from the requested position after this record. */
  begin: 1,
  /** The feed has caught up. */
  end: 2,
} as const;

export const CONVERSATION_FLAG = {
  /** The user can no longer see the conversation. The payload is empty. */
  removed: 1,
} as const;

export const PEER_RESPONSE_FLAG = {
  /**
   * The request completed. If this flag is not set, the request either failed or has an unknown outcome, and should be
   * retried on the current leader.
   */
  done: 1,
} as const;

/** The record types used in a shard state transfer. */
export const STATE_FLAG = {
  /**
   * Sent by a replica that has no state, to request the state as of the entry at `position` or later. A position of 0
   * means that the replica has also lost its log and does not know what it has acknowledged.
   */
  wanted: 1,
  /**
   * The payload is the log position of the state. A `position` of 1 means that the state includes everything the
   * receiver has ever acknowledged.
   */
  begin: 2,
  /** `position` is the part number, starting at 1. The payload contains keys and values. */
  part: 3,
  /** `position` is the number of the last part. The payload is the same as for `begin`. */
  end: 4,
  /**
   * Notifies the sender that the parts up to `position` have been written. `end` counts as one more part. The payload
   * is the byte 1 if the receiver understands `probe`, and empty otherwise.
   */
  written: 5,
  /** Sent by either side to abort the transfer. */
  ended: 6,
  /** Notifies the sender that the receiver already has all of that state. */
  known: 7,
  /** Reports that the sender has sent `position` parts. The receiver responds with `written` or `resend`. */
  probe: 8,
  /** Requests the parts after `position` again, because they were lost. */
  resend: 9,
} as const;

export const SPANS_FLAG = {
  /** These checksums differ from the ones that the receiver reported. */
  answer: 1,
} as const;

/** A store's announcements about shard placement and leadership. */
export const LEADERS_FLAG = {
  /** The sender is drained. This is sent repeatedly for as long as that is the case. */
  drained: 1,
  /** Leadership of the shard is about to be transferred to the receiver and should stay there. */
  keep: 2,
  /**
   * The sender leads the shard in term `position`. Also sent repeatedly. `extra` is twice the sender's cluster map
   * version, plus 1 if the shard's members match that map. `count` is a voter that the shard is moving away from, or 0.
   */
  leads: 3,
  /** Like `leads`, but also indicates that the receiver should not hold a replica of the shard. */
  leadsWithoutYou: 4,
  /**
   * `extra` is a checksum of the sender's node list, and `position` is its cluster map version, or 0 for none. `count`
   * is 1 if the sender does not need the receiver's announcements every second.
   */
  places: 5,
} as const;

/** The highest `count` that a record can carry. It means "this many or more". */
export const RECORD_COUNT_MAX = 0xffff;
/** The size of one route in the `routes` payload: a u32 handle followed by a 16-byte user ID. */
export const ROUTE_BYTES = 20;
