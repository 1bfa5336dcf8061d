/** Computes IDs as described in docs/build/protocol.md. */
import { createHash } from 'node:crypto';

const ALPHABET = '0123456789abcdefghjkmnpqrstvwxyz';

/** Returns the 16 bytes of an ID. */
export function decodeId(id: string): Buffer {
  let number = 0n;
  for (const letter of id.slice(4)) number = (number << 5n) | BigInt(ALPHABET.indexOf(letter));
  return Buffer.from(number.toString(16).padStart(32, '0'), 'hex');
}

/** Derives a conversation ID from its parts. */
export function deriveId(prefix: string, ...parts: readonly (string | Buffer)[]): string {
  const hash = createHash('sha256');
  for (const part of parts) hash.update(part);
  const bytes = hash.digest().subarray(0, 16);
  bytes[6] = ((bytes[6] ?? 0) & 0x0f) | 0x80;
  bytes[8] = ((bytes[8] ?? 0) & 0x3f) | 0x80;
  let number = BigInt(`0x${bytes.toString('hex')}`);
  let text = '';
  for (let i = 0; i < 26; i++, number >>= 5n) text = `${ALPHABET[Number(number & 31n)]}${text}`;
  return `${prefix}_${text}`;
}
