// @group conformance
// @no-rerun
/** Uses the public API to test the requirements that are not covered by any conformance case. */
import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { describe, it } from 'mocha';
import { call } from '../../harness/users/accounts.ts';
import { fetchMetric } from '../../harness/metrics-page.ts';
import { waitFor } from '../../../core/testing/wait-for.ts';
import { getCodec } from '../../../proto/codec.ts';
import { TypingSchema } from '../../../proto/gen/parley/client/v1/session_pb.ts';
import { addDevice, createUsers, type Account } from './accounts.ts';
import {
  TRANSPORTS,
  closeAfterEach,
  connect,
  getTransportName,
  goOnline,
  fetchRest,
  SOCKETS,
  createApiClient,
} from './transports.ts';
import { useSharedServer } from './shared-server.ts';

describe('requirements not covered by the cases', () => {
  const server = useSharedServer();
  closeAfterEach();
  const two = async (): Promise<[Account, Account]> => {
    const [anna, ben] = await createUsers(server().url, 2);
    assert.ok(anna !== undefined && ben !== undefined);
    return [anna, ben];
  };
  /** Without labels in the name, returns the sum over all labels. */
  const metric = (name: string): Promise<number> => fetchMetric(server().url, name);

  for (const format of SOCKETS)
    it(`each device has its own queue, delivered immediately if connected and otherwise on connect, over ${format} (R002, R035, R040, R042)`, async () => {
      const { url } = server();
      const [anna, ben] = await two();
      const [laptop, tablet] = [
        await addDevice(url, ben, 'laptop'),
        await addDevice(url, ben, 'tablet'),
      ];
      const writer = await goOnline(url, anna, format);
      const first = await writer.sendText(`direct:${ben.userId}`, '1');
      const { conversationId } = first;
      // The tablet receives the first message and disconnects. The other devices stay connected.
      const early = await goOnline(url, tablet, format);
      const { syncToken } = await early.callOk('Sync.ListConversations', {});
      const { epoch } = await early.callOk('Conversations.Get', { conversationId });
      early.socket.close();
      const staying = [await goOnline(url, ben, format), await goOnline(url, laptop, format)];
      for (const n of [2, 3]) await writer.sendText(conversationId, `${n}`);
      const wanted = [2, 3].map((n) => ({ sequence: n, body: `${n}` }));
      for (const { socket } of staying) {
        await socket.waitForRow(conversationId, 3);
        assert.deepEqual(socket.rows(conversationId), wanted, 'without having asked for anything');
      }
      // Messages that one of the user's devices has received are still delivered to the user's other devices.
      const mark = { conversationId, epoch, sequence: 3 };
      await staying[0]?.callOk('Messages.Report', { delivered: [mark], read: [mark] });
      const late = await connect(url, format);
      const cursors = [{ conversationId, epoch, sequence: 1 }];
      const { ready } = await late.hello(tablet.accessToken, { resume: { syncToken, cursors } });
      assert.equal(ready?.resumed, true);
      assert.deepEqual(late.rows(conversationId), wanted);
    });

  it('history is paginated and filtered by user or by conversation (R100, R101)', async () => {
    const { url } = server();
    const [anna, ben, cleo] = await createUsers(url, 3);
    assert.ok(anna !== undefined && ben !== undefined && cleo !== undefined);
    const writer = await goOnline(url, anna);
    const { conversationId } = await writer.createGroup([ben, cleo]);
    for (let n = 1; n <= 7; n++) {
      await writer.sendText(`direct:${ben.userId}`, `ben ${n}`);
      await writer.sendText(`direct:${cleo.userId}`, `cleo ${n}`);
      await writer.sendText(conversationId, `all ${n}`);
    }
    const history = async (query: string): Promise<unknown[]> => {
      const target = new URL(`/get-chat-history?${query}`, url);
      const headers = { authorization: `Bearer ${anna.accessToken}` };
      const { body } = await fetchRest(target, { method: 'GET', headers });
      return (body['messages'] as { content: string }[]).map(({ content }) => content);
    };
    const buildTexts = (who: string): string[] =>
      Array.from({ length: 7 }, (_, i) => `${who} ${i + 1}`);
    assert.deepEqual(await history(`user_id=${ben.userId}`), buildTexts('ben'));
    assert.deepEqual(await history(`user_id=${cleo.userId}`), buildTexts('cleo'));
    assert.deepEqual(await history(`conversation_id=${conversationId}`), buildTexts('all'));
    const page = `user_id=${ben.userId}&limit=3`;
    assert.deepEqual(await history(page), buildTexts('ben').slice(4));
    assert.deepEqual(await history(`${page}&before=5`), buildTexts('ben').slice(1, 4));
  });

  it('message ids are unique, sort by time and by sequence within a conversation, and identify one message together with the conversation (R142, R150, R151)', async () => {
    const { url } = server();
    const [anna, ben] = await two();
    const [a, b] = [await goOnline(url, anna), await goOnline(url, ben)];
    const group = await a.createGroup([ben]);
    const commits = [];
    for (let n = 0; n < 30; n++) {
      const to = n % 3 === 0 ? group.conversationId : `direct:${ben.userId}`;
      const back = n % 3 === 0 ? group.conversationId : `direct:${anna.userId}`;
      commits.push(...(await Promise.all([a.sendText(to, `a ${n}`), b.sendText(back, `b ${n}`)])));
    }
    assert.equal(new Set(commits.map(({ messageId }) => messageId)).size, commits.length);
    const sorted = commits.toSorted((x, y) => (x.messageId < y.messageId ? -1 : 1));
    for (const [i, { timeMs }] of sorted.entries())
      assert.ok(timeMs >= (sorted[i - 1]?.timeMs ?? 0), 'sorted by id they are sorted by time');
    for (const conversationId of new Set(commits.map((commit) => commit.conversationId))) {
      const own = sorted.filter((commit) => commit.conversationId === conversationId);
      const sequences = own.map(({ sequence }) => sequence);
      assert.deepEqual(
        sequences,
        sequences.toSorted((x, y) => x - y),
      );
      const key = conversationId === group.conversationId ? 'channel_id' : 'conversation_id';
      const target = new URL(`/messages?${key}=${conversationId}&limit=100`, url);
      const headers = { authorization: `Bearer ${ben.accessToken}` };
      const { body } = await fetchRest(target, { method: 'GET', headers });
      const ids = (body['messages'] as { message_id: string }[]).map((one) => one.message_id);
      assert.deepEqual(
        ids,
        own.map(({ messageId }) => messageId),
      );
    }
  });

  for (const format of SOCKETS)
    it(`a client viewing a conversation sees who is typing, over ${format} (R052)`, async () => {
      const { url } = server();
      const [anna, ben] = await two();
      const [a, b] = [await goOnline(url, anna, format), await goOnline(url, ben, format)];
      const { conversationId } = await a.sendText(`direct:${ben.userId}`, 'hi');
      await b.socket.request({ focus: { conversations: [conversationId] } });
      await a.socket.request({ typing: { conversationId, state: 'typing' } });
      const { typing } = await b.socket.waitFor((frame) => frame.typing !== undefined);
      const sent = getCodec(TypingSchema).toJson(typing ?? {});
      assert.deepEqual(sent, { conversationId, userId: anna.userId, state: 'typing' });
      await a.socket.request({ typing: { conversationId, state: 'stopped' } });
      await b.socket.waitFor((frame) => frame.typing?.state === 'stopped');
      assert.equal((await b.callOk('Conversations.Get', { conversationId })).head, 1, 'in no log');
    });

  it("last seen is shared according to the user's settings, including in the plain API (R051)", async () => {
    const { url } = server();
    const [anna, ben] = await two();
    const watcher = await createApiClient(url, ben, 'rest');
    const beganMs = Date.now();
    const live = await goOnline(url, anna);
    live.socket.sendFrame({ bye: {} });
    await live.socket.ended;
    const seen = async (): Promise<number> =>
      (await watcher.callOk('Users.Get', { userId: anna.userId })).lastSeenTimeMs ?? 0;
    await waitFor(async () => (await seen()) >= beganMs);
    const lastMs = await seen();
    assert.ok(lastMs >= beganMs && lastMs <= Date.now());
    const target = new URL(`/get-status?user_id=${anna.userId}`, url);
    const headers = { authorization: `Bearer ${ben.accessToken}` };
    const { body } = await fetchRest(target, { method: 'GET', headers });
    assert.equal(Date.parse(String(body['last_seen'])), lastMs);
    const hers = await createApiClient(url, anna, 'rest');
    await hers.callOk('Users.UpdateMe', { user: { privacy: { lastSeen: 'none' } } });
    assert.equal(await seen(), 0, 'hidden from others');
    assert.ok(((await hers.callOk('Users.Get', { userId: 'me' })).lastSeenTimeMs ?? 0) >= lastMs);
  });

  it('a message carries its reply target and its forwarding source on every transport (R242)', async () => {
    const { url } = server();
    const [anna, ben] = await two();
    const writer = await goOnline(url, anna);
    const question = await writer.sendText(`direct:${ben.userId}`, 'shall we?');
    const { conversationId: to, sequence: replyTo, messageId: forwardOf } = question;
    for (const transport of TRANSPORTS) {
      const one = await createApiClient(url, ben, transport);
      const message = { text: { body: 'yes' }, replyTo, forwardOf };
      const request = { to, clientMessageId: randomUUID(), body: { message } };
      const { sequence } = await one.callOk('Messages.Send', request);
      const [found] = (await one.callOk('Messages.List', { conversationId: to, sequence }))
        .messages;
      const { replyTo: reply, forwardOf: origin } = found?.content?.message ?? {};
      assert.deepEqual([reply, origin], [replyTo, forwardOf], getTransportName(transport));
    }
  });

  it('users cannot forward unreadable or deleted messages on any transport', async () => {
    const { url } = server();
    const [anna, ben, cleo] = await createUsers(url, 3);
    assert.ok(anna !== undefined && ben !== undefined && cleo !== undefined);
    const writer = await goOnline(url, anna);
    const { messageId } = await writer.sendText(`direct:${ben.userId}`, 'between us');
    const gone = await writer.sendText(`direct:${ben.userId}`, 'forget it');
    const target = { sequence: gone.sequence };
    await writer.callOk('Messages.Send', {
      to: gone.conversationId,
      clientMessageId: randomUUID(),
      body: { delete: { target } },
    });
    for (const transport of TRANSPORTS) {
      const forward = async (who: Account, forwardOf: string): Promise<string> =>
        (await createApiClient(url, who, transport)).expectRejection('Messages.Send', {
          to: `direct:${who.userId}`,
          clientMessageId: randomUUID(),
          body: { message: { text: { body: 'she said' }, forwardOf } },
        });
      assert.equal(await forward(cleo, messageId), 'MESSAGE_UNKNOWN', getTransportName(transport));
      assert.equal(
        await forward(ben, gone.messageId),
        'TARGET_DELETED',
        getTransportName(transport),
      );
    }
  });

  it('a forward names its author only if it is a faithful copy', async () => {
    const [anna, ben] = await two();
    for (const transport of TRANSPORTS) {
      const writer = await createApiClient(server().url, anna, transport);
      const reader = await createApiClient(server().url, ben, transport);
      const to = `direct:${ben.userId}`;
      const text = { body: 'yes', entities: [{ type: 'pre', length: 3, language: 'sh' }] };
      const send = (client: typeof writer, message: object) =>
        client.callOk('Messages.Send', { to, clientMessageId: randomUUID(), body: { message } });
      const { messageId: forwardOf } = await send(writer, { text });
      const forward = async (message: object): Promise<string> => {
        const { sequence } = await send(reader, message);
        const { messages } = await reader.callOk('Messages.List', { conversationId: to, sequence });
        return messages[0]?.content?.message?.forwardUserId ?? '';
      };
      const forwardUserId = anna.userId;
      assert.equal(await forward({ text, forwardOf }), anna.userId);
      assert.equal(await forward({ text, forwardOf, forwardUserId: ben.userId }), anna.userId);
      assert.equal(await forward({ text: { body: 'no' }, forwardOf, forwardUserId }), '');
      assert.equal(await forward({ text, forwardUserId }), '');
    }
  });

  it('one address serves the API over HTTP and the live protocol over WebSocket, and advertises the faster port (R134)', async () => {
    const { url } = server();
    const [anna, ben] = await two();
    const { status, body } = await call(url, 'GET', '/v1/meta');
    assert.equal(status, 200);
    assert.match(String(body['webSocketUrl']), /^ws:\/\/127\.0\.0\.1:\d+\/v1\/ws$/);
    const live = await goOnline(url, anna, 'proto');
    const { commit } = await live.socket.sendText(`direct:${ben.userId}`, 'over the HTTP port');
    const rest = await createApiClient(url, ben, 'rest');
    const { rows } = await rest.callOk('Messages.ListRows', {
      conversationId: commit?.conversationId ?? '',
    });
    assert.equal(rows.length, 1);
    const file = await fetch(new URL('/v1/ws', url));
    assert.notEqual(file.status, 200, 'a socket is asked for by an upgrade');
  });

  it('uptime, connections and rejections are exported (R225)', async () => {
    const { url } = server();
    const [anna, ben] = await two();
    const started = await metric('parley_process_process_start_time_seconds');
    assert.ok(started > 1e9 && started * 1000 <= Date.now());
    const before = await metric('parley_gateway_connections');
    const [a, b] = [await goOnline(url, anna), await goOnline(url, ben)];
    assert.equal(await metric('parley_gateway_connections'), before + 2);
    const rejections = 'parley_gateway_http_requests_total{status="404"}';
    const refused = await metric(rejections);
    const rest = await createApiClient(url, anna, 'rest');
    const one = { conversationId: `direct:${ben.userId}`, sequence: 9 };
    assert.equal(await rest.expectRejection('Messages.List', one), 'MESSAGE_UNKNOWN');
    assert.equal(await metric(rejections), refused + 1);
    for (const { socket } of [a, b]) socket.sendFrame({ bye: {} });
    await Promise.all([a.socket.ended, b.socket.ended]);
    assert.equal(await metric('parley_gateway_connections'), before);
  });
});
