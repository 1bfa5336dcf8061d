// @covers services/media/storage- admin/health/storage- admin/application-service
import assert from 'node:assert/strict';
import { request } from 'node:http';
import { after, before, describe, it } from 'mocha';
import { ApplicationsFixture, type TestUser } from './fixture.ts';
import { MediaClient } from '../../harness/users/media-client.ts';
import { waitFor } from '../../../core/testing/wait-for.ts';

const MB = 1e6;

function reserve(user: TestUser, megabytes: number): Promise<{ media: { mediaId: string } }> {
  return user.call('POST /v1/media', { mimeType: 'text/plain', sizeBytes: megabytes * MB });
}

describe('the counted size of an upload in one request', () => {
  let fixture: ApplicationsFixture;
  before(async () => {
    fixture = await ApplicationsFixture.start({});
  });
  after(() => fixture.stop());
  const readUsage = async (): Promise<number> =>
    (await fixture.admin.getStatus({})).storageUsedBytes ?? 0;

  it('is freed when the connection of a form closes', async () => {
    const { accessToken } = await fixture.createStaff('ann');
    const headers = {
      authorization: `Bearer ${accessToken}`,
      'content-type': 'multipart/form-data; boundary=cut',
      'content-length': 9 * MB,
    };
    const upload = request(`${fixture.server.url}/upload`, { method: 'POST', headers });
    upload.on('error', () => undefined);
    upload.write(
      '--cut\r\ncontent-disposition: form-data; name="file"; filename="a"\r\n\r\nhigh at noon',
    );
    await waitFor(async () => (await readUsage()) === 9 * MB, 'the upload');
    upload.destroy();
    await waitFor(async () => (await readUsage()) === 0, 'the freed space');
  });

  it('shrinks only when the part URLs stop working', async () => {
    const user = await fixture.createStaff('bob');
    const client = new MediaClient(fixture.server, user.accessToken, user.userId);
    const bytes = Buffer.alloc(9 * MB);
    const shorten = async (declared: Record<string, string>): Promise<number[]> => {
      const usedBytes = await readUsage();
      const { mediaId, parts, partBytes } = await client.create(bytes, declared, [2]);
      const headers = { authorization: `Bearer ${user.accessToken}` };
      await fetch(`${fixture.server.url}/media/${mediaId}`, { method: 'PUT', headers, body: 'x' });
      const status = await client.putPart(parts[0] ?? assert.fail(), bytes, partBytes);
      return [status, (await readUsage()) - usedBytes];
    };
    assert.deepEqual(await shorten({}), [404, 1]);
    assert.deepEqual(await shorten({ sha256: Buffer.alloc(32).toString('base64') }), [204, 9 * MB]);
  });
});

describe('storage totals', () => {
  let fixture: ApplicationsFixture;
  before(async () => {
    fixture = await ApplicationsFixture.start({ PARLEY_MEDIA_TOTAL_BYTES_MAX: String(100 * MB) });
  });
  after(() => fixture.stop());

  for (const name of ['shop', 'default'])
    it(`limit the users and the backend of application ${name}, and nobody else`, async () => {
      const { admin } = fixture;
      const app = await (name === 'shop' ? fixture.createApplication(name) : fixture.openBuiltIn());
      await admin.updateApplication({ name, storage: '10 MB' });
      await app.grant('upload');
      await assert.rejects(
        app.backend.call('PATCH application', { storage: '1 GB' }),
        /UNKNOWN_FIELD/,
      );
      const [ann, bob] = [await app.signIn('ann'), await app.signIn('bob')];
      const { media } = await reserve(ann, 9);
      await assert.rejects(reserve(bob, 2), /exceeds the application’s storage total/);
      await assert.rejects(reserve(ann, 0.1), /reserved for accounts that store less/);
      await reserve(bob, 0.1);
      const file = { name: 'a.txt', mimeType: 'text/plain', data: btoa('x'.repeat(MB)) };
      await assert.rejects(app.backend.call('POST files', file), /QUOTA_EXCEEDED/);
      await reserve(await fixture.createStaff(`${name}_staff`), 12);
      const { storageUsedBytes, storageBytesMax } = await admin.getApplication({ name });
      assert.deepEqual([storageUsedBytes, storageBytesMax], [9_100_000, 10 * MB]);
      await ann.call(`DELETE /v1/media/${media.mediaId}`);
      await app.backend.call('POST files', file);
      await admin.updateApplication({ name, storage: '0' });
      await reserve(ann, 11);
    });

  it('keep counting uploaded parts when a shorter body follows', async () => {
    const user = await fixture.createStaff('shrinker');
    const client = new MediaClient(fixture.server, user.accessToken, user.userId);
    const bytes = Buffer.alloc(9 * MB);
    const { mediaId, parts, partBytes } = await client.create(bytes, {}, [2]);
    await client.putPart(parts[0] ?? assert.fail(), bytes, partBytes);
    const headers = { authorization: `Bearer ${user.accessToken}` };
    const url = `${fixture.server.url}/media/${mediaId}`;
    const response = await fetch(url, { method: 'PUT', headers, body: Buffer.alloc(1) });
    assert.match(await response.text(), /already uploaded/);
  });

  it('hold for the server when many accounts upload at once', async () => {
    const users: TestUser[] = [];
    for (let i = 0; i < 8; i++) users.push(await fixture.createStaff(`user${i}`));
    await Promise.allSettled(users.map((user) => reserve(user, 20)));
    const { storageUsedBytes = NaN } = await fixture.admin.getStatus({});
    assert.ok(storageUsedBytes <= 100 * MB, String(storageUsedBytes));
    await assert.rejects(reserve(users[0] ?? assert.fail(), 60), /PARLEY_MEDIA_TOTAL_BYTES_MAX/);
  });

  it('appear in the health report, and make an import wait instead of skipping files', async () => {
    const { admin } = fixture;
    await admin.updateApplication({ name: 'shop', storage: '1 MB' });
    await fixture.runSql('update media set size_bytes = size_bytes * 10');
    const files = (await admin.checkHealth({})).checks.find(({ name }) => name === 'files');
    assert.match(JSON.stringify(files?.troubles), /uploads are rejected: the server’s storage/);
    assert.match(String(files?.notes), /Uploads are rejected: application shop/);
    const { userId: ownerUserId } = await fixture.createStaff('imported');
    const file = { ownerUserId, name: 'a.txt', mimeType: 'text/plain', sizeBytes: 60 * MB };
    await assert.rejects(admin.importFile(file), /unavailable.*storage total/);
  });
});
