/** Tests for creating conversations and for ordering, retrying and rejecting sends. */
import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { ConversationsService } from '../../proto/gen/parley/client/v1/conversations_pb.ts';
import { MessagesService } from '../../proto/gen/parley/client/v1/messages_pb.ts';
import { SyncService } from '../../proto/gen/parley/client/v1/sync_pb.ts';
import type { Json } from '../transports/transport.ts';
import type { Case } from '../case.ts';
import { textBody, type TestClient } from '../test-client.ts';
import { decodeId, deriveId } from './ids.ts';
import { readBodies, one, readRows, two } from './reading.ts';

const { send, list, listRows, listReceipts } = MessagesService.method;
const conversations = ConversationsService.method;
const { syncConversation } = SyncService.method;

interface OutboxSend extends Json {
  readonly to: string;
  readonly outboxId: string;
  readonly clientSeq: number;
  readonly after: number;
  readonly clientMessageId: string;
  readonly body: Json;
}

/** Builds the nth send from an outbox, chained to the previous send. */
function buildNthSend(to: string, outboxId: string, n: number, after: number = n - 1): OutboxSend {
  const clientMessageId = randomUUID();
  return { to, outboxId, clientSeq: n, after, clientMessageId, body: textBody(`text ${n}`) };
}

function computeDirectId(a: TestClient, b: TestClient): string {
  const users = [a, b].map(({ userId }) => decodeId(userId)).toSorted((x, y) => x.compare(y));
  return deriveId('cnv', 'parley.direct.v1\0', ...users);
}

export const SENDING: readonly Case[] = [
  {
    number: 1,
    title:
      'both users send the first message at once -> computed conversation ID, both rows, one order',
    async run(fixture) {
      const [ann, bob] = await two(fixture.createUsers(2));
      const [a, b] = await Promise.all([
        ann.sendText(`direct:${bob.userId}`, 'from ann'),
        bob.sendText(`direct:${ann.userId}`, 'from bob'),
      ]);
      const id = computeDirectId(ann, bob);
      assert.deepEqual([a.conversationId, b.conversationId], [id, id]);
      assert.deepEqual(
        [a.sequence, b.sequence].toSorted((x, y) => x - y),
        [1, 2],
      );
      const order = a.sequence === 1 ? ['from ann', 'from bob'] : ['from bob', 'from ann'];
      for (const one of [ann, bob]) assert.deepEqual(await readBodies(one, id), order);
    },
  },
  {
    number: 2,
    title: 'group created twice with one requestId -> one conversation',
    async run(fixture) {
      const [ann, bob] = await two(fixture.getUsers(2));
      const requestId = randomUUID();
      const groups = await Promise.all([0, 1].map(() => ann.createGroup([bob], { requestId })));
      const id = computeGroupId(ann, requestId);
      assert.deepEqual(
        groups.map(({ conversationId }) => conversationId),
        [id, id],
      );
      assert.equal((await readRows(ann, id)).length, 1);
    },
  },
  {
    number: 3,
    title: 'messages queued for a group created offline -> sent in order after creation',
    async run(fixture) {
      const [ann, bob] = await two(fixture.getUsers(2));
      const [requestId, outboxId] = [randomUUID(), randomUUID()];
      const id = computeGroupId(ann, requestId);
      assert.equal(
        await ann.expectRejection(send, buildNthSend(id, outboxId, 1)),
        'CONVERSATION_UNKNOWN',
      );
      await ann.createGroup([bob], { requestId });
      for (const n of [1, 2, 3]) await ann.call(send, buildNthSend(id, outboxId, n));
      assert.deepEqual(await readBodies(bob, id), ['text 1', 'text 2', 'text 3']);
    },
  },
  {
    number: 4,
    title: 'non-member requests a real and a random conversation -> same response',
    async run(fixture) {
      const [ann, eve] = await two(fixture.getUsers(2));
      const { conversationId } = await ann.createGroup([]);
      const random = computeGroupId(ann, randomUUID());
      const probe = async (id: string): Promise<unknown[]> => {
        const calls = [
          eve.refusal(conversations.get, { conversationId: id }),
          eve.refusal(conversations.listMembers, { conversationId: id }),
          eve.refusal(conversations.addMembers, { conversationId: id, userIds: [eve.userId] }),
          eve.refusal(conversations.close, { conversationId: id }),
          eve.refusal(list, { conversationId: id }),
          eve.refusal(listRows, { conversationId: id }),
          eve.refusal(listReceipts, { conversationId: id, sequence: 1 }),
          eve.refusal(syncConversation, { conversationId: id }),
          eve.refusal(send, { to: id, clientMessageId: randomUUID(), body: textBody('x') }),
        ];
        return (await Promise.all(calls)).map(({ reason, code, message, metadata }) => [
          reason,
          code,
          message.replaceAll(id, ''),
          JSON.stringify(metadata).replaceAll(id, ''),
        ]);
      };
      const real = await probe(conversationId);
      assert.deepEqual(real, await probe(random));
      for (const [reason] of real as string[][]) assert.equal(reason, 'CONVERSATION_UNKNOWN');
    },
  },
  {
    number: 6,
    title: 'clientSeq repeated on another connection -> same sequence, replayed',
    async run(fixture) {
      const [ann, bob] = await two(fixture.getUsers(2));
      const { conversationId } = await ann.createGroup([bob]);
      const sent = buildNthSend(conversationId, randomUUID(), 1);
      const first = await ann.call(send, sent);
      if (fixture.transport.open !== undefined) await ann.online();
      const again = await ann.call(send, sent);
      assert.deepEqual({ ...again, queued: 0 }, { ...first, queued: 0, replayed: true });
      assert.deepEqual(await readBodies(bob, conversationId), ['text 1']);
    },
  },
  {
    number: 7,
    title: 'Idempotency-Key repeated -> one row, Idempotent-Replayed',
    async run(fixture) {
      fixture.requireHttp('Idempotency-Key is an HTTP header');
      const ann = await one(fixture.getUsers(1));
      const { conversationId } = await ann.createGroup([]);
      const request = {
        line: `POST /v1/conversations/${conversationId}/messages`,
        token: ann.token,
        body: { body: textBody('once') },
        headers: { 'idempotency-key': randomUUID() },
      };
      const [first, again] = [await fixture.http(request), await fixture.http(request)];
      assert.deepEqual([first.status, first.headers.get('idempotent-replayed')], [201, null]);
      assert.equal(again.headers.get('idempotent-replayed'), 'true');
      assert.equal(again.body['sequence'], first.body['sequence']);
      assert.deepEqual(await readBodies(ann, conversationId), ['once']);
    },
  },
  {
    number: 8,
    title: 'same clientSeq with different content -> IDEMPOTENCY_CONFLICT',
    async run(fixture) {
      const ann = await one(fixture.getUsers(1));
      const { conversationId } = await ann.createGroup([]);
      const sent = buildNthSend(conversationId, randomUUID(), 1);
      await ann.call(send, sent);
      const other = { ...sent, body: textBody('other') };
      assert.equal(await ann.expectRejection(send, other), 'IDEMPOTENCY_CONFLICT');
      assert.deepEqual(await readBodies(ann, conversationId), ['text 1']);
    },
  },
  {
    number: 9,
    title: '`after` 2 while 2 is missing -> OUT_OF_ORDER; 2 then 3 -> accepted in order',
    async run(fixture) {
      const ann = await one(fixture.getUsers(1));
      const { conversationId } = await ann.createGroup([]);
      const outboxId = randomUUID();
      await ann.call(send, buildNthSend(conversationId, outboxId, 1));
      const { reason, metadata } = await ann.refusal(
        send,
        buildNthSend(conversationId, outboxId, 3),
      );
      assert.deepEqual([reason, metadata['lastAccepted']], ['OUT_OF_ORDER', '1']);
      for (const n of [2, 3]) await ann.call(send, buildNthSend(conversationId, outboxId, n));
      assert.deepEqual(await readBodies(ann, conversationId), ['text 1', 'text 2', 'text 3']);
    },
  },
  {
    number: 10,
    title: 'first send of a pipeline rejected -> the rest OUT_OF_ORDER, accepted when resent',
    async run(fixture) {
      fixture.requireLive();
      const ann = await one(fixture.getUsers(1));
      const { conversationId } = await ann.createGroup([]);
      const outboxId = randomUUID();
      const live = await ann.online();
      const bad = { ...buildNthSend(conversationId, outboxId, 1), body: textBody('') };
      const rest = [2, 3].map((n) => buildNthSend(conversationId, outboxId, n));
      const replies = await Promise.all([bad, ...rest].map((sent) => live.request({ send: sent })));
      assert.deepEqual(
        replies.map(({ error }) => error?.reason),
        ['BAD_TEXT', 'OUT_OF_ORDER', 'OUT_OF_ORDER'],
      );
      await ann.call(send, { ...rest[0], after: 0 });
      await ann.call(send, rest[1]);
      assert.deepEqual(await readBodies(ann, conversationId), ['text 2', 'text 3']);
    },
  },
  {
    number: 11,
    title: 'restored phone reuses a clientSeq -> IDEMPOTENCY_CONFLICT or TOO_OLD',
    async run(fixture) {
      const ann = await one(fixture.getUsers(1));
      const { conversationId } = await ann.createGroup([]);
      const outboxId = randomUUID();
      for (let n = 1; n <= 40; n++) await ann.call(send, buildNthSend(conversationId, outboxId, n));
      const remembered = await ann.expectRejection(
        send,
        buildNthSend(conversationId, outboxId, 39),
      );
      const forgotten = await ann.expectRejection(send, buildNthSend(conversationId, outboxId, 2));
      assert.deepEqual([remembered, forgotten], ['IDEMPOTENCY_CONFLICT', 'TOO_OLD']);
    },
  },
  {
    number: 12,
    title:
      'disconnect before the commit arrives, then retry (even after removal) -> original commit',
    async run(fixture) {
      const [ann, bob] = await two(fixture.getUsers(2));
      const { conversationId } = await ann.createGroup([bob]);
      const sent = buildNthSend(conversationId, randomUUID(), 1);
      if (fixture.transport.open === undefined) await bob.call(send, sent);
      else {
        // Do not wait for the commit. Drop the connection as soon as the other members have received the row.
        const [live, reader] = [await bob.online(), await ann.online()];
        live.send({ id: 99, send: sent });
        await reader.waitForRow(conversationId, 2);
        live.abort();
        await bob.online();
      }
      await ann.call(conversations.removeMember, { conversationId, userId: bob.userId });
      const { sequence, replayed } = await bob.call(send, sent);
      assert.deepEqual([sequence, replayed], [2, true]);
      const next = buildNthSend(conversationId, sent.outboxId, 2);
      assert.equal(await bob.expectRejection(send, next), 'NOT_A_MEMBER');
    },
  },
  {
    number: 13,
    title: "another user's sender_id -> SENDER_MISMATCH",
    async run(fixture) {
      fixture.requireHttp('sender_id is a field of the plain API');
      const [ann, bob] = await two(fixture.getUsers(2));
      const { conversationId } = await ann.createGroup([bob]);
      const post = async (sender_id: string): Promise<unknown> => {
        const body = { sender_id, group_id: conversationId, content: 'x' };
        const { status, body: response } = await fixture.http({
          line: 'POST /messages',
          token: ann.token,
          body,
        });
        return status === 201 ? 'sent' : response['reason'];
      };
      assert.equal(await post(bob.userId), 'SENDER_MISMATCH');
      assert.equal(await post(ann.userId), 'sent');
    },
  },
];

function computeGroupId(creator: TestClient, requestId: string): string {
  const request = Buffer.from(requestId.replaceAll('-', ''), 'hex');
  return deriveId('cnv', 'parley.group.v1\0', decodeId(creator.userId), request);
}
