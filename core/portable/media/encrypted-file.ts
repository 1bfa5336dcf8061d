/**
 * An encrypted file has chunks, so that any part can be re-encrypted or decrypted independently:
 *
 *   chunk    1 MiB of the file, AES-256-GCM, 16 bytes longer
 *   nonce    prefix (7 bytes) · chunk number (4, big endian) · 1 for the last chunk, otherwise 0
 *   key      version 1 · 20 (a chunk has 2^20 bytes) · prefix (7) · key (32): the `key` of an attachment
 *
 * Each chunk is cryptographically bound to the first nine bytes of the key.
 */
const CHUNK_LOG2 = 20;
export const CHUNK_BYTES: number = 2 ** CHUNK_LOG2;
export const TAG_BYTES = 16;
export const ENCRYPTED_CHUNK_BYTES: number = CHUNK_BYTES + TAG_BYTES;
export const KEY_HEAD_BYTES = 9;
const PREFIX_BYTES = 7;
const KEY_BYTES = 32;

export function createFileKey(randomBytes: (count: number) => Uint8Array): Uint8Array<ArrayBuffer> {
  const random = randomBytes(PREFIX_BYTES + KEY_BYTES);
  return Uint8Array.from([1, CHUNK_LOG2, ...random]);
}

export function isSupportedFileKey(key: Uint8Array): boolean {
  return key[0] === 1 && key[1] === CHUNK_LOG2 && key.length === KEY_HEAD_BYTES + KEY_BYTES;
}

/** Reads only the first `KEY_HEAD_BYTES` of the key. */
export function buildChunkNonce(
  key: Uint8Array,
  number: number,
  isLast: boolean,
): Uint8Array<ArrayBuffer> {
  const nonce = new Uint8Array(12);
  nonce.set(key.subarray(2, KEY_HEAD_BYTES));
  new DataView(nonce.buffer).setUint32(PREFIX_BYTES, number);
  nonce[11] = isLast ? 1 : 0;
  return nonce;
}
