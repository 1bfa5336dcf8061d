// @group conformance
// @no-rerun
// @gate
/** Checks that pipelined sends, and sends whose response was lost, are stored exactly once and in order. */
import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { describe, it } from 'mocha';
import { createUsers, createUser } from './accounts.ts';
import {
  closeAfterEach,
  connect,
  callRest,
  SOCKETS,
  createApiClient,
  textContent,
} from './transports.ts';
import { useSharedServer } from './shared-server.ts';
import { getDirectId, buildOutboxSend, listRows, listBodies } from './message-content.ts';

describe('conformance of pipelines', () => {
  const server = useSharedServer();
  closeAfterEach();

  it('returns OUT_OF_ORDER for sends after a rejected one and accepts them when resent, over REST (case 10)', async () => {
    const { url } = server();
    const [anna, ben] = await Promise.all(
      (await createUsers(url, 2)).map((one) => createApiClient(url, one, 'rest')),
    );
    assert.ok(anna !== undefined && ben !== undefined);
    const { conversationId: to, sequence } = await ben.sendText(
      `direct:${anna.userId}`,
      'hands off',
    );
    const outbox = randomUUID();
    const message = { text: { body: 'mine now' } };
    const edit = {
      ...buildOutboxSend(to, outbox, 1),
      body: { edit: { target: { sequence }, message } },
    };
    const [second, third] = [buildOutboxSend(to, outbox, 2), buildOutboxSend(to, outbox, 3)];
    assert.equal(await anna.expectRejection('Messages.Send', edit), 'ROLE_REQUIRED');
    assert.equal(await anna.expectRejection('Messages.Send', second), 'OUT_OF_ORDER');
    assert.equal(await anna.expectRejection('Messages.Send', third), 'OUT_OF_ORDER');
    await anna.send({ ...second, after: 0 });
    await anna.send(third);
    assert.deepEqual(await listBodies(ben, to), ['hands off', '2', '3']);
  });

  it('commits each message once when a REST request is retried after a lost response (case 12, R022)', async () => {
    const { url } = server();
    const [anna, ben] = await createUsers(url, 2);
    assert.ok(anna !== undefined && ben !== undefined);
    const request = (n: number): Parameters<typeof callRest>[1] => ({
      method: 'Messages.Send',
      fields: { to: `direct:${ben.userId}`, body: textContent(`${n}`) },
      token: anna.accessToken,
      headers: { 'idempotency-key': `retried ${n}` },
    });
    // Abort at different points: before the request is read, while it is being processed, and after its commit.
    for (let n = 0; n < 10; n++) {
      const cut = new AbortController();
      const lost = fetch(new URL(`/v1/conversations/direct:${ben.userId}/messages`, url), {
        method: 'POST',
        headers: { authorization: `Bearer ${anna.accessToken}`, ...request(n).headers },
        body: JSON.stringify({ body: textContent(`${n}`) }),
        signal: cut.signal,
      }).catch(() => undefined);
      setTimeout(() => cut.abort(), n);
      await lost;
      const { status, body } = await callRest(url, request(n));
      assert.deepEqual([status, body['sequence']], [201, n + 1]);
    }
    const reader = await createApiClient(url, ben, 'rest');
    assert.equal((await listRows(reader, `direct:${anna.userId}`)).length, 10);
  });

  for (const format of SOCKETS) {
    it(`returns OUT_OF_ORDER for sends after a rejected one and accepts them when resent, over ${format} (case 10)`, async () => {
      const { url } = server();
      const [anna, ben] = await Promise.all(
        (await createUsers(url, 2)).map((one) => createApiClient(url, one, format)),
      );
      assert.ok(anna !== undefined && ben !== undefined);
      const theirs = await ben.sendText(`direct:${anna.userId}`, 'hands off');
      const to = theirs.conversationId;
      const outbox = randomUUID();
      const target = { sequence: theirs.sequence };
      const edit = {
        ...buildOutboxSend(to, outbox, 1),
        body: { edit: { target, message: { text: { body: 'mine now' } } } },
      };
      const second = buildOutboxSend(to, outbox, 2);
      const third = buildOutboxSend(to, outbox, 3);
      const reasons = await Promise.all(
        [edit, second, third].map((one) => anna.expectRejection('Messages.Send', one)),
      );
      assert.deepEqual(reasons, ['ROLE_REQUIRED', 'OUT_OF_ORDER', 'OUT_OF_ORDER']);
      await Promise.all([anna.send({ ...second, after: 0 }), anna.send(third)]);
      assert.deepEqual(await listBodies(ben, to), ['hands off', '2', '3']);
    });

    it(`commits each message once and in order when retried after a disconnect, over ${format} (case 12, R022)`, async () => {
      const { url } = server();
      const [anna, ben] = await createUsers(url, 2);
      assert.ok(anna !== undefined && ben !== undefined);
      const outbox = randomUUID();
      const sends = Array.from({ length: 20 }, (_, i) =>
        buildOutboxSend(`direct:${ben.userId}`, outbox, i + 1),
      );
      const cut = await connect(url, format);
      await cut.hello(anna.accessToken);
      for (const [i, send] of sends.entries()) cut.sendFrame({ id: 100 + i, send });
      await cut.waitFor((frame) => frame.commit !== undefined);
      cut.close();
      const next = await createApiClient(url, anna, format);
      const commits = await Promise.all(sends.map((send) => next.send(send)));
      assert.deepEqual(
        commits.map(({ sequence }) => sequence),
        sends.map((_, i) => i + 1),
      );
      assert.ok(commits[0]?.replayed);
      const reader = await createApiClient(url, ben, 'rest');
      assert.equal((await listRows(reader, commits[0].conversationId)).length, 20);
    });
  }

  it('stores one row for a repeated Idempotency-Key and flags the second response as a replay (case 7)', async () => {
    const { url } = server();
    const [anna, ben] = await createUsers(url, 2);
    assert.ok(anna !== undefined && ben !== undefined);
    for (const key of [randomUUID(), 'order 4711/confirmation']) {
      const request = {
        method: 'Messages.Send' as const,
        fields: { to: `direct:${ben.userId}`, body: textContent('once') },
        token: anna.accessToken,
        headers: { 'idempotency-key': key },
      };
      const first = await callRest(url, request);
      const again = await callRest(url, request);
      assert.equal(first.status, 201);
      assert.equal(first.headers.get('idempotent-replayed'), null);
      assert.equal(again.status, 201);
      assert.equal(again.headers.get('idempotent-replayed'), 'true');
      assert.equal(again.body['sequence'], first.body['sequence']);
    }
    const reader = await createApiClient(url, ben, 'rest');
    assert.equal((await listRows(reader, `direct:${anna.userId}`)).length, 2);
  });

  it("rejects another user's sender_id with SENDER_MISMATCH and appends nothing (case 13)", async () => {
    const { url } = server();
    const [anna, ben] = await createUsers(url, 2);
    assert.ok(anna !== undefined && ben !== undefined);
    const response = await fetch(new URL('/send-message', url), {
      method: 'POST',
      headers: { authorization: `Bearer ${anna.accessToken}` },
      body: JSON.stringify({ sender_id: ben.userId, receiver_id: ben.userId, content: 'x' }),
    });
    assert.equal(response.status, 403);
    assert.match(await response.text(), /"reason":"SENDER_MISMATCH"/);
    const reader = await createApiClient(url, ben, 'rest');
    assert.deepEqual(await listRows(reader, `direct:${anna.userId}`), []);
  });

  it('treats a note to self as a direct conversation with one member', async () => {
    const { url } = server();
    const anna = await createApiClient(url, await createUser(url), 'json');
    const { conversationId } = await anna.sendText(`direct:${anna.userId}`, 'milk');
    assert.equal(conversationId, getDirectId(anna, anna));
    assert.deepEqual(await listBodies(anna, conversationId), ['milk']);
    const conversation = await anna.callOk('Conversations.Get', { conversationId });
    assert.equal(conversation.memberCount, 1);
    assert.equal(conversation.me?.unreadCount, 0);
  });
});
