/** Flags of the records on a Link (record.ts), by the kind of record that carries them. */
export const ROUTES_FLAG = {
  /** The record has all routes of the gateway: earlier ones are void. */
  all: 1,
} as const;

export const COMMIT_FLAG = {
  /** The command had been applied before; this is its first answer again. */
  replayed: 1,
} as const;

export const ROW_RECORD_FLAG = {
  /** The group is so large that clients which do not look at it get heads instead of rows. */
  largeGroup: 1,
  /** The Link subscribed to the conversation. */
  subscribed: 2,
} as const;

export const LEADS_FLAG = {
  /** The store leads the shard from now on; without it, no longer. */
  now: 1,
  /** The store cannot lead it: the engine that keeps its log cannot be used. Repeated while that lasts. */
  engineAway: 2,
} as const;

export const CONVERSATION_FLAG = {
  /** The user sees the conversation no more. The payload is empty. */
  removed: 1,
} as const;

export const PEER_ANSWER_FLAG = {
  /** It is done. Without this flag it is not, or perhaps not: ask again, whichever store leads then. */
  done: 1,
} as const;

/** What a record says about the transfer of a shard's state. */
export const STATE_FLAG = {
  /**
   * A replica without state asks for it: of the entry at `position` or a later one. 0 = it has lost its log
   * too, and does not know what it has acknowledged.
   */
  wanted: 1,
  /** Payload: the place that the state is of. position 1 = all that the receiver ever acknowledged is in it. */
  begin: 2,
  /** position = number of the part, from 1. Payload: keys and values. */
  part: 3,
  /** position = number of the last part. Payload as of `begin`. */
  end: 4,
  /** To the sender: parts through `position` are written. */
  written: 5,
  /** Either side gives up the transfer. */
  ended: 6,
  /** To the sender: the receiver has all of that state already. */
  known: 7,
} as const;

export const SPANS_FLAG = {
  /** These are other than the ones that the receiver has told. */
  answer: 1,
} as const;

/** What a store says about which stores hold and lead shards. */
export const LEADERS_FLAG = {
  /** The sender is drained. It repeats this for as long as it is. */
  drained: 1,
  /** The shard is about to be handed to the receiver, and is to stay there. */
  keep: 2,
  /** The sender leads the shard, in the term `position`. It repeats this too. */
  leads: 3,
  /** The same, and the receiver is to hold no replica of the shard. */
  leadsWithoutYou: 4,
  /** The sender places shards by a list of nodes, whose checksum is `extra`. */
  places: 5,
} as const;

/** The highest `count` that a record can carry: it says "this or more". */
export const RECORD_COUNT_MAX = 0xffff;
/** One route in the payload of `routes`: u32 handle, 16 bytes user. */
export const ROUTE_BYTES = 20;
