// @gate
// @no-rerun
/** Conversations, messages and moderation through the server-side API, as seen by a backend and by released clients. */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { join } from 'node:path';
import { text as readText } from 'node:stream/consumers';
import { after, before, describe, it } from 'mocha';
import pg from 'pg';
import { SYSTEM_USER_ID } from '../../../core/rules/system-user.ts';
import { waitFor } from '../../../core/testing/wait-for.ts';
import { findRunningPostgres } from '../../../platform/postgres/embedded-postgres.ts';
import { openArchive } from '../../../services/import-export/formats/archive.ts';
import { FakeWebPush } from '../../../services/push/testing/fake-web-push.ts';
import { loadReleasedSdk, SdkDevice } from '../../compat/sdk-device.ts';
import { RestUser } from '../../harness/users/rest-user.ts';
import { ServerUnderTest } from '../../harness/server-under-test.ts';
import { TopicReader } from '../../harness/users/topic-reader.ts';
import { Backend, createServiceToken } from './backend.ts';
import { PARLEY } from '../../harness/cli.ts';

interface Group {
  conversationId: string;
  key: string;
  head: number;
  memberCount?: number;
  custom?: object;
  closed?: boolean;
  settings: object;
}
interface Commit {
  conversationId: string;
  sequence: number;
}
interface Batch {
  results: { error?: { reason: string }; commit?: Commit; conversation?: Group }[];
}
interface History {
  messages: { senderUserId: string; deleted?: boolean }[];
  users: Record<string, string>;
}

let server: ServerUnderTest;
let backend: Backend;
let ann: RestUser;
let bob: RestUser;

async function createUser(id: string): Promise<RestUser> {
  await backend.call(`PUT users/${id}`, { name: id });
  const {
    accessToken: token,
    userId,
    deviceId,
  } = await backend.call(`POST users/${id}/tokens`, {});
  return Object.assign(new RestUser(server.url, id), { token, userId, deviceId });
}

function upsert(key: string, fields: object = {}): Promise<Group> {
  return backend.call(`PUT conversations/${encodeURIComponent(key)}`, fields);
}

function createGroup(key: string, fields: object = {}): Promise<Group> {
  return upsert(key, { members: [{ user: 'ann', role: 'owner' }, { user: 'bob' }], ...fields });
}

function send(message: object): Promise<Commit> {
  return backend.call('POST messages', message);
}

async function expectError(
  route: string,
  body: object | undefined,
  error: RegExp,
  caller = backend,
): Promise<void> {
  const { json } = await caller.request(route, body);
  assert.match(`${json.reason}: ${json.message}`, error);
}

async function runBatch(route: string, body: object): Promise<string[]> {
  return (await backend.call<Batch>(route, body)).results.map(({ error }) => error?.reason ?? 'ok');
}

async function listRoles(key: string): Promise<string[]> {
  const { members = [] } = await backend.call<{ members?: { user: string; role: string }[] }>(
    `GET conversations/${key}/members`,
  );
  return members.map(({ user, role }) => `${user} ${role}`).sort();
}

describe('conversations in the server-side API', () => {
  before(async () => {
    server = new ServerUnderTest({
      env: { PARLEY_ENCRYPTION: 'on', PARLEY_PROJECTIONS: 'on', PARLEY_PUSH_PRIVATE: 'on' },
    });
    await server.start();
    backend = new Backend(server.url, await createServiceToken(server, 'server,events:read'));
    [ann, bob] = await Promise.all([createUser('ann'), createUser('bob')]);
  });
  after(() => server.remove());

  it('creates one group for concurrent upserts, and writes no row for an unchanged upsert', async () => {
    const fields = { name: 'Order', custom: { a: 1, b: { c: [null], d: '<b>' } } };
    const groups = await Promise.all([1, 2, 3].map(() => createGroup('order/7 ü', fields)));
    const again = await createGroup('order/7 ü', {
      ...fields,
      custom: { b: { d: '<b>', c: [null] }, a: 1 },
    });
    for (const group of groups) assert.deepEqual(group, again);
    assert.deepEqual([again.key, again.head, again.memberCount], ['order/7 ü', 2, 2]);
    const path = `/v1/conversations/${again.conversationId}`;
    await ann.request('PATCH', path, { conversation: { name: 'Mine', custom: { a: 2 } } });
    const seen = await bob.request('GET', path);
    assert.deepEqual([seen['name'], seen['custom']], ['Mine', fields.custom]);
    assert.doesNotMatch(JSON.stringify(seen), /order\/7/);
    assert.equal(
      (await upsert(`parley:${again.conversationId}`, { custom: {} })).custom,
      undefined,
    );
  });

  it('notifies connected members of new custom data', async () => {
    await createGroup('status', { custom: { state: 'open' } });
    const socket = new WebSocket(`${server.url.replace('http', 'ws')}/v1/ws`, 'parley.v1.json');
    let received = '';
    socket.addEventListener('message', ({ data }) => {
      received += String(data);
    });
    socket.addEventListener('open', () =>
      socket.send(JSON.stringify({ id: 1, hello: { token: bob.token } })),
    );
    await waitFor(
      () => received.includes('caughtUp'),
      () => `the sync in ${received}`,
    );
    await upsert('status', { custom: { state: 'paid' } });
    await waitFor(() => received.includes('"custom":{"state":"paid"}'), 'the change');
    socket.close();
  });

  it('keeps the settings that an upsert omits', async () => {
    await upsert('settings', { settings: { slowModeMs: 5000 } });
    const expected = { history: 'all', send: 'admins', add: 'admins' };
    assert.deepEqual((await upsert('settings', { settings: { send: 'admins' } })).settings, {
      ...expected,
      slowModeMs: 5000,
    });
    assert.deepEqual(
      (await upsert('settings', { settings: { slowModeMs: 0 } })).settings,
      expected,
    );
  });

  it("accepts a key that only resembles one of Parley's IDs", async () => {
    assert.equal((await upsert('parley:support')).key, 'parley:support');
  });

  it('stops reading the requests of a revoked token', async () => {
    const revoked = new Backend(server.url, await createServiceToken(server, 'users:write'));
    await expectError('PUT users/x', { unknown: 1 }, /UNKNOWN_FIELD/, revoked);
    const run = (...args: string[]) =>
      String(
        execFileSync(process.execPath, [PARLEY, '--data-dir', server.dataDir, 'token', ...args]),
      );
    const line = run('list')
      .split('\n')
      .find((each) => each.includes('users:write'));
    run('revoke', /\S{26,}/.exec(line ?? '')?.[0] ?? assert.fail(line));
    await waitFor(
      async () => (await revoked.request('GET users/x')).status === 401,
      'the revocation',
    );
    await expectError('PUT users/x', { unknown: 1 }, /TOKEN_INVALID/, revoked);
  });

  it('creates nothing for an invalid request', async () => {
    await expectError(
      'PUT conversations/bad',
      { members: [{ user: 'ann' }, { user: 'nobody' }] },
      /USER_UNKNOWN: members\[1\]/,
    );
    await expectError(
      'PUT conversations/bad',
      { custom: { a: 'x'.repeat(5120) } },
      /BAD_FIELD.*5120/,
    );
    await expectError(
      'GET conversations/bad',
      undefined,
      /CONVERSATION_UNKNOWN.*UpsertConversation/,
    );
  });

  it('manages members item by item, and closes a group', async () => {
    const { conversationId } = await createGroup('team');
    const members = [{ user: 'ann' }, { user: 'nobody' }, { user: 'bob', role: 'admin' }];
    assert.deepEqual(await runBatch('POST conversations/team/members:upsert', { members }), [
      'ok',
      'USER_UNKNOWN',
      'ok',
    ]);
    assert.deepEqual(await listRoles('team'), ['ann owner', 'bob admin']);
    for (let attempt = 0; attempt < 2; attempt++) {
      assert.deepEqual(
        await runBatch('POST conversations/team/members:remove', { users: ['ann'] }),
        ['ok'],
      );
      assert.equal((await backend.call<Group>('POST conversations/team/close', {})).closed, true);
    }
    assert.deepEqual(await listRoles('team'), ['bob admin']);
    assert.equal((await bob.sendText(conversationId, 'Hi'))['reason'], 'CONVERSATION_CLOSED');
    await expectError('POST messages', { conversation: 'team', text: 'Hi' }, /CONVERSATION_CLOSED/);
  });

  it('promotes nobody when the only owner is deleted', async () => {
    await createUser('leaver');
    await upsert('orphan', { members: [{ user: 'leaver', role: 'owner' }, { user: 'bob' }] });
    await backend.call('DELETE users/leaver');
    await waitFor(async () => (await listRoles('orphan')).length === 1, 'the erasure');
    assert.deepEqual(await listRoles('orphan'), ['bob member']);
  });

  it('sends once per idempotency key, and counts and indexes system messages', async () => {
    const cyd = await createUser('cyd');
    const { conversationId } = await upsert('news', { members: [{ user: 'cyd' }] });
    const message = { conversation: 'news', text: 'Parcel shipped', idempotencyKey: 'shipped' };
    const first = await send(message);
    assert.equal((await send(message)).sequence, first.sequence);
    await expectError('POST messages', { ...message, text: 'Lost' }, /IDEMPOTENCY_CONFLICT/);
    await expectError(
      'POST messages',
      { ...message, sender: 'ann' },
      /NOT_A_MEMBER.*UpsertMembers/,
    );
    assert.deepEqual(await backend.call('GET users/cyd/unread'), {
      total: 1,
      conversations: [{ conversation: 'news', conversationId, unreadCount: 1 }],
    });
    await waitFor(
      async () =>
        JSON.stringify(await cyd.request('GET', '/v1/search/messages?query=parcel')).includes(
          'Parcel shipped',
        ),
      'the search result',
    );
    const own = await send({ ...message, sender: 'cyd' });
    const { messages, users } = await backend.call<History>(
      'GET conversations/news/messages?after=1',
    );
    assert.deepEqual(
      messages.map(({ senderUserId }) => users[senderUserId]),
      [`parley:${SYSTEM_USER_ID}`, 'cyd'],
    );
    await backend.call('PUT users/cyd', { disabled: true });
    assert.equal((await send({ ...message, sender: 'cyd' })).sequence, own.sequence);
    await expectError(
      'POST messages',
      { conversation: 'news', sender: 'cyd', text: 'Hi' },
      /ACCOUNT_SUSPENDED/,
    );
  });

  it('passes system messages to push, events, projections and exports', async () => {
    const push = new FakeWebPush();
    const connection = findRunningPostgres(server.dataDir) ?? assert.fail();
    const database = new pg.Client({ ...connection, password: connection.password.reveal() });
    try {
      await Promise.all([push.start(), database.connect()]);
      await (await createUser('dee')).registerPush(push.subscribe());
      await upsert('refund', { name: 'Refund', members: [{ user: 'dee' }] });
      await send({ conversation: 'refund', text: 'Refunded' });
      await waitFor(() => push.taken.length > 0, 'the notification');
      assert.match(JSON.stringify(push.taken[0]?.payload), /System.*Refunded/);
      const reader = new TopicReader(server.url, backend.token, 'test');
      const { events = [] } = await reader.read('message-events', { from: 'earliest' });
      assert.equal(
        events.find(({ data }) => data['content'] === 'Refunded')?.data['senderUserId'],
        SYSTEM_USER_ID,
      );
      const sql = "select from parley_tables.messages where content = 'Refunded'";
      await waitFor(async () => (await database.query(sql)).rowCount === 1, 'the projected row');
    } finally {
      await Promise.all([push.stop(), database.end()]);
    }
    const path = join(server.root, 'export.zip');
    execFileSync(
      process.execPath,
      [PARLEY, '--data-dir', server.dataDir, 'export', '--everything', '--output', path],
      { stdio: 'pipe' },
    );
    const archive = await openArchive(path, (what) => assert.fail(what));
    let exported = '';
    for (const name of archive.files.keys()) exported += await readText(await archive.open(name));
    archive.close();
    assert.match(exported, /"name":"System"/);
    assert.match(exported, /Refunded/);
  });

  it('shows the system user to clients, who cannot message, add or block it', async () => {
    const { kind, displayName } = await ann.request('GET', `/v1/users/${SYSTEM_USER_ID}`);
    assert.deepEqual([kind, displayName], ['service', 'System']);
    const group = { requestId: randomUUID(), name: 'Group', members: [SYSTEM_USER_ID] };
    for (const response of [
      await ann.sendText(`direct:${SYSTEM_USER_ID}`, 'Hi'),
      await ann.request('POST', '/v1/conversations', group),
      await ann.request('PUT', `/v1/contacts/${SYSTEM_USER_ID}`, { state: 'blocked' }),
    ])
      assert.equal(response['reason'], 'USER_UNKNOWN', JSON.stringify(response));
  });

  it('does not let a message body exceed the scopes of the token', async () => {
    const limited = new Backend(server.url, await createServiceToken(server, 'messages:send'));
    const { key: conversation } = await createGroup('scopes');
    const target = { sequence: (await send({ conversation, sender: 'bob', text: 'Hi' })).sequence };
    const text = { body: 'Changed' };
    for (const [fields, error] of [
      [{ sender: 'bob', text: 'Hi' }, /SCOPE_REQUIRED.*act_as/],
      [{ body: { delete: { target } } }, /BAD_FIELD.*DeleteMessage/],
      [{ body: { message: { text, origin: { timeMs: 1 } } } }, /SCOPE_REQUIRED.*import/],
      [{ body: { edit: { target, message: { text } } } }, /ROLE_REQUIRED/],
      [
        { body: { message: { attachments: [{ mediaId: bob.userId.replace('usr', 'med') }] } } },
        /MEDIA_UNKNOWN/,
      ],
    ] as const)
      await expectError('POST messages', { conversation, ...fields }, error, limited);
    const own = { sequence: (await send({ conversation, text: 'Typo' })).sequence };
    for (const body of [{ edit: { target: own, message: { text } } }, { delete: { target: own } }])
      await limited.call('POST messages', { conversation, body });
  });

  it('runs batches of 1,000 in order, and replays them', async () => {
    const conversations = Array.from({ length: 1000 }, (_, i) => ({
      key: `batch-${i >> 2}`,
      custom: { i },
      members: [{ user: i === 5 ? 'nobody' : 'ann' }],
    }));
    const outcomes = await runBatch('POST conversations:batchUpsert', { conversations });
    assert.deepEqual(
      outcomes,
      conversations.map((_, i) => (i === 5 ? 'USER_UNKNOWN' : 'ok')),
    );
    const { custom, head } = await backend.call<Group>('GET conversations/batch-0');
    assert.deepEqual(custom, { i: 3 });
    const messages = conversations.map((_, i) => ({
      conversation: 'batch-0',
      sender: i % 2 === 0 ? '' : 'ann',
      text: i === 0 ? '' : `Message ${i}`,
      idempotencyKey: String(i),
    }));
    for (let attempt = 0; attempt < 2; attempt++) {
      const { results } = await backend.call<Batch>('POST messages:batchSend', { messages });
      assert.deepEqual(
        results.map(({ commit, error }) => error?.reason ?? commit?.sequence),
        messages.map((_, i) => (i === 0 ? 'BAD_FIELD' : head + i)),
      );
    }
  });

  it('deletes a message in a direct conversation', async () => {
    const { conversationId, sequence } = await send({
      sender: 'ann',
      recipient: 'bob',
      text: 'Spam',
    });
    const path = `conversations/parley:${conversationId}`;
    for (let attempt = 0; attempt < 2; attempt++)
      await backend.call(`DELETE ${path}/messages/${sequence}`);
    assert.equal((await backend.call<History>(`GET ${path}/messages`)).messages[0]?.deleted, true);
    await expectError(`DELETE ${path}/messages/3`, undefined, /MESSAGE_UNKNOWN/);
    await expectError(`PUT ${path}`, { name: 'x' }, /requires a group/);
  });

  it('explains a mute that ends in the past or is given in seconds', async () => {
    const route = 'PUT conversations/any/mutes/bob';
    await expectError(route, { untilMs: Math.round(Date.now() / 1000) + 60 }, /not seconds/);
    await expectError(route, { untilMs: Date.now() - 1000 }, /in the past/);
  });

  it('keeps a muted member out of calls', async () => {
    const { conversationId } = await upsert('calls', { members: [{ user: 'bob' }] });
    await backend.call('PUT conversations/calls/mutes/bob', { untilMs: Date.UTC(2100, 0) });
    const path = `/v1/conversations/${conversationId}/call/join`;
    const response = await bob.request('POST', path, { participantId: randomUUID() });
    assert.match(JSON.stringify(response), /you are muted/);
  });

  it('works with the released SDK, also in an encrypted group', async () => {
    const device = await new SdkDevice(await loadReleasedSdk(server.root), server.url).signUp(
      'released',
    );
    try {
      const user = `parley:${device.userId}`;
      const { conversationId } = await upsert('live', { members: [{ user }] });
      const chat = device.client.conversation(conversationId);
      await send({ conversation: 'live', text: 'Welcome' });
      const { sequence } = await chat.send({ text: { body: 'Spam' } }).accepted;
      await device.expectTexts(conversationId, ['Welcome', 'Spam']);
      await upsert('live', { custom: { state: 'paid' } });
      await backend.call(`DELETE conversations/live/messages/${sequence}`);
      await device.expectTexts(conversationId, ['Welcome', '(no text)']);
      await backend.call(`PUT conversations/live/mutes/${user}`, { untilMs: Date.UTC(2100, 0) });
      await assert.rejects(chat.send({ text: { body: 'Muted' } }).accepted, {
        reason: 'ROLE_REQUIRED',
      });
      await backend.call(`DELETE conversations/live/mutes/${user}`);
      await chat.send({ text: { body: 'Sorry' } }).accepted;

      const secret = device.client.encrypted?.createGroup({
        name: 'Secret',
        members: [],
      });
      assert.ok(secret !== undefined);
      const sent = await secret.send({ text: { body: 'Secret' } }).accepted;
      const conversation = `parley:${sent.conversationId}`;
      await expectError(
        'POST messages',
        { conversation, text: 'Hi' },
        /ENCRYPTION_MISMATCH.*no encryption keys/,
      );
      await expectError(
        `PUT conversations/${conversation}`,
        { members: [{ user: 'bob' }] },
        /only its members can add/,
      );
      await backend.call(`DELETE conversations/${conversation}/messages/${sent.sequence}`);
      await device.expectTexts(sent.conversationId, ['(no text)']);
    } finally {
      await device.stop();
    }
  });

  it('keeps keys, custom data, bans and mutes across a crash', async () => {
    const { conversationId } = await createGroup('rules', { custom: { a: 1 } });
    const mutedUntilMs = Date.UTC(2100, 0);
    await backend.call('PUT conversations/rules/mutes/bob', { untilMs: mutedUntilMs });
    const restriction = { user: 'bob', userId: bob.userId, banned: true, mutedUntilMs };
    assert.deepEqual(await backend.call('PUT conversations/rules/bans/bob', {}), restriction);
    const group = await backend.call('GET conversations/rules');
    assert.doesNotMatch(server.log, /"level":"error"/);
    await server.kill();
    await server.start();
    assert.deepEqual(await backend.call('GET conversations/rules'), group);
    assert.deepEqual(await backend.call('GET conversations/rules/restrictions'), {
      restrictions: [restriction],
    });
    const members = [{ user: 'bob' }, { user: 'ann' }];
    assert.deepEqual(await runBatch('POST conversations/rules/members:upsert', { members }), [
      'BLOCKED',
      'ok',
    ]);
    await expectError('PUT conversations/rules', { members }, /BLOCKED.*banned/);
    await backend.call('DELETE conversations/rules/bans/bob');
    await upsert('rules', { members });
    assert.match(
      String((await bob.sendText(conversationId, 'Hi'))['message']),
      /muted.* until 2100-01-01/,
    );
  });
});
