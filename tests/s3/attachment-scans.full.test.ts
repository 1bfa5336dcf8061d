// @requires minio openssl
// @covers services/media/attachment-scans.ts services/media/plaintext-links.ts services/media/adapters/s3-store.ts
import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { after, before, describe, it } from 'mocha';
import { waitFor } from '../../core/testing/wait-for.ts';
import { encryptFile } from '../harness/users/encrypted-file.ts';
import { MediaClient } from '../harness/users/media-client.ts';
import { Backend, createServiceToken } from '../system/server-api/backend.ts';
import { ServerUnderTest } from '../harness/server-under-test.ts';
import { S3UnderTest } from './s3-under-test.ts';

describe('client-encrypted attachments in a bucket', () => {
  const store = new S3UnderTest('MinIO with a private CA');
  const server = new ServerUnderTest({
    env: { PARLEY_MEDIA_SCAN_COMMAND: '! grep -q EICAR-TEST', PARLEY_GATEWAY_THREADS: '2' },
  });

  before(async () => {
    await store.start();
    await server.start({ PARLEY_MEDIA_S3_URL: store.url, ...store.trust });
  });
  after(async () => {
    await server.remove();
    await store.remove();
  });

  it('are scanned, and reach the backend decrypted', async () => {
    const ana = await MediaClient.signUp(server, 'ana');
    const backend = new Backend(server.url, await createServiceToken(server, 'server'));
    const members = [{ user: `parley:${ana.userId}` }];
    const { conversationId } = await backend.call('PUT conversations/visit', { members });
    const send = async (content: Buffer): Promise<{ mediaId: string; reason: unknown }> => {
      const { bytes, key } = await encryptFile(content);
      const mediaId = await ana.upload(bytes, { encrypted: true });
      const body = { message: { attachments: [{ mediaId, key }] } };
      return waitFor(async () => {
        const line = `POST /v1/conversations/${String(conversationId)}/messages`;
        const { reason } = (await ana.request(line, { body })).body;
        return reason !== 'MEDIA_NOT_READY' && { mediaId, reason };
      });
    };
    assert.equal((await send(Buffer.from('EICAR-TEST'))).reason, 'MESSAGE_REFUSED');
    const content = randomBytes(9e6);
    const { plaintextUrl } = await backend.call(`GET files/${(await send(content)).mediaId}`);
    assert.ok((await ana.download(plaintextUrl)).equals(content));
  });
});
