/** Derives conversation IDs. They are stored in logs, so the derivation must never change. */

/** Holds no state between calls. */
const INPUT = new Uint8Array(64);

export const DIRECT_ID_LABEL = 'parley.direct.v1\0';
export const GROUP_ID_LABEL = 'parley.group.v1\0';

/** Returns a UUIDv8. `hash` returns the first half of the SHA-256. */
export function deriveConversationRaw(
  label: string,
  first: Uint8Array,
  second: Uint8Array,
  hash: (input: Uint8Array) => Uint8Array,
): Uint8Array {
  let at = 0;
  for (; at < label.length; at++) INPUT[at] = label.charCodeAt(at);
  INPUT.set(first, at);
  INPUT.set(second, (at += first.length));
  const raw = hash(INPUT.subarray(0, at + second.length));
  raw[6] = ((raw[6] ?? 0) & 15) | 0x80;
  raw[8] = ((raw[8] ?? 0) & 63) | 0x80;
  return raw;
}
