/**
 * The records that a Link carries. Each has a fixed 48-byte header and an opaque payload, padded to 8 bytes. Many
 * records are packed into a slab, a single transferable buffer that is sent once per event loop iteration.
 *
 *   Offset  Type      Field
 *   0       u32       length of the record, including the header and padding
 *   4       u16       `kind`
 *   6       u8        `flags` (record-flags.ts)
 *   7       u8        number of padding bytes
 *   8       u32       `request`: the request number, or 0 if the record is neither a request nor a response
 *   12      u32       `handle`: the number of a user or socket
 *   16      u16       `shard`
 *   18      u16       `count`
 *   20      u32       `extra`
 *   24      u53       `position`: a log index or sequence number
 *   32      16 bytes  `id`: a conversation ID or user ID
 *   48      variable  payload
 *
 * A slab's first word is the number of bytes used. Records start at byte 8.
 */
import type { Timer, Timers } from '../clock.ts';
import { invariant } from '../invariant.ts';

const RECORD_HEADER_BYTES = 48;
export const SLAB_BYTES = 65_536;
const SLAB_START = 8;
const FREE_SLABS_MAX = 24;
/** The longest time that a deferred record waits for an urgent one. */
export const DEFER_MS = 200;
/** The same for a route removal. Until then, the store counts the user as connected, and the gateway drops the pushes. */
export const UNROUTE_DEFER_MS = 10_000;

export const RECORD = {
  /**
   * From a gateway to a store. Payload: a list of routes, each a u32 handle and a 16-byte user ID. Flag 1 means that
   * the list is complete. `extra` is a set of ROUTES_FEATURE bits.
   */
  routes: 1,
  /** From a gateway to a store. Payload: a list of u32 handles. */
  unroutes: 2,
  /**
   * From a gateway to a store. Proposes a command to `shard`. `extra` is the send round, or 0 if there is none
   * (command-round.ts). Payload: an encoded command (command.ts). The store responds with `commit` or `error`, unless
   * `request` is 0.
   */
  command: 3,
  /**
   * From a gateway to a store. `extra` is the method number (query.ts). Payload: 16-byte caller ID, 16-byte device ID,
   * protobuf request. The store responds with `result` or `error`.
   */
  query: 4,
  /**
   * From a gateway to a store. It is not written to the log. `id` is the conversation ID. Payload: 16-byte user ID, u8
   * state (1 if the user is typing, 0 if they have stopped).
   */
  typing: 5,
  /**
   * From a gateway to a store, on behalf of internal services. Payload: a list of 16-byte conversation IDs. The store
   * then sends rows from these conversations as `row` records with flag 2 and no handles.
   */
  subscribe: 6,
  /** From a gateway to a store. Payload: a list of 16-byte conversation IDs. */
  unsubscribe: 7,
  /**
   * From a gateway to a store that announced LEADS_FEATURE.resume. Requests the feed of `shard` after log index
   * `position`, where 0 means unknown. `extra` is the epoch, and `flags` is a set of RESUME_FLAG bits. The leader
   * responds with `resumed`.
   */
  resume: 8,
  /** From a gateway to a store. Responds to the `deviceQuery` with number `request`. Payload: live-connection.ts. */
  deviceReport: 9,
  /** From a gateway to a store that sent `mapVersion`. The store responds with `clusterMap`. */
  mapRequest: 10,
  /**
   * From a store to a gateway. `id` is the conversation ID, `position` is the sequence number, and `count` is the
   * number of queued recipients (capped at 65,535). Flag 1 marks a replayed response. Payload: u53 timestamp, u53 log
   * index, u53 conversation head.
   */
  commit: 16,
  /**
   * From a store to a gateway. `position` is the shard's log index at the time of the read. `extra` is the store's
   * estimated time for the query in microseconds, or 0 if the store is older. Payload: the public API's protobuf response.
   */
  result: 17,
  /** From a store to a gateway. Payload: an error written by `encodeError` (link-payload.ts). */
  error: 18,
  /**
   * From a store to a gateway. `id` is the conversation ID, `position` is its head, and `extra` is the epoch. `count`
   * is the number of handles, capped at 65,535. Flag 1 marks a large group (100 or more members by default), and flag 2
   * means that this Link is subscribed to the conversation. Payload: u32 handle count, the u32 handles, then the row
   * (row.ts). `handle` and `request` hold the low and high words of the entry's log index. The index is 0 if the store
   * is older, or if a second record may follow for the same row.
   */
  row: 19,
  /**
   * From a store to a gateway. Payload: the `parley.v1.Conversation` as seen by the user that `handle` identifies. Flag
   * 1 means that the user can no longer see the conversation, and the payload is then empty.
   */
  conversation: 20,
  /**
   * From a store to a gateway. `id` is the conversation ID. Payload: u32 handle count, the u32 handles, then the
   * receipts (link-payload.ts).
   */
  receipts: 21,
  /**
   * From a store to a gateway. Reports that everything planned for this Link has been sent, up to log index `position`
   * of `shard`.
   */
  progress: 22,
  /**
   * From a store to a gateway. Reports a gap in the feed of `shard`, so the gateway's connections must run Resume for
   * that shard.
   */
  resync: 23,
  /**
   * From a store to a gateway. `handle` identifies the user. Payload: an account event (link-payload.ts), such as a
   * revoked session.
   */
  account: 24,
  /**
   * From a store to a gateway. Delivers a `typing` record. Payload: u32 handle count, the u32 handles, and the signal
   * (typing-signal.ts).
   */
  typingOut: 25,
  /**
   * From a store to a gateway. `position` is the term. Flag 1 is set if the store now leads `shard`, and clear if it no
   * longer does. `extra` is a set of LEADS_FEATURE bits.
   */
  leads: 26,
  /**
   * From a store to a gateway. `handle` identifies the user. Payload: the arrival position of a device's connection at
   * any gateway (link-payload.ts). Only gateways that have requested these positions receive this record.
   */
  arrival: 27,
  /**
   * From a store to a gateway that has sent ROUTES_FLAG.scoped. The user with `handle`, whose account log is in `shard`,
   * joined conversation `id` at sequence number `position`, or left it if `position` is 0.
   */
  membership: 30,
  /** From a store to a gateway that announced ROUTES_FEATURE.relays. It is not logged. Payload: user-hint.ts. */
  hint: 31,
  /**
   * From a store to a gateway that announced ROUTES_FEATURE.relays. Payload: a list of 16-byte user IDs. The gateway
   * responds with `deviceReport`.
   */
  deviceQuery: 32,
  /**
   * From a store to a gateway that announced ROUTES_FEATURE.notices. The gateway should repeat its scoped presence
   * query. At most one empty record follows each query. With ROUTES_FEATURE.presenceStates, the payload can instead be
   * the `PresenceAnswer` that a query with `position` as its `since` would return, and further records can follow.
   */
  presenceChanged: 35,
  /**
   * From a store to a gateway that announced ROUTES_FEATURE.notices. Directory reads need not wait for the courier of
   * `shard` until the shard's next `leads` record, as long as the shard count is `extra` (held-commits.ts).
   */
  joinsConfirmed: 36,
  /**
   * From a store to a gateway. Two of these records respond to the `resume` with number `request`, and enclose the
   * missed pushes or a `resync`. `flags` is a RESUMED_FLAG value.
   */
  resumed: 28,
  /** From a store to a gateway, in place of the map of a large cluster. `position` is the version of the store's map. */
  mapVersion: 37,
  /** From a store to a gateway, after a split. `extra` is the shard count. It precedes every record that depends on that count. */
  shardCount: 38,
  /**
   * From a store to a gateway or another store. The payload is a committed cluster map (broker/placement). For a
   * gateway, `position` is its version, and the map is preceded by the IDs of its `count` brokers (node-ids.ts).
   */
  clusterMap: 39,
  /** Between stores. Payload: a Raft message for `shard` (broker/consensus/message-codec.ts). */
  raft: 40,
  /**
   * Between stores. Transfers the state of `shard` to a lagging replica. `flags` is a STATE_FLAG value, which
   * determines the meaning of `position`, and `extra` is the transfer number. broker/runtime/peers/state-parts.ts
   * describes the payload.
   */
  state: 41,
  /**
   * Between stores. Payload: an internal broker command for the leader of `shard`. The leader responds with
   * `peerAnswer`.
   */
  peerCommand: 42,
  /**
   * Between stores. `id` is a user ID, and `extra` is the sender's shard count. Payload: a list of shard numbers
   * (shard-count.ts). The receiver, which leads these shards, responds with `peerAnswer` and the `done` flag once their
   * couriers have delivered everything committed for the user.
   */
  delivered: 43,
  /** Between stores. Responds to `request` on the Link that carried it. `flags` is a PEER_RESPONSE_FLAG value. */
  peerAnswer: 44,
  /**
   * Between stores. Announces the placement or leadership of `shard`. `handle` is the sender's replica ID, and `flags`
   * is a LEADERS_FLAG value.
   */
  leaders: 45,
  /**
   * Between stores. `handle` is the sender's replica ID, and `position` is its wall-clock time in ms. `extra` is the
   * highest feature level that the sender supports, where 0 means the first level. The payload, if any, is the
   * sender's disk checkpoint as a float64.
   */
  clock: 46,
  /**
   * Between stores. Carries effects checksums for ranges of the log of `shard`. `handle` is the sender's replica ID,
   * `flags` is a SPANS_FLAG value, and `extra` is the checksum version. Payload: for each range, the u53 index of its
   * last entry and a u32 checksum.
   */
  spans: 47,
  /**
   * Between gateways. Forwards a client's request to the gateway that holds its session
   * (gateways/live/sessions/forwarding-records.ts). `flags` is a SESSION_REQUEST value. The receiver responds with
   * `sessionAnswer`.
   */
  sessionAsk: 64,
  /** Between gateways. Responds to `request` on the Link that carried it. `flags` is a SESSION_RESPONSE value. */
  sessionAnswer: 65,
} as const;

export type RecordKind = (typeof RECORD)[keyof typeof RECORD];

/** A transferable buffer and its views. Posting the slab transfers ownership and detaches all of its views. */
export class Slab {
  readonly buffer: ArrayBuffer;
  readonly bytes: Uint8Array;
  readonly words: Uint32Array;
  readonly view: DataView;
  used: number;
  /** The slab's reference count: one for its reader, plus one for each held payload. */
  holds = 0;
  /**
   * True if any payload was ever held. Views into those payloads may still exist, so this side must not reuse the slab.
   * The other side can, because posting a slab detaches all of its views.
   */
  wasHeld = false;
  /** While payloads are held: the reader's index of the Link that gets the slab back. */
  source = 0;

  constructor(buffer: ArrayBuffer) {
    this.buffer = buffer;
    this.bytes = new Uint8Array(buffer);
    this.words = new Uint32Array(buffer);
    this.view = new DataView(buffer);
    this.used = Math.max(this.words[0] ?? 0, SLAB_START);
    invariant(this.used <= buffer.byteLength, 'slab.used-within', { used: this.used });
  }

  get isEmpty(): boolean {
    return this.used === SLAB_START;
  }

  /** Clears all records from the slab. */
  clear(): void {
    this.used = SLAB_START;
    this.words[0] = SLAB_START;
  }
}

/** Checks that bytes received from another process form a valid slab, with no partial records. */
export function isCompleteSlab({ words }: Slab, bytes: number): boolean {
  if (words[0] !== bytes) return false;
  let at = SLAB_START;
  while (at < bytes) {
    const length = words[at >>> 2] ?? 0;
    if (length < RECORD_HEADER_BYTES || length % 8 !== 0) return false;
    at += length;
  }
  return at === bytes;
}

/** Calls `each` with the byte offset of every record. Offsets are multiples of 8. */
export function forEachRecord(slab: Slab, each: (at: number, slab: Slab) => void): void {
  const end = slab.words[0] ?? SLAB_START;
  for (let at = SLAB_START; at < end;) {
    const length = slab.words[at >>> 2] ?? 0;
    invariant(length >= RECORD_HEADER_BYTES && at + length <= end, 'slab.record-within', {
      at,
      length,
      end,
    });
    each(at, slab);
    at += length;
  }
}

export const kindAt = (slab: Slab, at: number): number => slab.view.getUint16(at + 4, true);
export const flagsAt = (slab: Slab, at: number): number => slab.bytes[at + 6] ?? 0;
export const requestAt = (slab: Slab, at: number): number => slab.words[(at >>> 2) + 2] ?? 0;
export const handleAt = (slab: Slab, at: number): number => slab.words[(at >>> 2) + 3] ?? 0;
export const shardAt = (slab: Slab, at: number): number => slab.view.getUint16(at + 16, true);
export const countAt = (slab: Slab, at: number): number => slab.view.getUint16(at + 18, true);
export const extraAt = (slab: Slab, at: number): number => slab.words[(at >>> 2) + 5] ?? 0;
export const positionAt = (slab: Slab, at: number): number =>
  (slab.words[(at >>> 2) + 6] ?? 0) + (slab.words[(at >>> 2) + 7] ?? 0) * 2 ** 32;
/** Returns the log index of a `row` record. */
export const rowIndexAt = (slab: Slab, at: number): number =>
  handleAt(slab, at) + requestAt(slab, at) * 2 ** 32;
/** Returns a view of the 16 bytes at offset 32, valid while the slab is held. */
export const idAt = (slab: Slab, at: number): Uint8Array => slab.bytes.subarray(at + 32, at + 48);
/** Returns a view of the payload without padding, valid while the slab is held. */
export const payloadAt = (slab: Slab, at: number): Uint8Array =>
  slab.bytes.subarray(
    at + RECORD_HEADER_BYTES,
    at + (slab.words[at >>> 2] ?? 0) - (slab.bytes[at + 7] ?? 0),
  );

const heldPayloads = new WeakMap<Uint8Array, Slab>();

/**
 * Returns the payload for a reader that needs to keep it after the call returns. The slab is not reused until the
 * reader calls `releaseHold`. If that never happens, the slab is simply garbage collected.
 */
export function holdPayload(slab: Slab, at: number): Uint8Array {
  const payload = payloadAt(slab, at);
  slab.holds++;
  slab.wasHeld = true;
  heldPayloads.set(payload, slab);
  return payload;
}

/**
 * Extends a held payload by the `before` bytes that precede it, which the caller may overwrite. The hold moves to the
 * result, and the original payload must no longer be used. Returns undefined if the payload is not held or there is not
 * enough space.
 */
export function widenHold(payload: Uint8Array, before: number): Buffer | undefined {
  const slab = heldPayloads.get(payload);
  if (slab === undefined || before > RECORD_HEADER_BYTES) return undefined;
  heldPayloads.delete(payload);
  const { buffer, byteOffset, length } = payload;
  const around = Buffer.from(buffer, byteOffset - before, before + length);
  heldPayloads.set(around, slab);
  return around;
}

/** Releases the hold on a payload. Returns the slab if this was its last hold. */
export function releaseHold(part: Uint8Array): Slab | undefined {
  const slab = heldPayloads.get(part);
  if (slab === undefined) return undefined;
  heldPayloads.delete(part);
  return --slab.holds === 0 ? slab : undefined;
}

export interface RecordHeader {
  readonly kind: RecordKind;
  readonly flags?: number;
  readonly request?: number;
  readonly handle?: number;
  readonly shard?: number;
  readonly count?: number;
  readonly extra?: number;
  readonly position?: number;
  readonly id?: Uint8Array;
}

/** Whether the record may be deferred, because no client request or message waits for it. */
function isDeferrable({ kind, request = 0 }: RecordHeader): boolean {
  switch (kind) {
    case RECORD.receipts:
    case RECORD.progress:
    case RECORD.deviceQuery:
    case RECORD.deviceReport:
    case RECORD.presenceChanged:
      return true;
    // A command without a response is a read or delivery marker.
    case RECORD.command:
      return request === 0;
    default:
      return false;
  }
}

/**
 * Packs records into a slab, and sends the slab when it is full or at the end of the event loop iteration. `schedule`
 * is called once per new slab to schedule that flush. `recycle` reuses slabs received from the other side. If this side
 * receives more slabs than it sends, the surplus is sent back, so there are no allocations in the steady state.
 *
 * With deferral, a deferrable record does not schedule a flush. It leaves with the next urgent record or after DEFER_MS,
 * so records keep their order. A route removal leaves with any later record, or after UNROUTE_DEFER_MS.
 */
export class SlabWriter {
  /** The simulation of large clusters replaces this function, so that thousands of writers share their slabs. */
  static allocate = (): Slab => new Slab(new ArrayBuffer(SLAB_BYTES));
  readonly #send: (slab: Slab) => void;
  readonly #schedule: (flush: () => void) => void;
  #current: Slab | undefined;
  #free: Slab[] = [];
  /** True if the current slab has an urgent record, and its flush is therefore scheduled. */
  #armed = false;
  /** Undefined while deferral is off. */
  #timers: Timers | undefined;
  #deferTimer: Timer | undefined;
  #unrouteTimer: Timer | undefined;

  constructor(ship: (slab: Slab) => void, schedule: (flush: () => void) => void) {
    this.#send = ship;
    this.#schedule = schedule;
  }

  /** Turns deferral on, or off if `timers` is undefined. */
  setDeferral(timers: Timers | undefined): void {
    this.#timers = timers;
  }

  /** Writes the header, zeroes the padding and returns the offset of the payload in `slab`. */
  begin(header: RecordHeader, payloadBytes: number): number {
    const length = (RECORD_HEADER_BYTES + payloadBytes + 7) & ~7;
    const slab = this.#ensureSlab(length);
    if (!this.#armed) this.#scheduleFlush(header);
    const at = slab.used;
    slab.used = at + length;
    const word = at >>> 2;
    const words = slab.words;
    const padding = length - RECORD_HEADER_BYTES - payloadBytes;
    words[word] = length;
    words[word + 1] = header.kind | ((header.flags ?? 0) << 16) | (padding << 24);
    words[word + 2] = header.request ?? 0;
    words[word + 3] = header.handle ?? 0;
    words[word + 4] = (header.shard ?? 0) | ((header.count ?? 0) << 16);
    words[word + 5] = header.extra ?? 0;
    const position = header.position ?? 0;
    words[word + 6] = position >>> 0;
    words[word + 7] = Math.floor(position / 2 ** 32);
    if (header.id === undefined) words.fill(0, word + 8, word + 12);
    else slab.bytes.set(header.id, at + 32);
    if (padding > 0) slab.bytes.fill(0, at + length - padding, at + length);
    return at + RECORD_HEADER_BYTES;
  }

  /** The slab that `begin` last wrote to. */
  get slab(): Slab {
    invariant(this.#current !== undefined, 'slab.none-begun');
    return this.#current;
  }

  write(header: RecordHeader, payload: Uint8Array): void {
    const at = this.begin(header, payload.length);
    this.slab.bytes.set(payload, at);
  }

  /** Sends the buffered records, unless all of them are deferred. */
  flush(): void {
    if (this.#armed) this.flushAll();
  }

  /** Sends all buffered records. Call this before closing a Link that defers records. */
  flushAll(): void {
    this.#armed = false;
    this.#deferTimer?.cancel();
    this.#unrouteTimer?.cancel();
    this.#deferTimer = this.#unrouteTimer = undefined;
    const slab = this.#current;
    if (slab === undefined || slab.used === SLAB_START) return;
    this.#current = undefined;
    slab.words[0] = slab.used;
    this.#send(slab);
  }

  /** Accepts a fully read slab for reuse. Returns false if there are already enough free slabs. */
  recycle(slab: Slab): boolean {
    if (slab.buffer.byteLength !== SLAB_BYTES || this.#free.length >= FREE_SLABS_MAX) return false;
    slab.used = SLAB_START;
    this.#free.push(slab);
    return true;
  }

  #ensureSlab(length: number): Slab {
    const current = this.#current;
    if (current !== undefined && current.used + length <= current.buffer.byteLength) return current;
    if (current !== undefined) this.flushAll();
    const large = length + SLAB_START > SLAB_BYTES;
    const slab = large
      ? new Slab(new ArrayBuffer(length + SLAB_START))
      : (this.#free.pop() ?? SlabWriter.allocate());
    slab.used = SLAB_START;
    this.#current = slab;
    return slab;
  }

  #scheduleFlush(header: RecordHeader): void {
    if (this.#timers !== undefined && header.kind === RECORD.unroutes) {
      this.#unrouteTimer ??= this.#timers.after(UNROUTE_DEFER_MS, () => this.flushAll());
      return;
    }
    if (this.#timers !== undefined && isDeferrable(header)) {
      this.#deferTimer ??= this.#timers.after(DEFER_MS, () => this.flushAll());
      return;
    }
    this.#armed = true;
    this.#schedule(() => this.flush());
  }
}
