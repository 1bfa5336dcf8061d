/** An ID is `<prefix>_` followed by the 16 bytes of a UUID, encoded as 26 lowercase Crockford base32 characters. */
export const ID_BYTES = 16;
export const ID_ALPHABET = '0123456789abcdefghjkmnpqrstvwxyz';

const DIGIT = new Int8Array(128).fill(-1);
for (let i = 0; i < ID_ALPHABET.length; i++) DIGIT[ID_ALPHABET.charCodeAt(i)] = i;

/** Decodes an ID to raw bytes. Returns undefined if the text is not a valid ID with this prefix. */
export function decodeId(prefix: string, text: string): Uint8Array | undefined {
  const start = prefix.length + 1;
  if (text.length !== start + 26 || text[start - 1] !== '_' || !text.startsWith(prefix))
    return undefined;
  const raw = new Uint8Array(ID_BYTES);
  let buffer = 0;
  let bits = -2;
  let at = 0;
  for (let i = start; i < text.length; i++) {
    const digit = DIGIT[text.charCodeAt(i)] ?? -1;
    if (digit < 0 || (i === start && digit > 7)) return undefined;
    buffer = ((buffer << 5) | digit) & 0x1fff;
    bits += 5;
    if (bits >= 8) {
      bits -= 8;
      raw[at++] = (buffer >>> bits) & 255;
    }
  }
  return raw;
}

/**
 * Returns a message's global ID. This is a UUIDv7 whose 74 free bits hold the sequence number (40 bits) and the last 34
 * bits of the conversation ID. The sequence number and slot can therefore be recovered from an ID without an index, and
 * IDs sort by timestamp and then by sequence number.
 */
export function messageIdRaw(
  timeMs: number,
  sequence: number,
  conversation: Uint8Array,
): Uint8Array {
  const raw = new Uint8Array(ID_BYTES);
  const high = Math.floor(sequence / 2 ** 28); // 12 bits: rand_a
  const low = sequence % 2 ** 28; // 28 bits, then 34 bits of the conversation ID: rand_b (62)
  raw[6] = high >>> 8;
  raw[7] = high & 255;
  raw[8] = low >>> 22;
  raw[9] = (low >>> 14) & 255;
  raw[10] = (low >>> 6) & 255;
  raw[11] = ((low & 63) << 2) | ((conversation[11] ?? 0) & 3);
  for (let i = 12; i < ID_BYTES; i++) raw[i] = conversation[i] ?? 0;
  writeTimeAndVersion(raw, timeMs, 7);
  return raw;
}

/** Writes the 48-bit timestamp, the version and the variant of a UUID. */
export function writeTimeAndVersion(raw: Uint8Array, timeMs: number, version: number): void {
  const high = Math.floor(timeMs / 2 ** 32);
  const low = timeMs >>> 0;
  raw[0] = high >>> 8;
  raw[1] = high & 255;
  raw[2] = low >>> 24;
  raw[3] = (low >>> 16) & 255;
  raw[4] = (low >>> 8) & 255;
  raw[5] = low & 255;
  raw[6] = ((raw[6] ?? 0) & 15) | (version << 4);
  raw[8] = ((raw[8] ?? 0) & 63) | 0x80;
}
