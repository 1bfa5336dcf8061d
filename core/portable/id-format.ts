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
