/**
 * A segment is a run of one conversation's rows in the history archive: a u8 version, the u53 epoch, the conversation ID,
 * the u53 first sequence number, and each row with its u32 length.
 *
 * A stub replaces the segment's blocks in the state store, under the key of the first block: a u8 tag, the u53 epoch, the
 * u53 first sequence number, the u16 row count, the segment's key, a u16 count of u16 erased offsets, and each redirect
 * with its u53 time and u32 length.
 */
import { ByteReader, ByteWriter } from '../../../core/bytes.ts';
import { ID_BYTES } from '../../../core/ids.ts';
import { invariant } from '../../../core/invariant.ts';
import { redactRow } from '../../../core/commands/row.ts';
import { SEGMENT_KEY_BYTES } from '../../../storage-engine/contract.ts';

const SEGMENT_VERSION = 1;
/** A block has its version at the same offset. */
const STUB_TAG = 0x81;

export interface Segment {
  /** A restore starts a new epoch, so a restored copy never overwrites the segments of the original cluster. */
  readonly epoch: number;
  readonly conversation: Uint8Array;
  readonly first: number;
  readonly rows: readonly Uint8Array[];
}

export interface Stub {
  readonly epoch: number;
  readonly first: number;
  readonly count: number;
  readonly key: Uint8Array;
  /** The offsets of erased rows whose bodies are still in the segment. */
  readonly erased: readonly number[];
  /** The redirects that will overwrite earlier versions of the segment, and when each version was superseded. */
  readonly redirects: readonly { readonly timeMs: number; readonly bytes: Uint8Array }[];
}

export function encodeSegment({ epoch, conversation, first, rows }: Segment): Uint8Array {
  const out = new ByteWriter(rows.reduce((sum, row) => sum + 4 + row.length, 64));
  out.u8(SEGMENT_VERSION).u53(epoch).raw(conversation).u53(first);
  for (const row of rows) out.bytes(row);
  return out.finish();
}

export function decodeSegment(bytes: Uint8Array): Segment {
  const input = new ByteReader(bytes);
  invariant(input.u8() === SEGMENT_VERSION, 'segment.version-known');
  const head = { epoch: input.u53(), conversation: input.raw(ID_BYTES), first: input.u53() };
  const rows: Uint8Array[] = [];
  while (input.remaining > 0) rows.push(input.bytes());
  return { ...head, rows };
}

/** Whether the value under a block key is a stub. */
export function isStub(value: Uint8Array): boolean {
  return value[0] === STUB_TAG;
}

/** Whether the value under the key of a held row is the key of the row's segment. Every row is longer than a key. */
export function isHeldReference(value: Uint8Array): boolean {
  return value.length === SEGMENT_KEY_BYTES;
}

export function encodeStub({ epoch, first, count, key, erased, redirects }: Stub): Uint8Array {
  const out = new ByteWriter(64).u8(STUB_TAG).u53(epoch).u53(first).u16(count).raw(key);
  out.u16(erased.length);
  for (const offset of erased) out.u16(offset);
  for (const { timeMs, bytes } of redirects) out.u53(timeMs).bytes(bytes);
  return out.finish();
}

export function decodeStub(value: Uint8Array): Stub {
  const input = new ByteReader(value, 1);
  const head = { epoch: input.u53(), first: input.u53(), count: input.u16() };
  const key = input.raw(SEGMENT_KEY_BYTES);
  const erased = Array.from({ length: input.u16() }, () => input.u16());
  const redirects = [];
  while (input.remaining > 0) redirects.push({ timeMs: input.u53(), bytes: input.bytes() });
  return { ...head, key, erased, redirects };
}

/** Returns the segment's rows without the bodies that the stub lists as erased. */
export function applyErasures({ rows }: Segment, { erased }: Stub): Uint8Array[] {
  return rows.map((row, offset) => (erased.includes(offset) ? redactRow(row) : row));
}
