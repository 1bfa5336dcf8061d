import assert from 'node:assert/strict';
import { createCipheriv, randomBytes } from 'node:crypto';
import { describe, it } from 'mocha';
import { decryptFile } from './decrypt-file.ts';

const MIB = 1024 * 1024;
/** Test data encrypted by the SDK. */
const KEY = Buffer.from('ARQAAQIDBAUGBwgJCgsMDQ4PEBESExQVFhcYGRobHB0eHyAhIiMkJSY=', 'base64');
const HELLO = Buffer.from('Ot7f8gLFbRqgQSorW8alZQh92RUG', 'base64');

async function decrypt(sealed: Uint8Array): Promise<Buffer> {
  async function* read(): AsyncGenerator<Uint8Array> {
    for (let at = 0; at < sealed.length; at += 300_000) yield sealed.subarray(at, at + 300_000);
  }
  const chunks: Uint8Array[] = [];
  for await (const chunk of decryptFile(read(), KEY)) chunks.push(chunk);
  return Buffer.concat(chunks);
}

function encryptChunk(chunk: Uint8Array, number: number, isLast: boolean): Buffer {
  const nonce = Buffer.concat([KEY.subarray(2, 9), Buffer.from([0, 0, 0, number, isLast ? 1 : 0])]);
  const cipher = createCipheriv('aes-256-gcm', KEY.subarray(9), nonce).setAAD(KEY.subarray(0, 9));
  return Buffer.concat([cipher.update(chunk), cipher.final(), cipher.getAuthTag()]);
}

describe('an encrypted file', () => {
  it('is decrypted for an export in the format that the sender’s client used', async () => {
    assert.equal(String(await decrypt(HELLO)), 'hello');
  });

  it('is reassembled from several chunks, and rejected if a chunk is modified or missing', async () => {
    const file = randomBytes(2 * MIB + 5);
    const chunks = [0, 1, 2].map((i) =>
      encryptChunk(file.subarray(i * MIB, (i + 1) * MIB), i, i === 2),
    );
    const whole = Buffer.concat(chunks);
    assert.ok((await decrypt(whole)).equals(file));
    await assert.rejects(decrypt(Buffer.concat(chunks.slice(0, 2))), { reason: 'CORRUPT_ENTRY' });
    whole[0] = (whole[0] ?? 0) ^ 1;
    await assert.rejects(decrypt(whole), { reason: 'CORRUPT_ENTRY' });
  });
});
