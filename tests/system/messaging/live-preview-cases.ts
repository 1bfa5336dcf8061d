/** Live previews and Markdown sends. These tests share the server of send-paths.full.test.ts, which has a send hook. */
import assert from 'node:assert/strict';
import { randomBytes, randomUUID } from 'node:crypto';
import { afterEach, it } from 'mocha';
import { SYSTEM_USER_ID } from '../../../core/rules/system-user.ts';
import { waitFor } from '../../../core/testing/wait-for.ts';
import type { ApplicationsFixture, TestUser } from '../applications/fixture.ts';
import { openReader } from '../../harness/users/preview-reader.ts';
import { Backend } from '../server-api/backend.ts';

interface World extends Record<'ana' | 'bob' | 'bot', TestUser> {
  readonly fixture: ApplicationsFixture;
  readonly token: string;
}

type Json = Record<string, unknown>;

const BODY = { message: { text: { body: 'Hello' } } };
const readers: Awaited<ReturnType<typeof openReader>>[] = [];
let getWorld: () => World;

export function testLivePreviews(world: () => World): void {
  getWorld = world;
  afterEach(() => {
    for (const { client } of readers.splice(0)) client.close();
  });
  testStreaming();
  testThreadsAndMarkdown();
  testSenders();
  testCallers();
  testReaders();
}

async function watch(user: TestUser, to: string, features?: string[]) {
  const reader = await openReader(getWorld().fixture.server.url, user.accessToken, to, features);
  readers.push(reader);
  return reader;
}

/** Ana owns the group, and the backend writes as Bob. */
async function setUp(fields: object = {}) {
  const world = getWorld();
  const { fixture, token, ana, bob, bot } = world;
  const group = {
    requestId: randomUUID(),
    name: 'Help',
    members: [bob.userId, bot.userId],
    ...fields,
  };
  const to = String((await ana.call('POST /v1/conversations', group))['conversationId']);
  const backend = new Backend(fixture.server.url, token);
  const target = {
    conversation: `parley:${to}`,
    sender: `parley:${bob.userId}`,
    idempotencyKey: 'answer',
  };
  const post = async (route: 'typing' | 'messages', request: object) =>
    (await backend.request<Json>(`POST ${route}`, { ...target, ...request })).json;
  return { ...world, to, path: `/v1/conversations/${to}`, backend, target, post };
}

function testStreaming(): void {
  it("streams an application's answer until a reader stops it, and stores one row", async () => {
    const application = await getWorld().fixture.createApplication('agent');
    const { backend } = application;
    const [ada, ben, cem] = await Promise.all([
      application.signIn('ada'),
      application.signIn('ben'),
      application.signIn('cem'),
    ]);
    const members = ['ada', 'ben', 'cem'].map((user) => ({ user }));
    const to = String(
      (await backend.call('PUT conversations/help', { name: 'Help', members }))['conversationId'],
    );
    const { head } = await backend.call('GET conversations/help/messages');
    const target = { conversation: 'help', idempotencyKey: 'answer' };
    const update = (markdown: string) => backend.call('POST typing', { ...target, markdown });
    const [early, released] = [await watch(ada, to), await watch(cem, to, [])];
    assert.deepEqual(await update('😀 **Re'), { intervalMs: 200 });
    await early.waitForText('😀 **Re');
    const late = await watch(ben, to);
    const markdown = '😀 **Retry** @all';
    await update(markdown);
    await late.waitForText(markdown);
    const { userId, preview = assert.fail() } = await early.waitForText(markdown);
    assert.deepEqual([userId, preview.markdown], [SYSTEM_USER_ID, 'try** @all']);

    const { clientMessageId } = preview;
    await ben.call(`POST /v1/conversations/${to}/typing:stop`, { userId, clientMessageId });
    assert.equal((await update(markdown))['stopRequested'], true);
    const { sequence } = await backend.call<{ sequence: number }>('POST messages', {
      ...target,
      markdown,
    });
    assert.equal(sequence, Number(head) + 1);
    const row = (await released.client.waitForRow(to, sequence)).rows?.items[0]?.rows[0];
    assert.deepEqual([row?.senderUserId, row?.clientMessageId], [userId, clientMessageId]);
    const { body, entities } = row?.body?.message?.text ?? assert.fail();
    assert.equal(body, '😀 Retry @all');
    assert.deepEqual(
      entities.map(({ type, offset, length }) => [type, offset, length]),
      [['bold', 3, 5]],
    );
    assert.equal(released.listTyping()[0]?.state, 'typing');
    assert.ok(released.listTyping().every((typing) => typing.preview === undefined));

    assert.equal((await update('From a second replica'))['alreadySent'], true);
    await early.settle();
    assert.doesNotMatch(early.getText(), /replica/);
  });

  it('shows typing without a preview, and creates no DM', async () => {
    const { ana, bob, bot, to, path, post } = await setUp();
    const reader = await watch(ana, to);
    await bot.call(`POST ${path}/typing`, {});
    for (const state of ['typing', 'stopped']) await post('typing', { idempotencyKey: '', state });
    await reader.settle();
    assert.deepEqual(
      reader.listTyping().map(({ userId, state, preview }) => [userId, state, preview]),
      [
        [bot.userId, 'typing', undefined],
        [bob.userId, 'typing', undefined],
        [bob.userId, 'stopped', undefined],
      ],
    );
    const direct = { conversation: '', recipient: `parley:${bot.userId}`, markdown: 'a' };
    assert.equal((await post('typing', direct))['textHidden'], true);
  });
}

function testThreadsAndMarkdown(): void {
  it("previews a bot's thread reply, and withdraws it", async () => {
    const { ana, bot, to, path } = await setUp();
    const { sequence } = await ana.call(`POST ${path}/messages`, { body: BODY });
    const reader = await watch(ana, to);
    const preview = {
      clientMessageId: randomUUID(),
      markdown: 'Hi',
      threadRoot: sequence,
      replyTo: sequence,
    };
    await bot.call(`POST ${path}/typing`, preview);
    assert.deepEqual({ ...(await reader.waitForText('Hi')).preview }, { ...preview, offset: 0 });
    await bot.call(`POST ${path}/typing`, { ...preview, state: 'stopped' });
    await reader.settle();
    assert.equal(reader.listTyping().at(-1)?.state, 'stopped');
  });

  it('combines Markdown with a thread reply and an edit', async () => {
    const { backend, target, post } = await setUp();
    const send = (markdown: string, body?: object) =>
      post('messages', { idempotencyKey: '', markdown, body });
    const { sequence } = await send('Root');
    await send('`reply`', { message: { threadRoot: sequence } });
    await send('**edited**', { edit: { target: { sequence }, message: {} } });
    const thread = await backend.call(
      `GET conversations/${target.conversation}/threads/${Number(sequence)}`,
    );
    assert.match(JSON.stringify(thread), /"edited".*"bold".*"reply".*"code"/);
  });

  it('rejects invalid previews and Markdown', async () => {
    const { post } = await setUp();
    for (const [route, request, reason] of [
      ['typing', { markdown: '😀'.repeat(8000) }, undefined],
      ['typing', { markdown: 'a'.repeat(8001) }, 'BAD_TEXT'],
      ['typing', { markdown: '\u0007' }, 'BAD_TEXT'],
      ['typing', { markdown: 'a', idempotencyKey: '' }, 'BAD_FIELD'],
      ['typing', { threadRoot: -1 }, 'BAD_FIELD'],
      ['typing', { threadRoot: 1 }, 'MESSAGE_UNKNOWN'],
      ['typing', { replyTo: 99 }, 'MESSAGE_UNKNOWN'],
      ['typing', { conversation: 'missing' }, 'CONVERSATION_UNKNOWN'],
      ['typing', { sender: 'missing' }, 'USER_UNKNOWN'],
      ['messages', { markdown: ' ' }, 'BAD_TEXT'],
      ['messages', { markdown: 'a', text: 'a' }, 'BAD_FIELD'],
      ['messages', { markdown: 'a', body: BODY }, 'BAD_FIELD'],
    ] as const)
      assert.equal(
        (await post(route, request))['reason'],
        reason,
        JSON.stringify(request).slice(0, 60),
      );
  });
}

function testSenders(): void {
  const changes: Record<string, (group: Awaited<ReturnType<typeof setUp>>) => Promise<unknown>> = {
    'a removal': ({ ana, bob, path }) => ana.call(`DELETE ${path}/members/${bob.userId}`),
    'a ban': ({ backend, target }) =>
      backend.call(`PUT conversations/${target.conversation}/bans/${target.sender}`, {}),
    'a mute': ({ backend, target }) =>
      backend.call(`PUT conversations/${target.conversation}/mutes/${target.sender}`, {
        untilMs: Date.now() + 3_600_000,
      }),
    'a restriction to admins': ({ ana, path }) =>
      ana.call(`PATCH ${path}`, { settings: { history: 'all', send: 'admins', add: 'admins' } }),
    archiving: ({ ana, path }) => ana.call(`PATCH ${path}`, { archived: true }),
    closing: ({ ana, path }) => ana.call(`DELETE ${path}`),
  };
  for (const [name, change] of Object.entries(changes))
    it(`rejects a preview and a stop like a message after ${name}`, async () => {
      const group = await setUp();
      const { ana, bob, bot, to, path, post } = group;
      const reader = await watch(ana, to);
      await post('typing', { markdown: 'Before' });
      await reader.waitForText('Before');
      await change(group);
      const { reason = assert.fail() } = await post('messages', { markdown: 'After' });
      assert.equal((await post('typing', { markdown: 'After' }))['reason'], reason);
      const stop = { userId: bot.userId, clientMessageId: randomUUID() };
      assert.equal((await bob.request(`POST ${path}/typing:stop`, stop)).json.reason, reason);
      await reader.settle();
      assert.notEqual(reader.getText(), 'After');
    });

  it('rejects a preview from a blocked or disabled sender', async () => {
    const { fixture, ana, post } = await setUp();
    const { userId } = await fixture.createStaff('pest');
    const direct = {
      conversation: '',
      sender: `parley:${userId}`,
      recipient: `parley:${ana.userId}`,
      markdown: 'a',
    };
    const waitForRejection = (reason: string) =>
      waitFor(async () => (await post('typing', direct))['reason'] === reason, reason);
    await post('messages', { ...direct, idempotencyKey: 'first' });
    assert.deepEqual(await post('typing', direct), { intervalMs: 200 });
    await ana.call(`PUT /v1/contacts/${userId}`, { state: 'blocked' });
    await waitForRejection('BLOCKED');
    await fixture.admin.disableUser({ user: userId });
    await waitForRejection('ACCOUNT_SUSPENDED');
  });
}

function testCallers(): void {
  it('accepts no preview from a user, whose text the send hook checks', async () => {
    const { bob, to, path } = await setUp();
    const preview = { clientMessageId: randomUUID(), markdown: 'forbidden' };
    assert.equal((await bob.request(`POST ${path}/typing`, preview)).json.reason, 'SCOPE_REQUIRED');
    const { client } = await watch(bob, to);
    const { error } = await client.request({ typing: { conversationId: to, preview } });
    assert.equal(error?.reason, 'BAD_FIELD');
  });

  it('requires act_as for a preview as a user', async () => {
    const { fixture, target } = await setUp();
    const { text } = await fixture.admin.createToken({
      name: 'typist',
      scopes: ['messages:send', 'workspace'],
    });
    const { json } = await new Backend(fixture.server.url, text).request('POST typing', target);
    assert.equal(json.reason, 'SCOPE_REQUIRED');
  });
}

function testReaders(): void {
  it('sends no preview to a former member or to a non-member who has a channel in focus', async () => {
    const { ana, bob, bot, to, path, post } = await setUp({
      name: 'previews',
      channel: true,
      members: [getWorld().bob.userId],
    });
    const [member, former, stranger] = [
      await watch(ana, to),
      await watch(bob, to),
      await watch(bot, to),
    ];
    await post('typing', { sender: '', markdown: 'Public' });
    await former.waitForText('Public');
    await ana.call(`DELETE ${path}/members/${bob.userId}`);
    await post('typing', { sender: '', markdown: 'Secret' });
    await member.waitForText('Secret');
    await Promise.all([former.settle(), stranger.settle()]);
    assert.notEqual(former.getText(), 'Secret');
    assert.deepEqual(stranger.listTyping(), []);
  });

  for (const [name, fields] of Object.entries({
    'an encrypted group': { encryption: 'mls', name: '' },
    'slow mode': { settings: { slowModeMs: 600_000 } },
  }))
    it(`hides the text of a preview in ${name}`, async () => {
      if ('encryption' in fields)
        for (const user of [getWorld().ana, getWorld().bob])
          await user.call('POST /v1/keys', { accountKey: randomBytes(32).toString('base64') });
      const { ana, to, post } = await setUp({ ...fields, members: [getWorld().bob.userId] });
      await post('messages', { text: 'First', idempotencyKey: 'first' });
      const reader = await watch(ana, to);
      assert.equal((await post('typing', { markdown: 'Secret' }))['textHidden'], true);
      await reader.settle();
      assert.equal(reader.listTyping()[0]?.preview?.markdown, '');
    });
}
