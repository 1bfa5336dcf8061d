/**
 * The batch ring detects lost batches. After its own operations, batch n writes the entry `b/<n mod 16,384> = n`. If
 * the engine's log is damaged, the engine skips the damaged data. If it then replays the later batches, a number in the
 * ring will be missing or stale. If it drops them instead, the log will contain a higher number than the ring. Both
 * cases are detected when the store is opened. The check covers the last 16,384 batches, and the log never goes back
 * further than that because a memtable flush is forced every 8,192 batches.
 *
 * The value is the u64 batch number, followed by a u32 CRC-32 of that number, seeded with the ring slot. It is not
 * encrypted, because it is not sensitive.
 */
import { crc32 } from 'node:zlib';
import { readU53, toDataView, writeU53 } from '../core/bytes.ts';
import type { ParleyError } from '../core/errors.ts';
import type { StateEntry } from './contract.ts';
import { PREFIX, prefixRange, readRingKey, ringKey, type KeyRange } from './keys.ts';
import { storageError } from './storage-error.ts';

export const RING_SLOTS = 16_384;
export const FLUSH_EVERY_BATCHES = 8_192;

const VALUE_BYTES = 12;

export function createRingEntry(batch: number): StateEntry {
  const slot = batch % RING_SLOTS;
  const value = new Uint8Array(VALUE_BYTES);
  writeU53(toDataView(value), 0, batch);
  toDataView(value).setUint32(8, checksum(slot, value), true);
  return { key: ringKey(slot), value };
}

/**
 * Returns the number of the last batch whose end appears in a RocksDB log, regardless of what precedes it, or 0 if
 * there is none. A log entry consists of 1 (the value tag), the key length, the key, the value length and the value. An
 * entry that spans a log block boundary is not detected.
 */
export function findLastLoggedBatch(log: Buffer): number {
  const { key, value } = createRingEntry(0);
  const head = Buffer.of(1, key.length, PREFIX.ring);
  const valueAt = 2 + key.length + 1;
  for (let at = log.lastIndexOf(head); at >= 0; at = at > 0 ? log.lastIndexOf(head, at - 1) : -1) {
    const entry = log.subarray(at, at + valueAt + value.length);
    if (entry.length < valueAt + value.length || entry[valueAt - 1] !== value.length) continue;
    const number = readBatchNumber(entry.subarray(2, 2 + key.length), entry.subarray(valueAt));
    if (number !== undefined) return number;
  }
  return 0;
}

export function ringRange(): KeyRange {
  return prefixRange(Uint8Array.of(PREFIX.ring));
}

/**
 * Returns the number of the last batch. Throws CORRUPT_ENTRY if an earlier batch is missing. `logged` is the last batch
 * in the log before replay. That batch was never acknowledged, so it is allowed to be torn, but all earlier batches
 * must be intact.
 */
export function verifyRing(entries: readonly StateEntry[], where: string, logged = 0): number {
  let last = 0;
  const numbers = entries.map(({ key, value }) => {
    const number = readBatchNumber(key, value);
    if (number === undefined) throw gapError(where, `entry ${readRingKey(key)} is damaged`);
    last = Math.max(last, number);
    return number;
  });
  if (logged > last + 1) throw gapError(where, `batch ${last + 1} of ${logged} is missing`);
  const first = Math.max(1, last - RING_SLOTS + 1);
  const have = new Set(numbers);
  for (let number = first; number <= last; number++)
    if (!have.has(number)) throw gapError(where, `batch ${number} of ${last} is missing`);
  if (have.size !== last - first + 1) throw gapError(where, 'an entry is older than the ring');
  return last;
}

/** Undefined if the entry is damaged. */
function readBatchNumber(key: Uint8Array, value: Uint8Array): number | undefined {
  if (value.length !== VALUE_BYTES) return undefined;
  const slot = readRingKey(key);
  if (toDataView(value).getUint32(8, true) !== checksum(slot, value)) return undefined;
  const number = readU53(toDataView(value), 0);
  return number % RING_SLOTS === slot ? number : undefined;
}

function gapError(where: string, what: string): ParleyError {
  return storageError(
    'corrupt',
    `the state store in ${where} is incomplete and cannot be used: ${what}; remove that directory and restart to rebuild it from the log, or restore a backup if the log does not go back far enough`,
    { file: where },
  );
}

function checksum(slot: number, value: Uint8Array): number {
  return crc32(value.subarray(0, 8), slot);
}
