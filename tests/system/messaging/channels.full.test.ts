// @gate
// @no-rerun
/** Tests the channel directory, its access rules and default channels against a real server. */
import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { mkdirSync, writeFileSync } from 'node:fs';
import { after, before, describe, it } from 'mocha';
import { waitFor } from '../../../core/testing/wait-for.ts';
import { openArchive } from '../../../services/import-export/formats/archive.ts';
import { readText } from '../../../platform/system/file-text.ts';
import { type Json, RestUser } from '../../harness/users/rest-user.ts';
import { Backend, createServiceToken } from '../server-api/backend.ts';
import { ServerUnderTest } from '../../harness/server-under-test.ts';
import { execParley } from '../../harness/cli.ts';

describe('channels', () => {
  const server = new ServerUnderTest({ env: { PARLEY_RATE_LIMITS: 'off' } });
  let ann: RestUser;
  let bob: RestUser;
  let backend: Backend;

  before(async () => {
    await server.start();
    ann = await new RestUser(server.url, 'ann').signUp();
    bob = await new RestUser(server.url, 'bob').signUp();
    backend = new Backend(server.url, await createServiceToken(server, 'server'));
  });
  after(() => server.remove());

  const parley = (...args: string[]): Promise<{ stdout: string }> =>
    execParley(['--data-dir', server.dataDir, ...args]);
  const post = (name: string, more = {}, user = ann): Promise<Json> =>
    user.request('POST', '/v1/conversations', {
      requestId: randomUUID(),
      name,
      channel: true,
      ...more,
    });
  const create = async (name: string, more = {}): Promise<string> =>
    String((await post(name, more))['conversationId']);
  const update = (id: string, change: Json): Promise<Json> =>
    ann.request('PATCH', `/v1/conversations/${id}`, change);
  const join = (id: string, user = bob): Promise<Json> =>
    user.request('POST', `/v1/channels/${id}:join`, {});
  const expectReason = async (call: Promise<Json>, reason: string | undefined): Promise<void> =>
    assert.equal((await call)['reason'], reason);

  async function list(query: string, pageToken = ''): Promise<string[]> {
    const page = await bob.request(
      'GET',
      `/v1/channels?pageSize=2&query=${query}&pageToken=${pageToken}`,
    );
    assert.equal(page['status'], 200);
    const { channels = [], nextPageToken } = page as {
      channels?: { name: string }[];
      nextPageToken?: string;
    };
    return [
      ...channels.map(({ name }) => name),
      ...(nextPageToken ? await list(query, nextPageToken) : []),
    ];
  }

  it('searches names and topics across pages, and rejects duplicate names', async () => {
    for (const name of ['cafe-b', 'Café', 'cafe-a', 'big cafe']) await create(name);
    const id = await create('all', { topic: 'The cafe menu' });
    const hidden = await create('café', { channel: false });
    assert.deepEqual(await list('cafe'), ['Café', 'cafe-a', 'cafe-b', 'all', 'big cafe']);
    await expectReason(post('#CAFÉ'), 'BAD_FIELD');
    await expectReason(update(id, { name: 'café' }), 'BAD_FIELD');
    await expectReason(update(hidden, { channel: true }), 'BAD_FIELD');
    await expectReason(bob.request('GET', '/v1/channels?pageToken=abc'), 'BAD_FIELD');
    const retry = { requestId: randomUUID() };
    assert.equal(await create('once', retry), await create('once', retry));
  });

  it('is read-only while archived, and allows only reactions if it is for announcements', async () => {
    const id = await create('news', { settings: { send: 'admins' } });
    await ann.sendText(id, 'hello');
    await update(id, { archived: true });
    assert.deepEqual([await list('news'), await list('news&includeArchived=true')], [[], ['news']]);
    await expectReason(ann.sendText(id, 'x'), 'CONVERSATION_CLOSED');
    await expectReason(join(id), 'CONVERSATION_CLOSED');
    await update(id, { archived: false });
    await join(id);
    await expectReason(bob.sendText(id, 'x'), 'ROLE_REQUIRED');
    const body = { reaction: { target: { sequence: 2 }, emoji: '👍', op: 'add' } };
    await expectReason(
      bob.request('POST', `/v1/conversations/${id}/messages`, { body }),
      undefined,
    );
  });

  it('previews the main timeline behind a long thread', async () => {
    const id = await create('long');
    await ann.sendText(id, 'root');
    const body = { message: { text: { body: 'reply' }, threadRoot: 2 } };
    await Promise.all(
      Array.from({ length: 50 }, () =>
        ann.request('POST', `/v1/conversations/${id}/messages`, { body }),
      ),
    );
    const preview = async (around: number): Promise<number[]> => {
      const { messages } = await bob.request('GET', `/v1/channels/${id}?around=${around}`);
      return (messages as Json[]).map(({ sequence }) => Number(sequence));
    };
    assert.deepEqual(await preview(0), [1, 2]);
    assert.deepEqual(await preview(9), [1, 2, 9]);
  });

  it('excludes guests, application users and banned users', async () => {
    const id = await create('staff', { topic: 'kept' });
    const { code } = await ann.request('POST', `/v1/conversations/${id}/invites`, {
      accountsOnly: false,
    });
    const { tokens } = await ann.request(
      'POST',
      '/v1/auth/guest',
      { inviteCode: code, displayName: 'Dora', requestId: randomUUID() },
      '',
    );
    await backend.call('PUT users/eve', { name: 'Eve' });
    for (const { accessToken: token } of [
      tokens as Json,
      await backend.call<Json>('POST users/eve/tokens', {}),
    ]) {
      const user = Object.assign(new RestUser(server.url, ''), { token });
      for (const path of ['', `/${id}`])
        await expectReason(user.request('GET', `/v1/channels${path}`), 'SCOPE_REQUIRED');
      await expectReason(join(id, user), 'SCOPE_REQUIRED');
      await expectReason(post('mine', {}, user), 'SCOPE_REQUIRED');
    }
    await backend.call(`PUT conversations/parley:${id}/bans/parley:${bob.userId}`, {});
    await expectReason(join(id), 'NOT_A_MEMBER');
    await expectReason(bob.request('GET', `/v1/channels/${id}`), 'NOT_A_MEMBER');
    assert.equal((await join(id, ann))['topic'], 'kept');
  });

  it('imports timers and archiving once, and exports the timer of a DM', async () => {
    const dir = `${server.root}/source`;
    const common = { type: 'conversation', members: ['ann', 'bob'], messageTimerMs: 60_000 };
    const entities = [{ type: 'pre', offset: 0, length: 4, language: 'JavaScript' }];
    const lines = [
      { ...common, id: 'old', channel: true, archived: true },
      { ...common, id: 'empty', channel: true, members: [] },
      { ...common, id: 'dm', kind: 'direct' },
      ...['old', 'dm'].map((conversation) => ({
        type: 'message',
        conversation,
        sender: 'ann',
        timeMs: 1.6e12,
        text: 'code',
        entities,
      })),
    ];
    mkdirSync(dir);
    writeFileSync(`${dir}/history.jsonl`, lines.map((line) => JSON.stringify(line)).join('\n'));
    const runImport = (): Promise<{ stdout: string }> =>
      parley('import', dir, '--existing', 'same');
    assert.doesNotMatch((await runImport()).stdout, /nobody can read/);
    const { channels } = await ann.request('GET', '/v1/channels?query=old&includeArchived=true');
    const id = String((channels as Json[])[0]?.['conversationId']);
    const readState = async (): Promise<unknown[]> => {
      const { archived = false, messageTimerMs = 0 } = await ann.request(
        'GET',
        `/v1/conversations/${id}`,
      );
      return [archived, messageTimerMs];
    };
    assert.deepEqual(await readState(), [true, 60_000]);
    await update(id, { archived: false, messageTimerMs: 0 });
    await runImport();
    assert.deepEqual(await readState(), [false, 0]);
    await parley('export', '--everything', '--output', `${dir}.zip`);
    const archive = await openArchive(`${dir}.zip`, () => undefined);
    let exported = '';
    for (const name of archive.files.keys())
      if (name.endsWith('.jsonl')) exported += (await readText(await archive.open(name))) ?? '';
    archive.close();
    assert.match(exported, /"kind":"direct".*"messageTimerMs":60000/);
    assert.match(exported, /"language":"javascript"/);
  });

  it('keeps the directory across a restart, and adds new users to default channels', async () => {
    const [id, secret] = [await create('team'), await create('team-secret')];
    await parley('user', 'role', 'ann', 'admin');
    await expectReason(
      ann.request('POST', `/v1/channels/${id}:setDefault`, { isDefault: true }),
      undefined,
    );
    await server.stop();
    await server.start();
    await update(secret, { channel: false });
    assert.deepEqual(await list('team'), ['team']);
    const cid = await new RestUser(server.url, 'cid').signUp();
    await waitFor(
      async () => (await cid.request('GET', `/v1/conversations/${id}`))['status'] === 200,
      'the automatic join',
    );
    assert.doesNotMatch(server.log, /"level":"error"/);
  });
});
