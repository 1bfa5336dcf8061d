/**
 * The records that a Link carries. Each has a fixed 48-byte header and an opaque payload, padded to 8 bytes. Many
 * records are packed into a slab, a single transferable buffer that is sent once per event loop iteration.
 *
 *  0 u32 length, header and padding included     16 u16 shard   18 u16 count
 *  4 u16 kind   6 u8 flags   7 u8 padding         20 u32 extra
 *  8 u32 request (0 = none: a push)               24 u53 position (an index, a sequence)
 * 12 u32 handle (a user's or socket's number)     32 16 bytes: conversation or user
 *                                                 48 payload
 *
 * A slab's first word is the number of bytes used. Records start at byte 8.
 */
import { invariant } from './invariant.ts';

const RECORD_HEADER_BYTES = 48;
export const SLAB_BYTES = 65_536;
const SLAB_START = 8;
const FREE_SLABS_MAX = 64;

export const RECORD = {
  /** Gateway → store. Payload: (u32 handle, 16 bytes user)*; flags 1 = this is the complete list. */
  routes: 1,
  /** Gateway → store. Payload: u32 handle*. */
  unroutes: 2,
  /**
   * Gateway → store. shard; extra = send round, 0 = none (command-round.ts). Payload: an encoded command (command.ts);
   * answered by commit or error unless request = 0.
   */
  command: 3,
  /** Gateway → store. `extra` = method number (query.ts); payload: 16 bytes caller, 16 bytes device, protobuf request; answered by result or error. */
  query: 4,
  /** Gateway → store, not logged. 32: conversation; payload: 16 bytes user, u8 state (1 typing, 0 stopped). */
  typing: 5,
  /**
   * Gateway → store, for internal services. Payload: 16 bytes conversation*. Rows from these conversations are then
   * sent as `row` records with flags 2 and no handles.
   */
  subscribe: 6,
  /** Gateway → store. Payload: 16 bytes conversation*. */
  unsubscribe: 7,
  /**
   * Store → gateway. position = sequence number; count = queued recipients (capped at 65,535); flags 1 = replayed;
   * payload: u53 timeMs, u53 index, u53 head. 32: conversation.
   */
  commit: 16,
  /** Store → gateway. Payload: the public API's protobuf response. position = the shard index it was read at. */
  result: 17,
  /** Store → gateway. Payload: encodeError (link-payload.ts). */
  error: 18,
  /** Store → gateway. 32: conversation; position = head; extra = epoch; count = handles (65,535 = see payload); payload: u32 n, u32 handle*, then the row (row.ts). flags 1 = group of 100 or more; 2 = for this Link's subscription. */
  row: 19,
  /** Store → gateway. handle; payload: parley.v1.Conversation as this user sees it. flags 1 = removed (payload empty). */
  conversation: 20,
  /** Store → gateway. 32: conversation; payload: u32 n, u32 handle*, then receipts (link-payload.ts). */
  receipts: 21,
  /** Store → gateway. shard; position = index up to which everything planned for this Link has been sent. */
  progress: 22,
  /** Store → gateway. shard: the feed has a gap, so the gateway's connections run Resume for that shard. */
  resync: 23,
  /** Store → gateway. handle; payload: account event (link-payload.ts), e.g. session revoked. */
  account: 24,
  /** Store → gateway. Same as `typing`, but with payload: u32 n, u32 handle*, 16 bytes user, u8 state. */
  typingOut: 25,
  /** Store → gateway. shard; position = term; flags 1 = this store now leads the shard, 0 = it no longer does. */
  leads: 26,
  /**
   * Store → gateway. handle; payload: the position of a device's connection at some gateway (link-payload.ts). Sent
   * only to gateways that have requested these positions.
   */
  arrival: 27,
  /** Store → store. shard; payload: a Raft message (broker/consensus/message-codec.ts). */
  raft: 40,
  /**
   * Store → store: shard state for a lagging replica. shard; flags = STATE_FLAG; extra = transfer number; position and
   * payload: see broker/runtime/peers/state-parts.ts.
   */
  state: 41,
  /** Store → store. shard; request; payload: an internal broker command for the shard's leader. Answered by `peerAnswer`. */
  peerCommand: 42,
  /**
   * Store → store. request; 32: user; payload: u8 shard*. Asks the receiver, which leads these shards, to reply with
   * `done` once their dispatchers have delivered everything committed for the user. Answered by `peerAnswer`.
   */
  delivered: 43,
  /** Store → store, on the Link that carried the request. request; flags = PEER_RESPONSE_FLAG. */
  peerAnswer: 44,
  /** Store → store: shard placement and leadership. handle = sender's replica ID; flags = LEADERS_FLAG; shard. */
  leaders: 45,
  /**
   * Store → store. handle = sender's replica ID; position = its wall clock in ms; extra = the highest feature level
   * that it supports, 0 = the first.
   */
  clock: 46,
  /**
   * Store → store: effects checksums for ranges of a shard's log. shard; handle = sender's replica ID; flags =
   * SPANS_FLAG; extra = checksum version; payload: (u53 last entry, u32 checksum)*.
   */
  spans: 47,
  /**
   * Gateway → gateway: a client's request for a session on the receiving gateway (gateways/sessions/forwarding-records.ts).
   * request; flags = SESSION_REQUEST. Answered by `sessionAnswer`.
   */
  sessionAsk: 64,
  /** Gateway → gateway, on the Link that carried the request. request; flags = SESSION_RESPONSE. */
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
  for (let at = SLAB_START; at < end; ) {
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

/**
 * Packs records into a slab, and sends the slab when it is full or at the end of the event loop iteration. `schedule`
 * is called once per new slab to schedule that flush. `recycle` reuses slabs received from the other side. If this side
 * receives more slabs than it sends, the surplus is sent back, so there are no allocations in the steady state.
 */
export class SlabWriter {
  readonly #send: (slab: Slab) => void;
  readonly #schedule: (flush: () => void) => void;
  #current: Slab | undefined;
  #free: Slab[] = [];
  #armed = false;

  constructor(ship: (slab: Slab) => void, schedule: (flush: () => void) => void) {
    this.#send = ship;
    this.#schedule = schedule;
  }

  /** Writes the header, zeroes the padding and returns the offset of the payload in `slab`. */
  begin(header: RecordHeader, payloadBytes: number): number {
    const length = (RECORD_HEADER_BYTES + payloadBytes + 7) & ~7;
    const slab = this.#ensureSlab(length);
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

  /** Sends any buffered records. */
  flush(): void {
    this.#armed = false;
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
    if (current !== undefined) this.flush();
    const large = length + SLAB_START > SLAB_BYTES;
    const slab = large
      ? new Slab(new ArrayBuffer(length + SLAB_START))
      : (this.#free.pop() ?? new Slab(new ArrayBuffer(SLAB_BYTES)));
    slab.used = SLAB_START;
    this.#current = slab;
    if (!this.#armed) {
      this.#armed = true;
      this.#schedule(() => this.flush());
    }
    return slab;
  }
}
