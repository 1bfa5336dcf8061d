/**
 * Payloads of records that are not commands, rows or protobuf: errors, receipts, account events and handle lists. They
 * are sent only over Links and are versioned by the Link handshake.
 */
import { ByteReader, ByteWriter } from '../bytes.ts';
import { ParleyError, isReason } from '../errors.ts';
import { invariant } from '../invariant.ts';

/** The fields of an error. ParleyError satisfies this type. High-volume rejections use this type to avoid capturing a stack trace. */
export type ErrorFields = Pick<ParleyError, 'reason' | 'message' | 'details' | 'retryAfterMs'>;

export function encodeError(error: ErrorFields): Uint8Array {
  const details = Object.entries(error.details);
  const out = new ByteWriter(128).text(error.reason).text(error.message);
  out.u53(error.retryAfterMs ?? 0).u16(details.length);
  for (const [name, value] of details) {
    out
      .text(name)
      .u8(typeof value === 'number' ? 1 : 0)
      .text(String(value));
  }
  return out.finish();
}

export function decodeError(payload: Uint8Array): ParleyError {
  const input = new ByteReader(payload);
  const reason = input.text();
  const message = input.text();
  const retryAfterMs = input.u53();
  const details: Record<string, string | number> = {};
  for (let left = input.u16(); left > 0; left--) {
    const name = input.text();
    const isNumber = input.u8() === 1;
    const value = input.text();
    details[name] = isNumber ? Number(value) : value;
  }
  // A newer node may send error reasons that this node does not recognize.
  const known = isReason(reason) ? reason : 'INVARIANT';
  return new ParleyError(known, message, details, retryAfterMs > 0 ? { retryAfterMs } : {});
}

/** A change to a conversation's receipts, addressed to the handles that precede it in the record. */
export type ReceiptsPayload =
  /** Sent to the other user of a direct conversation. */
  | {
      readonly is: 'peer';
      readonly user: Uint8Array;
      readonly deliveredThrough: number;
      readonly readThrough: number;
      readonly timeMs: number;
    }
  /** Sent to a message author in a group. Contains the receipt counts for their messages within the latest 100 rows. */
  | { readonly is: 'counts'; readonly items: readonly ReceiptCounts[] }
  | ThreadPayload
  /** Sent to the user's own devices. */
  | {
      readonly is: 'me';
      readonly deliveredThrough: number;
      readonly readThrough: number;
      readonly unreadCount: number;
      readonly mentionCount: number;
      readonly head: number;
    };

/** A thread as the recipient sees it. */
interface ThreadPayload {
  readonly is: 'thread';
  readonly root: number;
  readonly head: number;
  readonly replyCount: number;
  readonly lastSequence: number;
  readonly lastTimeMs: number;
  readonly following: boolean;
  readonly readThrough: number;
  readonly unreadCount: number;
  readonly participants: readonly Uint8Array[];
}

export interface ReceiptCounts {
  readonly sequence: number;
  readonly of: number;
  readonly queued: number;
  readonly delivered: number;
  readonly read: number;
}

export function encodeReceipts(receipts: ReceiptsPayload, out: ByteWriter): void {
  switch (receipts.is) {
    case 'peer':
      out
        .u8(0)
        .raw(receipts.user)
        .u53(receipts.deliveredThrough)
        .u53(receipts.readThrough)
        .u53(receipts.timeMs);
      return;
    case 'counts':
      out.u8(1).u16(receipts.items.length);
      for (const item of receipts.items) {
        out.u53(item.sequence).u32(item.of).u32(item.queued).u32(item.delivered).u32(item.read);
      }
      return;
    case 'thread':
      // A thread has no kind of its own. It follows an empty list of counts.
      out.u8(1).u16(0).u53(receipts.root).u53(receipts.head);
      out.u32(receipts.replyCount).u53(receipts.lastSequence).u53(receipts.lastTimeMs);
      out.u8(Number(receipts.following)).u53(receipts.readThrough).u32(receipts.unreadCount);
      out.u8(receipts.participants.length);
      for (const user of receipts.participants) out.raw(user);
      return;
    case 'me':
      out.u8(2).u53(receipts.deliveredThrough).u53(receipts.readThrough);
      out.u53(receipts.unreadCount).u53(receipts.mentionCount).u53(receipts.head);
      return;
  }
}

export function decodeReceipts(input: ByteReader): ReceiptsPayload {
  const kind = input.u8();
  if (kind === 0)
    return {
      is: 'peer',
      user: input.raw(16),
      deliveredThrough: input.u53(),
      readThrough: input.u53(),
      timeMs: input.u53(),
    };
  if (kind === 1) {
    const items = Array.from({ length: input.u16() }, () => ({
      sequence: input.u53(),
      of: input.u32(),
      queued: input.u32(),
      delivered: input.u32(),
      read: input.u32(),
    }));
    return input.remaining === 0 ? { is: 'counts', items } : decodeThreadPayload(input);
  }
  invariant(kind === 2, 'link.receipts-kind-known', { kind });
  return {
    is: 'me',
    deliveredThrough: input.u53(),
    readThrough: input.u53(),
    unreadCount: input.u53(),
    mentionCount: input.u53(),
    head: input.u53(),
  };
}

function decodeThreadPayload(input: ByteReader): ThreadPayload {
  return {
    is: 'thread',
    root: input.u53(),
    head: input.u53(),
    replyCount: input.u32(),
    lastSequence: input.u53(),
    lastTimeMs: input.u53(),
    following: input.u8() === 1,
    readThrough: input.u53(),
    unreadCount: input.u32(),
    participants: input.list(input.u8(), 16, () => input.raw(16)),
  };
}

/** An account log entry, as sent to the gateways of the account's devices. */
interface AccountEvent {
  readonly is: 'session-revoked';
  readonly session: Uint8Array;
}

export function encodeAccountEvent(event: AccountEvent): Uint8Array {
  return new ByteWriter(17).u8(1).raw(event.session).finish();
}

export function decodeAccountEvent(payload: Uint8Array): AccountEvent {
  const input = new ByteReader(payload);
  const kind = input.u8();
  invariant(kind === 1, 'link.account-event-known', { kind });
  return { is: 'session-revoked', session: input.raw(16) };
}

/** `Arrival.count` increases by this much per millisecond. */
export const ARRIVALS_PER_MS = 1000;

/**
 * A connection's position in arrival order, sorted by `index` and then by `count`. It is assigned by the leader of the
 * user's shard, so a later connection always has a higher position, regardless of clock skew.
 */
export interface Arrival {
  readonly index: number;
  readonly count: number;
}

export function encodeArrival(device: Uint8Array, { index, count }: Arrival): Uint8Array {
  return new ByteWriter(32).raw(device).u53(index).u53(count).finish();
}

/** `device` is a view of the payload. */
export function decodeArrival(payload: Uint8Array): Arrival & { readonly device: Uint8Array } {
  const input = new ByteReader(payload);
  return { device: input.raw(16), index: input.u53(), count: input.u53() };
}
