/** Decrypts a file that its sender encrypted, using the key in its message. */
import { createDecipheriv } from 'node:crypto';
import { ParleyError, wrapError } from '../../core/errors.ts';
import {
  buildChunkNonce,
  ENCRYPTED_CHUNK_BYTES,
  isSupportedFileKey,
  KEY_HEAD_BYTES,
  TAG_BYTES,
} from '../../core/portable/media/encrypted-file.ts';

export async function* decryptFile(
  sealed: AsyncIterable<Uint8Array>,
  key: Uint8Array,
): AsyncGenerator<Uint8Array> {
  let held = Buffer.alloc(0);
  let number = 0;
  for await (const bytes of sealed) {
    held = Buffer.concat([held, bytes]);
    // The last chunk is flagged as final, so each chunk is held back until the next one arrives.
    for (; held.length > ENCRYPTED_CHUNK_BYTES; held = held.subarray(ENCRYPTED_CHUNK_BYTES))
      yield decryptChunk(held.subarray(0, ENCRYPTED_CHUNK_BYTES), key, {
        number: number++,
        isLast: false,
      });
  }
  yield decryptChunk(held, key, { number, isLast: true });
}

export function decryptChunk(
  chunk: Uint8Array,
  key: Uint8Array,
  { number, isLast }: { readonly number: number; readonly isLast: boolean },
): Uint8Array {
  if (!isSupportedFileKey(key))
    throw new ParleyError('MEDIA_TYPE', 'a file uses an unsupported encryption format');
  const nonce = buildChunkNonce(key, number, isLast);
  const cipher = createDecipheriv('aes-256-gcm', key.subarray(KEY_HEAD_BYTES), nonce);
  cipher.setAAD(key.subarray(0, KEY_HEAD_BYTES));
  try {
    // This throws if the chunk is too short to contain a tag.
    cipher.setAuthTag(chunk.subarray(-TAG_BYTES));
    return Buffer.concat([cipher.update(chunk.subarray(0, -TAG_BYTES)), cipher.final()]);
  } catch (cause) {
    throw wrapError('CORRUPT_ENTRY', 'an encrypted file failed its integrity check', cause);
  }
}
