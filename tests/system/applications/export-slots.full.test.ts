// @covers services/import-export/export/export server/routes/export-
import assert from 'node:assert/strict';
import { after, before, describe, it } from 'mocha';
import { MediaClient } from '../../harness/users/media-client.ts';
import { ApplicationsFixture, type TestUser } from './fixture.ts';

describe('eight stalled exports of one application', () => {
  let fixture: ApplicationsFixture;
  const downloads: Response[] = [];

  async function download(user: TestUser): Promise<Response> {
    const { url } = await user.call<{ url: string }>('POST /v1/export');
    const response = await fetch(new URL(url, fixture.server.url));
    downloads.push(response);
    return response;
  }

  before(async () => {
    fixture = await ApplicationsFixture.start();
    const shop = await fixture.createApplication('shop');
    await shop.grant('upload');
    const members = Array.from({ length: 8 }, (_, i) => ({ user: `user${i}` }));
    const users = await Promise.all(members.map(({ user }) => shop.signIn(user)));
    const { conversationId } = await shop.backend.call<{ conversationId: string }>(
      'PUT conversations/all',
      { members },
    );
    const { accessToken, userId } = users[0] ?? assert.fail();
    const sender = new MediaClient(fixture.server, accessToken, userId);
    await sender.send(
      conversationId,
      await sender.upload(Buffer.alloc(40e6), { mimeType: 'text/plain' }),
    );
    for (const user of users) assert.equal((await download(user)).status, 200);
  });
  after(async () => {
    await Promise.allSettled(downloads.map(async ({ body }) => body?.cancel()));
    await fixture.stop();
  });

  it('do not block the operator', async () => {
    const { exportId } = await fixture.admin.startExport({});
    assert.ok((await fixture.admin.readExport({ exportId })).data.length > 0);
  });

  it('do not block the workspace, and the displaced download fails visibly', async () => {
    const stalled = [...downloads];
    const response = await download(await fixture.createStaff('ana'));
    assert.equal(response.status, 200);
    assert.match(await response.text(), /people\.jsonl/);
    const results = await Promise.allSettled(
      stalled.map(async ({ body }) => body?.pipeTo(new WritableStream())),
    );
    assert.equal(results.filter(({ status }) => status === 'rejected').length, 1);
  });
});
