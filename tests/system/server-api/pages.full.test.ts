// @covers services/backend/server-api/pages.ts core/paging/time-pages.ts gateways/rest/plain services/accounts/identity/keys/key-rotation.ts
import assert from 'node:assert/strict';
import { after, before, describe, it } from 'mocha';
import { newId } from '../../../core/ids.ts';
import { waitFor } from '../../../core/testing/wait-for.ts';
import { findRunningPostgres } from '../../../platform/postgres/embedded-postgres.ts';
import { Database } from '../../../platform/database/database.ts';
import { toUuid } from '../../../platform/database/rows.ts';
import { RestUser, type Json } from '../../harness/users/rest-user.ts';
import { ServerUnderTest } from '../../harness/server-under-test.ts';
import { Backend, createServiceToken } from './backend.ts';

describe('lists that do not fit in one page', () => {
  const server = new ServerUnderTest({ env: { PARLEY_RATE_LIMITS: 'off' } });
  let backend: Backend;
  let ann: RestUser;
  let groupId: string;

  /** Follows the page tokens, and expects several pages with `count` distinct items. */
  async function expectItems(path: string, field: string, count: number): Promise<void> {
    const token = path.startsWith('/v1/server') ? backend.token : ann.token;
    const pages: Json[][] = [];
    let next = '';
    do {
      const page = await ann.request('GET', `${path}&page_token=${next}`, undefined, token);
      assert.equal(page['status'], 200, JSON.stringify(page));
      pages.push((page[field] ?? []) as Json[]);
      next = (page['nextPageToken'] ?? page['next_page_token'] ?? '') as string;
    } while (next !== '');
    const items = pages.flat().map((item) => JSON.stringify(item));
    assert.deepEqual([items.length, new Set(items).size], [count, count], path);
    assert.ok(pages.length > 1, path);
  }

  before(async () => {
    await server.start();
    backend = new Backend(server.url, await createServiceToken(server, 'server'));
    ann = await new RestUser(server.url, 'ann').signUp();
    for (const [conversation, length] of Object.entries({ a: 2, b: 3, long: 100 })) {
      const members = [{ user: `parley:${ann.userId}` }];
      groupId = String(
        (await backend.call(`PUT conversations/${conversation}`, { members }))['conversationId'],
      );
      const messages = Array.from({ length }, () => ({ conversation, text: 'x'.repeat(7900) }));
      await backend.call('POST messages:batchSend', { messages });
    }
    await waitFor(
      async () => (await backend.call(`GET users/parley:${ann.userId}/unread`))['total'] === 105,
      'the unread counts',
    );
  });
  after(() => server.remove());

  it('continue in the server-side API, also when the size limit cuts a page', async () => {
    for (const query of ['limit=200', 'limit=200&after=0', ''])
      await expectItems(`/v1/server/conversations/long/messages?${query}`, 'messages', 101);
    await expectItems(
      `/v1/server/users/parley:${ann.userId}/unread?pageSize=2`,
      'conversations',
      3,
    );
    const { nextPageToken } = await backend.call('GET conversations/a/messages?limit=1');
    const { json } = await backend.request(
      `GET conversations/b/messages?pageToken=${String(nextPageToken)}`,
    );
    assert.equal(json.reason, 'BAD_PAGE_TOKEN');
  });

  it('continue in the plain API, also when a deleted message shortens a page', async () => {
    await backend.call('DELETE conversations/long/messages/90');
    await expectItems(`/messages?group_id=${groupId}`, 'messages', 99);
    await expectItems(`/messages?group_id=${groupId}&filter=unread`, 'messages', 99);
    for (const limit of [33, 50]) await expectItems(`/messages?limit=${limit}`, 'messages', 104);
    for (let i = 0; i < 3; i++)
      await ann.request('POST', '/media', { file_name: 'a.txt', mime_type: 'text/plain', size: 3 });
    await expectItems('/media?limit=2', 'media', 3);
  });

  it('report a full page of user search', async () => {
    await new RestUser(server.url, 'anna').signUp();
    assert.equal((await ann.request('GET', '/v1/users?query=an&pageSize=1'))['truncated'], true);
    assert.equal((await ann.request('GET', '/users'))['truncated'], false);
  });

  it('report that a server has too many users to list', async () => {
    for (let i = 0; i < 49; i++) await new RestUser(server.url, `user${i}`).signUp();
    const { users, truncated } = await ann.request('GET', '/users');
    assert.deepEqual([users, truncated], [[], true]);
  });

  it('report that the Activity scan stopped at its limit of rows or bytes', async () => {
    const isTruncated = async (body: Json) =>
      (await ann.request('POST', '/parley.client.v1.NotificationsService/ListActivity', body))[
        'truncated'
      ] === true;
    assert.equal(await isTruncated({}), false);
    for (const [conversation, length, size] of [
      ['rows', 1000, 1],
      ['bytes', 140, 7900],
    ] as const) {
      const members = [{ user: `parley:${ann.userId}` }];
      const { conversationId } = await backend.call(`PUT conversations/${conversation}`, {
        members,
      });
      const messages = Array.from({ length }, () => ({ conversation, text: 'x'.repeat(size) }));
      await backend.call('POST messages:batchSend', { messages });
      assert.ok(await isTruncated({ conversationId }), conversation);
    }
    await waitFor(() => isTruncated({}), 'the list of all conversations');
  });

  it('continue after 200 sessions and devices, and a password change removes a key holder beyond them', async () => {
    const postgres = findRunningPostgres(server.dataDir) ?? assert.fail();
    const database = new Database({
      target: { ...postgres, password: postgres.password.reveal() },
      poolMax: 1,
    });
    const ids = Array.from({ length: 210 }, (_, i) => newId('dev', Date.now() + i));
    const text = `with added as (insert into devices (user_id, device_id, name, platform, created_at, updated_at, version)
        select $1, unnest($2::uuid[]), '', '', now(), now(), 1 returning device_id)
      insert into sessions (session_id, user_id, device_id, refresh_count, rotated_at, refresh_expires_at,
        expires_at, created_at, last_seen_at)
      select device_id, $1, device_id, 1, now(), now() + '1 day', now() + '1 day', now(), now() from added`;
    try {
      await database.query({ name: '', text }, [
        toUuid('usr', ann.userId),
        ids.map((id) => toUuid('dev', id)),
      ]);
    } finally {
      await database.stop();
    }
    await expectItems('/v1/auth/sessions?', 'sessions', 211);
    await expectItems('/v1/devices?', 'devices', 211);
    const rpc = (method: string, body: Json) =>
      ann.request('POST', `/parley.client.v1.${method}`, body);
    const put = await rpc('KeysService/PutVault', { name: `device/${ids.at(-1)}`, sealed: 'AQ==' });
    assert.equal(put['status'], 200, JSON.stringify(put));
    const { tokens } = await rpc('AuthService/ChangePassword', {
      oldPassword: 'a long password',
      newPassword: 'another long password',
    });
    ann.token = (tokens as { accessToken: string }).accessToken;
    await expectItems('/v1/devices?', 'devices', 210);
  });
});
