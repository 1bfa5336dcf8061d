// @covers services/media/deletion-scanner services/media/media-runtime services/media/reference-tracker
import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { after, before, describe, it } from 'mocha';
import { waitFor } from '../../../core/testing/wait-for.ts';
import { toUuid } from '../../../platform/database/rows.ts';
import { ApplicationsFixture } from '../applications/fixture.ts';
import { MediaClient } from '../../harness/users/media-client.ts';

const POSTPONE = `update media_uses set check_at = now() + interval '7 days'`;

describe('the files of messages that retention deletes', () => {
  let fixture: ApplicationsFixture;

  before(async () => {
    fixture = await ApplicationsFixture.start({ PARLEY_HISTORY_MS: '20000' });
  });
  after(() => fixture.stop());

  it('are removed before their weekly check, unless a hold covers them', async () => {
    const { server, admin } = fixture;
    const ana = await MediaClient.signUp(server, 'ana');
    const bob = await MediaClient.signUp(server, 'bob');
    const names = new Map<unknown, string>();
    const share = async (name: string): Promise<string> => {
      const group = { requestId: randomUUID(), name, members: [bob.userId] };
      const id = String((await ana.requestOk('POST /v1/conversations', group))['conversationId']);
      const mediaId = await ana.upload(Buffer.from(name));
      const { sequence } = await ana.send(id, mediaId);
      await bob.requestOk(`GET /v1/media/${mediaId}`);
      for (const user of name === 'read' ? [ana, bob] : [])
        await user.requestOk('POST /v1/receipts', { read: [{ conversationId: id, sequence }] });
      names.set(toUuid('med', mediaId), name);
      return id;
    };
    const waitForFiles = async (expected: readonly string[]): Promise<void> => {
      const list = (): Promise<readonly Record<string, unknown>[]> =>
        fixture.runSql('select media_id from media');
      const options = { timeoutMs: 200_000, intervalMs: 2000 };
      await waitFor(async () => (await list()).length <= expected.length, 'the removal', options);
      assert.deepEqual(
        new Set((await list()).map((row) => names.get(row['media_id']))),
        new Set(expected),
      );
    };
    // Retention trims the rows that everyone has read, and deletes other messages one by one.
    await share('read');
    await share('unread');
    const held = await share('held');
    await admin.addHold({ of: held });
    await admin.keepMessages({ conversationId: await share('kept'), keepMs: 86_400_000 });
    await fixture.runSql(POSTPONE);
    await waitForFiles(['held', 'kept']);

    // As after an upgrade, the deletion precedes the scan's position.
    await admin.removeHold({ of: held });
    await fixture.runSql(POSTPONE);
    await fixture.runSql('delete from media_positions');
    await waitForFiles(['kept']);
  }).timeout(420_000);
});
