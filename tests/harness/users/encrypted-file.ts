/** Encrypts a file in the SDK's format, for tests that build their own attachments. Keys are in Base64. */
import { randomBytes, subtle } from 'node:crypto';

const CHUNK_BYTES = 2 ** 20;

export function createKey(): string {
  return Buffer.of(1, 20, ...randomBytes(39)).toString('base64');
}

export async function encryptFile(
  plaintext: Buffer,
  key: string = createKey(),
): Promise<{ readonly bytes: Buffer; readonly key: string }> {
  const raw = Buffer.from(key, 'base64');
  const secret = await subtle.importKey('raw', raw.subarray(9), 'AES-GCM', false, ['encrypt']);
  const length = Math.max(1, Math.ceil(plaintext.length / CHUNK_BYTES));
  const chunks = Array.from({ length }, async (_, i) => {
    const iv = Buffer.of(...raw.subarray(2, 9), 0, 0, 0, i, i === length - 1 ? 1 : 0);
    const chunk = Buffer.from(plaintext.subarray(i * CHUNK_BYTES, (i + 1) * CHUNK_BYTES));
    const algorithm = { name: 'AES-GCM', iv, additionalData: raw.subarray(0, 9) };
    return Buffer.from(await subtle.encrypt(algorithm, secret, chunk));
  });
  return { bytes: Buffer.concat(await Promise.all(chunks)), key };
}
