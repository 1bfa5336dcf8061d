/**
 * A keyed hash of a sent message: the first 16 bytes of the SHA-256 of the key, the client message ID and the body. The
 * server uses it to detect when the same content is resent with the same number, and audits use it to verify a redacted
 * row without needing its text.
 */
import { hashTo16Bytes } from '../ids.ts';

const KEY_BYTES = 32;
/** A scratch buffer that is reused for any hash input small enough to fit. */
const SCRATCH: Buffer = Buffer.alloc(4096);

export function hashPayload(
  key: Uint8Array,
  clientMessageId: Uint8Array,
  body: Uint8Array,
): Uint8Array {
  const length = KEY_BYTES + clientMessageId.length + body.length;
  const input = length > SCRATCH.length ? Buffer.alloc(length) : SCRATCH.subarray(0, length);
  input.set(key, 0);
  input.set(clientMessageId, KEY_BYTES);
  input.set(body, KEY_BYTES + clientMessageId.length);
  return hashTo16Bytes(input);
}
