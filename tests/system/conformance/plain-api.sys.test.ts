// @group conformance
// @no-rerun
/** Calls the plain API as a script would, and checks that each response matches the resource (case 55). */
import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { describe, it } from 'mocha';
import { call } from '../../harness/users/accounts.ts';
import { closeAfterEach, goOnline, fetchRest, createApiClient } from './transports.ts';
import type { Account } from './accounts.ts';
import { useSharedServer } from './shared-server.ts';

type Json = Readonly<Record<string, unknown>>;

describe('conformance of the plain API', () => {
  const server = useSharedServer();
  closeAfterEach();
  let made = 0;

  const request = async (
    verb: string,
    path: string,
    options: { body?: object; as?: Json; key?: string } = {},
  ): Promise<{ status: number; body: Json; headers: Headers }> => {
    const { body, as, key } = options;
    return fetchRest(new URL(path, server().url), {
      method: verb,
      headers: {
        ...(as === undefined ? {} : { authorization: `Bearer ${String(as['access_token'])}` }),
        ...(key === undefined ? {} : { 'idempotency-key': key }),
      },
      ...(body === undefined ? {} : { body: JSON.stringify(body) }),
    });
  };
  const signUp = async (): Promise<Json> => {
    const username = `plain-${process.pid}-${++made}`;
    const answer = await request('POST', '/signup', {
      body: { username, password: 'a long enough one' },
    });
    assert.equal(answer.status, 201);
    return { ...answer.body, username };
  };
  const toAccount = (user: Json): Account =>
    ({
      userId: user['user_id'],
      deviceId: user['device_id'],
      accessToken: user['access_token'],
    }) as unknown as Account;

  it('POST /signup, /login and /refresh-token sign in and return regular API tokens (case 55, R124)', async () => {
    const anna = await signUp();
    assert.deepEqual(Object.keys(anna).toSorted(compare), [
      'access_token',
      'device_id',
      'expires_in',
      'refresh_token',
      'user_id',
      'username',
    ]);
    assert.equal(anna['expires_in'], 600);
    const { username } = anna;
    const credentials = { username, password: 'a long enough one', device_id: anna['device_id'] };
    const again = await request('POST', '/login', { body: credentials });
    assert.deepEqual(
      [again.status, again.body['user_id'], again.body['device_id']],
      [200, anna['user_id'], anna['device_id']],
    );
    const keys = ['access_token', 'device_id', 'expires_in', 'refresh_token', 'user_id'];
    assert.deepEqual(Object.keys(again.body).toSorted(compare), keys);
    const wrong = await request('POST', '/login', {
      body: { ...credentials, password: 'another one' },
    });
    assert.deepEqual([wrong.status, wrong.body['reason']], [401, 'LOGIN_FAILED']);
    const fresh = await request('POST', '/refresh-token', {
      body: { refresh_token: again.body['refresh_token'] },
    });
    assert.equal(fresh.status, 200);
    assert.deepEqual(Object.keys(fresh.body).toSorted(compare), keys);
    const token = String(fresh.body['access_token']);
    const me = await call(server().url, 'GET', '/v1/users/me', { token });
    assert.equal(me.body['userId'], anna['user_id']);
    const missing = await request('POST', '/signup', { body: { username } });
    assert.deepEqual([missing.status, missing.body['reason']], [400, 'BAD_FIELD']);
  });

  it('POST /messages and /send-message append messages that List returns (case 55, R120)', async () => {
    const [anna, ben] = [await signUp(), await signUp()];
    for (const [i, path] of ['/messages', '/send-message'].entries()) {
      const key = randomUUID();
      const body = {
        sender_id: anna['user_id'],
        receiver_id: ben['user_id'],
        message_type: 'text',
        content: `by ${path}`,
      };
      const sent = await request('POST', path, { body, as: anna, key });
      assert.equal(sent.status, 201);
      const again = await request('POST', path, { body, as: anna, key });
      assert.equal(again.headers.get('idempotent-replayed'), 'true');
      assert.equal(again.body['message_id'], sent.body['message_id']);
      const reader = await createApiClient(server().url, toAccount(ben), 'rest');
      const conversationId = String(sent.body['conversation_id']);
      const { messages } = await reader.callOk('Messages.List', { conversationId });
      const last = messages.at(-1);
      assert.deepEqual(sent.body, {
        message_id: last?.messageId,
        conversation_id: conversationId,
        sequence: i + 1,
        status: 'stored',
        created_at: new Date(last?.timeMs ?? 0).toISOString(),
      });
      assert.equal(last?.content?.message?.text?.body, `by ${path}`);
    }
    const refused = async (body: object): Promise<unknown> =>
      (await request('POST', '/messages', { body, as: anna })).body['reason'];
    const to = { receiver_id: ben['user_id'] };
    assert.equal(await refused({ ...to, content: '' }), 'BAD_TEXT');
    assert.equal(await refused({ content: 'x' }), 'BAD_FIELD');
    assert.equal(await refused({ ...to, content: 'x', colour: 'red' }), 'UNKNOWN_FIELD');
    assert.equal(await refused({ ...to, content: 'x', message_type: 'sonnet' }), 'UNKNOWN_FIELD');
    assert.equal(await refused({ receiver_id: 'ben', content: 'x' }), 'BAD_ID');
    assert.equal(await refused({ ...to, group_id: 'x', content: 'x' }), 'BAD_FIELD');
  });

  it("GET /messages and /get-chat-history return every column and each message's delivery status (case 55, R121, R152-R154)", async () => {
    const [anna, ben] = [await signUp(), await signUp()];
    for (const content of ['one', 'two', 'three'])
      await request('POST', '/messages', {
        body: { receiver_id: ben['user_id'], content },
        as: anna,
      });
    const direct = `user_id=${String(ben['user_id'])}`;
    const statuses = async (): Promise<unknown[]> => {
      const { body } = await request('GET', `/get-chat-history?${direct}`, { as: anna });
      return (body['messages'] as Json[]).map((message) => message['status']);
    };
    assert.deepEqual(await statuses(), ['stored', 'stored', 'stored']);
    const theirs = await request('GET', '/messages?filter=unread', { as: ben });
    assert.deepEqual(theirs.body['unread_count'], 3);
    const [first] = theirs.body['messages'] as Json[];
    const reader = await createApiClient(server().url, toAccount(ben), 'rest');
    const conversationId = String(first?.['conversation_id']);
    const { messages } = await reader.callOk('Messages.List', { conversationId });
    assert.deepEqual(first, {
      message_id: messages[0]?.messageId,
      channel_id: null,
      chat_id: conversationId,
      conversation_id: conversationId,
      sequence: 1,
      sender_id: anna['user_id'],
      receiver_id: ben['user_id'],
      content: 'one',
      message_body: 'one',
      message_type: 'text',
      media_url: null,
      created_at: new Date(messages[0]?.timeMs ?? 0).toISOString(),
      timestamp: new Date(messages[0]?.timeMs ?? 0).toISOString(),
      status: 'sent',
      read: false,
    });
    const { epoch } = await reader.callOk('Conversations.Get', { conversationId });
    await reader.callOk('Messages.Report', {
      delivered: [{ conversationId, epoch, sequence: 2 }],
      read: [{ conversationId, epoch, sequence: 1 }],
    });
    assert.deepEqual(await statuses(), ['read', 'delivered', 'stored']);
    const page = await request(
      'GET',
      `/messages?conversation_id=${conversationId}&before=3&limit=1`,
      {
        as: ben,
      },
    );
    assert.deepEqual(
      (page.body['messages'] as Json[]).map((message) => message['sequence']),
      [2],
    );
    const foreign = await request('GET', `/messages?conversation_id=${conversationId}`, {
      as: await signUp(),
    });
    assert.deepEqual([foreign.status, foreign.body['reason']], [404, 'CONVERSATION_UNKNOWN']);
  });

  it('GET /conversations returns every column, paginated and sorted by newest message (case 55, R104, R159, R160)', async () => {
    const [anna, ben] = [await signUp(), await signUp()];
    const long = '語'.repeat(200);
    const group = await request('POST', '/create-group', {
      body: { group_name: 'walkers', member_ids: [ben['user_id']] },
      as: anna,
    });
    const to = { receiver_id: ben['user_id'] };
    const direct = await request('POST', '/messages', { body: { ...to, content: long }, as: anna });
    const ids = [direct.body['conversation_id'], group.body['group_id']];
    const page = async (query: string): Promise<Json> =>
      (await request('GET', `/conversations${query}`, { as: ben })).body;
    const getIds = (body: Json): unknown[] =>
      (body['conversations'] as Json[]).map((one) => one['conversation_id']);
    const all = await page('');
    assert.deepEqual(getIds(all), ids);
    assert.equal(all['next_page_token'], null);
    const [first] = all['conversations'] as Json[];
    const reader = await createApiClient(server().url, toAccount(ben), 'rest');
    const conversationId = String(ids[0]);
    const resource = await reader.callOk('Conversations.Get', { conversationId });
    assert.deepEqual(first, {
      user_id: ben['user_id'],
      conversation_id: conversationId,
      chat_id: conversationId,
      type: '1:1',
      name: '',
      peer_id: anna['user_id'],
      unread_count: 1,
      last_message_id: direct.body['message_id'],
      last_message_preview: '語'.repeat(160),
      last_message_at: direct.body['created_at'],
      created_at: new Date(resource.createTimeMs).toISOString(),
    });
    const one = await page('?limit=1');
    const two = await page(`?limit=1&page_token=${String(one['next_page_token'])}`);
    assert.deepEqual([...getIds(one), ...getIds(two)], ids);
    const message = { group_id: ids[1], content: 'up' };
    await request('POST', '/messages', { body: message, as: anna });
    assert.deepEqual(getIds(await page('')), ids.toReversed(), 'by their last messages');
    const edited = await request('PATCH', `/v1/conversations/${conversationId}/messages/1`, {
      body: { message: { text: { body: 'edited' } } },
      as: anna,
    });
    assert.equal(edited.status, 200);
    assert.deepEqual(getIds(await page('')), ids.toReversed(), 'an edit moves nothing');
  });

  it('a message deleted before it was read is neither returned nor counted (R121, R125)', async () => {
    const [anna, ben] = [await signUp(), await signUp()];
    const sent: Json[] = [];
    for (const content of ['oops', 'hello']) {
      const body = { receiver_id: ben['user_id'], content };
      sent.push((await request('POST', '/messages', { body, as: anna })).body);
    }
    const place = `/v1/conversations/${String(sent[0]?.['conversation_id'])}/messages`;
    const taken = await request('DELETE', `${place}/1`, { as: anna });
    assert.ok(taken.status < 300, JSON.stringify(taken.body));
    for (const path of [
      '/get-messages',
      '/messages',
      `/messages?user_id=${String(anna['user_id'])}`,
    ]) {
      const { body } = await request('GET', path, { as: ben });
      const contents = (body['messages'] as Json[]).map(({ content }) => content);
      assert.deepEqual([path, contents], [path, ['hello']]);
      if (path !== '/get-messages') assert.equal(body['unread_count'], 1);
    }
  });

  it('finds unread messages beyond pages of the user’s own messages, up to `before` (case 55, R121)', async () => {
    const [anna, ben] = [await signUp(), await signUp()];
    const writer = await goOnline(server().url, toAccount(anna));
    for (let n = 1; n <= 60; n++)
      await writer.sendText(`direct:${String(ben['user_id'])}`, `own ${n}`);
    const reader = await createApiClient(server().url, toAccount(ben), 'rest');
    for (const n of [1, 2, 3])
      await reader.sendText(`direct:${String(anna['user_id'])}`, `answer ${n}`);
    const unread = async (more: string): Promise<unknown[]> => {
      const { status, body } = await request('GET', `/messages?limit=50${more}`, { as: anna });
      assert.equal(status, 200, JSON.stringify(body));
      assert.equal(body['unread_count'], 3);
      return (body['messages'] as Json[]).map(({ content }) => content);
    };
    assert.deepEqual(await unread(''), ['answer 1', 'answer 2', 'answer 3']);
    const place = `&user_id=${String(ben['user_id'])}&filter=unread`;
    assert.deepEqual(await unread(place), ['answer 1', 'answer 2', 'answer 3']);
    assert.deepEqual(await unread(`${place}&before=63`), ['answer 1', 'answer 2']);
  });

  it('GET /get-messages returns undelivered messages until they are acknowledged (case 55, R125, R031)', async () => {
    const [anna, ben] = [await signUp(), await signUp()];
    const live = await goOnline(server().url, toAccount(anna));
    for (const content of ['one', 'two'])
      await request('POST', '/messages', {
        body: { receiver_id: ben['user_id'], content },
        as: anna,
      });
    const fetched = async (query = ''): Promise<[unknown[], string]> => {
      const { status, body } = await request('GET', `/get-messages${query}`, { as: ben });
      assert.equal(status, 200);
      const contents = (body['messages'] as Json[]).map(({ content }) => content);
      return [contents, String(body['ack'])];
    };
    const [first, ack] = await fetched();
    assert.deepEqual(first, ['one', 'two']);
    assert.deepEqual((await fetched())[0], first, 'what was not acknowledged comes again');
    assert.deepEqual((await fetched(`?ack=${encodeURIComponent(ack)}`))[0], []);
    await live.socket.waitFor(({ receipts }) => receipts?.peer?.deliveredThrough === 2);
    const wrong = await request('GET', '/get-messages?ack=nonsense', { as: ben });
    assert.deepEqual([wrong.status, wrong.body['reason']], [400, 'BAD_CURSOR']);
    // This ack is from an epoch before a restore, when the same sequence numbers referred to different messages.
    await request('POST', '/messages', {
      body: { receiver_id: ben['user_id'], content: 'new' },
      as: anna,
    });
    const [left, newest] = await fetched();
    assert.deepEqual(left, ['new']);
    const old = Buffer.from(newest, 'base64url');
    old.writeUInt32LE(old.readUInt32LE(0) - 1, 0);
    assert.deepEqual((await fetched(`?ack=${old.toString('base64url')}`))[0], ['new']);
  });

  it('GET /get-messages returns an ack that fits in a URL for any number of conversations and skips the user’s own messages (case 55, R125)', async () => {
    const [anna, ben] = [await signUp(), await signUp()];
    const writer = await goOnline(server().url, toAccount(anna));
    const groups = 250;
    for (let made = 0; made < groups; made += 50)
      await Promise.all(
        Array.from({ length: 50 }, async () => {
          const { conversationId } = await writer.createGroup([{ userId: String(ben['user_id']) }]);
          await writer.sendText(conversationId, conversationId);
        }),
      );
    const seen = new Set<unknown>();
    for (let ack = ''; ;) {
      const query = `/get-messages?limit=200&ack=${encodeURIComponent(ack)}`;
      const { status, body } = await request('GET', query, { as: ben });
      assert.equal(status, 200, JSON.stringify(body));
      for (const { content } of body['messages'] as Json[]) seen.add(content);
      ack = String(body['ack']);
      assert.ok(ack.length <= 4096);
      if (ack === '') break;
    }
    assert.equal(seen.size, groups, 'each was handed out');
    const own = await request('GET', '/get-messages', { as: anna });
    assert.deepEqual(own.body, { messages: [], ack: '' }, 'nobody else wrote anything');
    // If the user's own messages precede another user's message, that message is still returned exactly once.
    const direct = `direct:${String(ben['user_id'])}`;
    for (let n = 0; n < 12; n++) await writer.sendText(direct, `own ${n}`);
    const reader = await createApiClient(server().url, toAccount(ben), 'rest');
    for (const n of [1, 2])
      await reader.sendText(`direct:${String(anna['user_id'])}`, `answer ${n}`);
    const handed: unknown[] = [];
    for (let ack = '', round = 0; round < 3; round++) {
      const query = `/get-messages?limit=1&ack=${encodeURIComponent(ack)}`;
      const { body } = await request('GET', query, { as: anna });
      handed.push(...(body['messages'] as Json[]).map(({ content }) => content));
      ack = String(body['ack']);
    }
    assert.deepEqual(handed, ['answer 1', 'answer 2']);
  });

  it('POST /update-status and GET /get-status store a status with the account (case 55, R126)', async () => {
    const [anna, ben] = [await signUp(), await signUp()];
    const set = await request('POST', '/update-status', {
      body: { status: 'busy', status_text: 'in a meeting' },
      as: anna,
    });
    assert.equal(set.status, 200);
    const query = `/get-status?user_id=${String(anna['user_id'])}`;
    const got = await request('GET', query, { as: ben });
    const { last_seen: lastSeen, ...rest } = got.body;
    assert.deepEqual(rest, {
      user_id: anna['user_id'],
      status: 'busy',
      status_text: 'in a meeting',
    });
    assert.ok(lastSeen === null || (typeof lastSeen === 'string' && Date.parse(lastSeen) > 0));
    const reader = await createApiClient(server().url, toAccount(ben), 'rest');
    const user = await reader.callOk('Users.Get', { userId: anna['user_id'] });
    assert.equal(user.statusText, 'in a meeting');
    const wrong = await request('POST', '/update-status', { body: { status: 'asleep' }, as: anna });
    assert.deepEqual([wrong.status, wrong.body['reason']], [400, 'UNKNOWN_FIELD']);
    assert.equal((await request('GET', query, { as: ben })).body['status'], 'busy');
  });

  it('POST /create-group, /add-member and /remove-member produce the group that Get returns (case 55, R127, R156, R157)', async () => {
    const [anna, ben, cleo] = [await signUp(), await signUp(), await signUp()];
    const created = await request('POST', '/create-group', {
      body: { group_name: 'walkers', member_ids: [ben['user_id']] },
      as: anna,
    });
    assert.equal(created.status, 201);
    const groupId = String(created.body['group_id']);
    const owner = await createApiClient(server().url, toAccount(anna), 'rest');
    const group = await owner.callOk('Conversations.Get', { conversationId: groupId });
    assert.deepEqual(created.body, {
      group_id: group.conversationId,
      group_name: 'walkers',
      creator_id: anna['user_id'],
      created_at: new Date(group.createTimeMs).toISOString(),
      updated_at: new Date(group.updateTimeMs).toISOString(),
    });
    const member = { group_id: groupId, user_id: cleo['user_id'] };
    const added = await request('POST', '/add-member', {
      body: { ...member, role: 'admin' },
      as: anna,
    });
    const { members } = await owner.callOk('Conversations.ListMembers', {
      conversationId: groupId,
    });
    const found = members.find(({ userId }) => userId === cleo['user_id']);
    assert.deepEqual(added.body, {
      ...member,
      joined_at: new Date(found?.joinTimeMs ?? 0).toISOString(),
      role: 'admin',
    });
    const response = await request('POST', '/messages', {
      body: { group_id: groupId, content: 'hi' },
      as: cleo,
    });
    assert.equal(response.status, 201);
    const notHis = await request('POST', '/remove-member', { body: member, as: ben });
    assert.deepEqual([notHis.status, notHis.body['reason']], [403, 'ROLE_REQUIRED']);
    const removed = await request('POST', '/remove-member', { body: member, as: anna });
    assert.deepEqual([removed.status, removed.body['user_id']], [200, cleo['user_id']]);
    const gone = await request('POST', '/messages', {
      body: { group_id: groupId, content: 'x' },
      as: cleo,
    });
    assert.deepEqual([gone.status, gone.body['reason']], [403, 'NOT_A_MEMBER']);
  });

  it('keeps sessions, statuses and every message, once and in order, across kill -9 (R121, R125, R126)', async () => {
    const [anna, ben] = [await signUp(), await signUp()];
    const post = async (path: string, body: object): Promise<Json> => {
      const answer = await request('POST', path, { body, as: anna });
      assert.ok(answer.status < 300, JSON.stringify(answer.body));
      return answer.body;
    };
    const get = async (path: string): Promise<Json> =>
      (await request('GET', path, { as: ben })).body;
    const readContents = async (path: string): Promise<string[]> =>
      ((await get(path))['messages'] as Json[]).map((message) => String(message['content']));
    await post('/update-status', { status: 'busy', status_text: 'At the helm' });
    await post('/send-message', { receiver_id: ben['user_id'], content: 'first' });
    await post('/messages', { receiver_id: ben['user_id'], content: 'second' });
    const group = await post('/create-group', { group_name: 'Crew', member_ids: [ben['user_id']] });
    await post('/messages', { group_id: group['group_id'], content: 'third' });

    await server().killAll();
    await server().start();

    const [annaId, groupId] = [String(anna['user_id']), String(group['group_id'])];
    assert.deepEqual(await readContents(`/get-chat-history?user_id=${annaId}`), [
      'first',
      'second',
    ]);
    assert.deepEqual(await readContents(`/get-chat-history?conversation_id=${groupId}`), ['third']);
    assert.deepEqual((await readContents('/get-messages')).toSorted(compare), [
      'first',
      'second',
      'third',
    ]);
    assert.equal((await get('/messages'))['unread_count'], 3);
    assert.equal((await get(`/get-status?user_id=${annaId}`))['status_text'], 'At the helm');
    const next = await post('/messages', { receiver_id: ben['user_id'], content: 'fourth' });
    assert.equal(next['sequence'], 3);
  });
});

function compare(a: string, b: string): number {
  return a < b ? -1 : 1;
}
