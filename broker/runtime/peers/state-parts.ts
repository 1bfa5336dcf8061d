/**
 * Payloads of the records that transfer a shard's state between stores. `begin` and `end` contain the stored metadata
 * of the shard's applied entry (shard-meta.ts). A part is a sequence of key-value pairs, in which each key and each
 * value is prefixed with a u32 length.
 */
import { ByteReader, ByteWriter } from '../../../core/bytes.ts';
import type { StateEntry } from '../../../storage-engine/contract.ts';
import { PREFIX, checkKey } from '../../../storage-engine/keys.ts';

export function encodeEntries(entries: readonly StateEntry[]): Uint8Array {
  const bytes = entries.reduce((sum, { key, value }) => sum + key.length + value.length + 8, 0);
  const out = new ByteWriter(bytes);
  for (const { key, value } of entries) out.bytes(key).bytes(value);
  return out.finish();
}

export function decodeEntries(bytes: Uint8Array): StateEntry[] {
  const input = new ByteReader(bytes);
  const entries: StateEntry[] = [];
  while (input.remaining > 0) entries.push({ key: input.bytes(), value: input.bytes() });
  return entries;
}

/** Throws if the part could not be copied into place. That must be known before the old state is deleted. */
export function checkPart(bytes: Uint8Array): void {
  for (const { key } of decodeEntries(bytes)) {
    checkKey(key);
    if (key[0] === PREFIX.ring || key[0] === PREFIX.staged)
      throw new RangeError('a part contains a key that does not belong to a shard');
  }
}
