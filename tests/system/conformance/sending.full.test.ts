// @group conformance
// @no-rerun
// @gate
/** Tests that creating conversations, and ordering, retrying and rejecting sends, all work the same way on every transport. */
import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { describe, it } from 'mocha';
import {
  encodeId,
  groupConversationRaw,
  newRawId,
  parseId,
  decodeUuid,
} from '../../../core/ids.ts';
import { createUsers } from './accounts.ts';
import {
  TRANSPORTS,
  closeAfterEach,
  getTransportName,
  createApiClient,
  textContent,
  type Transport,
  type Rejection,
  type ApiClient,
} from './transports.ts';
import { useSharedServer } from './shared-server.ts';
import { getDirectId, buildOutboxSend, listRows, listBodies } from './message-content.ts';

type SendResult = Awaited<ReturnType<ApiClient['sendText']>>;

for (const transport of TRANSPORTS) {
  describe(`conformance of sending on ${getTransportName(transport)}`, () => {
    const server = useSharedServer();
    closeAfterEach();
    const speakers = async (count: number): Promise<ApiClient[]> => {
      const { url } = server();
      return Promise.all(
        (await createUsers(url, count)).map((one) => createApiClient(url, one, transport)),
      );
    };

    it('creates one conversation with the computed id and both rows in one order when both users send first concurrently (case 1)', async () => {
      const [anna, ben] = await createPair(speakers);
      const [a, b] = await Promise.all([
        anna.sendText(`direct:${ben.userId}`, 'from anna'),
        ben.sendText(`direct:${anna.userId}`, 'from ben'),
      ]);
      assert.equal(a.conversationId, getDirectId(anna, ben));
      assert.equal(b.conversationId, a.conversationId);
      assert.deepEqual(
        [a.sequence, b.sequence].toSorted((x, y) => x - y),
        [1, 2],
      );
      const seen = await Promise.all([anna, ben].map((one) => listBodies(one, a.conversationId)));
      assert.deepEqual(seen[0], seen[1]);
      assert.equal(seen[0]?.[a.sequence - 1], 'from anna');
    });

    it('creates one group for a repeated requestId, even concurrently (case 2, R005)', async () => {
      const [anna, ben] = await createPair(speakers);
      const requestId = randomUUID();
      const request = { requestId, name: 'walkers', members: [ben.userId] };
      const [first, second] = await Promise.all([
        anna.callOk('Conversations.Create', request),
        anna.callOk('Conversations.Create', request),
      ]);
      const id = groupConversationRaw(
        parseId('usr', anna.userId, 'user'),
        decodeUuid(requestId) ?? new Uint8Array(16),
      );
      assert.equal(first.conversationId, encodeId('cnv', id));
      assert.equal(second.conversationId, first.conversationId);
      assert.equal(first.creatorUserId, anna.userId);
      await anna.callOk('Conversations.Update', {
        conversationId: first.conversationId,
        conversation: { name: 'runners' },
      });
      const third = await anna.callOk('Conversations.Create', request);
      assert.equal(third.name, 'runners', 'again = as it stands');
      assert.equal((await listRows(anna, first.conversationId)).length, 2);
    });

    it('delivers sends queued for a group created offline in order once the group exists (case 3)', async () => {
      const [anna, ben] = await createPair(speakers);
      const requestId = randomUUID();
      const id = encodeId(
        'cnv',
        groupConversationRaw(
          parseId('usr', anna.userId, 'user'),
          decodeUuid(requestId) ?? new Uint8Array(16),
        ),
      );
      const outboxId = randomUUID();
      const send = (n: number): object => ({
        to: id,
        outboxId,
        clientSeq: n,
        after: n - 1,
        clientMessageId: randomUUID(),
        body: textContent(`queued ${n}`),
      });
      assert.equal(await anna.expectRejection('Messages.Send', send(1)), 'CONVERSATION_UNKNOWN');
      await anna.callOk('Conversations.Create', { requestId, name: 'g', members: [ben.userId] });
      for (const n of [1, 2, 3]) await anna.callOk('Messages.Send', send(n));
      assert.deepEqual(await listBodies(ben, id), ['queued 1', 'queued 2', 'queued 3']);
    });

    it('gives a non-member the same response for a real and a random conversation (case 4, R004)', async () => {
      const [anna, ben, eve] = await speakers(3);
      assert.ok(anna !== undefined && ben !== undefined && eve !== undefined);
      const { conversationId } = await anna.sendText(`direct:${ben.userId}`, 'private');
      const group = await anna.createGroup([ben]);
      const nobodys = groupConversationRaw(newRawId(Date.now()), newRawId(Date.now()));
      const random = encodeId('cnv', nobodys);
      const collectRejections = async (id: string): Promise<Rejection[]> => [
        await eve.refusal('Conversations.Get', { conversationId: id }),
        await eve.refusal('Conversations.ListMembers', { conversationId: id }),
        await eve.refusal('Messages.List', { conversationId: id }),
        await eve.refusal('Messages.ListRows', { conversationId: id }),
        await eve.refusal('Messages.ListReceipts', { conversationId: id, sequence: 1 }),
        await eve.refusal('Sync.SyncConversation', { conversationId: id }),
        await eve.refusal('Messages.Send', {
          to: id,
          clientMessageId: randomUUID(),
          body: textContent('x'),
        }),
        await eve.refusal('Conversations.AddMembers', {
          conversationId: id,
          userIds: [eve.userId],
        }),
        await eve.refusal('Conversations.SetMyState', { conversationId: id, me: { pinned: true } }),
        await eve.refusal('Conversations.Close', { conversationId: id }),
        await eve.refusal('Conversations.Update', {
          conversationId: id,
          conversation: { name: 'mine' },
        }),
        await eve.refusal('Conversations.UpdateMember', {
          conversationId: id,
          userId: ben.userId,
          role: 'admin',
        }),
        await eve.refusal('Conversations.RemoveMember', {
          conversationId: id,
          userId: ben.userId,
        }),
        await eve.refusal('Messages.Send', {
          to: id,
          clientMessageId: randomUUID(),
          body: { delete: { target: { sequence: 1 } } },
        }),
      ];
      const unknown = await collectRejections(random);
      for (const { reason } of unknown) assert.equal(reason, 'CONVERSATION_UNKNOWN');
      assert.deepEqual(
        await collectRejections(group.conversationId),
        unknown,
        'reason, code, text and details',
      );
      assert.deepEqual(await collectRejections(conversationId), unknown);
      const { sequence } = await anna.sendText(group.conversationId, 'for members');
      const mark = { epoch: group.epoch, sequence };
      for (const id of [random, group.conversationId])
        await eve.callOk('Messages.Report', { read: [{ conversationId: id, ...mark }] });
      const receipts = { conversationId: group.conversationId, sequence };
      const { counts } = await anna.callOk('Messages.ListReceipts', receipts);
      assert.deepEqual([counts?.of, counts?.read], [1, 0], 'a stranger’s mark counts for nothing');
    });

    it('returns the original commit for a repeated number, even over another connection (case 6, R138)', async () => {
      const { url } = server();
      const [anna, ben] = await createPair(speakers);
      const sent = buildOutboxSend(`direct:${ben.userId}`, randomUUID(), 1);
      const first = await anna.send(sent);
      const again = await anna.send(sent);
      assert.equal(first.replayed, false);
      assertReplay(again, first);
      const other: Transport = transport === 'rest' ? 'json' : 'rest';
      const elsewhere = await createApiClient(url, anna.account, other);
      assertReplay(await elsewhere.send(sent), first);
      assert.deepEqual(await listBodies(ben, first.conversationId), ['1']);
    });

    it('stores one row for an id reused without an outbox, and reports a conflict if the content differs (cases 7, 8)', async () => {
      const [anna, ben] = await createPair(speakers);
      const to = `direct:${ben.userId}`;
      const clientMessageId = randomUUID();
      const first = await anna.send({ to, clientMessageId, body: textContent('once') });
      const again = await anna.send({ to, clientMessageId, body: textContent('once') });
      assertReplay(again, first);
      const changed = { to, clientMessageId, body: textContent('twice') };
      assert.equal(await anna.expectRejection('Messages.Send', changed), 'IDEMPOTENCY_CONFLICT');
      assert.deepEqual(await listBodies(ben, first.conversationId), ['once']);
    });

    it('rejects a repeated number with different content with IDEMPOTENCY_CONFLICT and appends nothing (case 8)', async () => {
      const [anna, ben] = await createPair(speakers);
      const sent = buildOutboxSend(`direct:${ben.userId}`, randomUUID(), 1);
      const { conversationId } = await anna.send(sent);
      const otherText = { ...sent, body: textContent('other') };
      const otherName = { ...sent, clientMessageId: randomUUID() };
      assert.equal(await anna.expectRejection('Messages.Send', otherText), 'IDEMPOTENCY_CONFLICT');
      assert.equal(await anna.expectRejection('Messages.Send', otherName), 'IDEMPOTENCY_CONFLICT');
      assert.deepEqual(await listBodies(ben, conversationId), ['1']);
    });

    it('rejects a send whose predecessor is missing with OUT_OF_ORDER, and accepts both in order (case 9)', async () => {
      const [anna, ben] = await createPair(speakers);
      const to = `direct:${ben.userId}`;
      const outbox = randomUUID();
      const second = buildOutboxSend(to, outbox, 2);
      const third = buildOutboxSend(to, outbox, 3);
      const { conversationId } = await anna.send(buildOutboxSend(to, outbox, 1));
      const rejection = await anna.refusal('Messages.Send', third);
      assert.equal(rejection.reason, 'OUT_OF_ORDER');
      assert.equal(rejection.details['lastAccepted'], '1');
      await anna.send(second);
      await anna.send(third);
      assert.equal(
        await anna.expectRejection('Messages.Send', buildOutboxSend(to, randomUUID(), 5)),
        'OUT_OF_ORDER',
        'a new outbox begins with after 0',
      );
      assert.deepEqual(await listBodies(ben, conversationId), ['1', '2', '3']);
    });

    it('allows skipping numbers, but not using a skipped number later (case 9)', async () => {
      const [anna, ben] = await createPair(speakers);
      const to = `direct:${ben.userId}`;
      const outbox = randomUUID();
      await anna.send({ ...buildOutboxSend(to, outbox, 4), after: 0 });
      await anna.send({ ...buildOutboxSend(to, outbox, 9), after: 4 });
      const skipped = { ...buildOutboxSend(to, outbox, 6), after: 4 };
      assert.equal(await anna.expectRejection('Messages.Send', skipped), 'OUT_OF_ORDER');
    });

    it('gives a restored phone IDEMPOTENCY_CONFLICT within the window and TOO_OLD below it (case 11)', async () => {
      const [anna, ben] = await createPair(speakers);
      const to = `direct:${ben.userId}`;
      const outbox = randomUUID();
      let conversationId = '';
      for (let n = 1; n <= 40; n++)
        ({ conversationId } = await anna.send(buildOutboxSend(to, outbox, n)));
      const restored = (n: number): object => ({
        ...buildOutboxSend(to, outbox, n),
        body: textContent('after the backup'),
      });
      assert.equal(
        await anna.expectRejection('Messages.Send', restored(40)),
        'IDEMPOTENCY_CONFLICT',
      );
      assert.equal(
        await anna.expectRejection('Messages.Send', restored(9)),
        'IDEMPOTENCY_CONFLICT',
      );
      assert.equal(await anna.expectRejection('Messages.Send', restored(8)), 'TOO_OLD');
      await anna.send(buildOutboxSend(to, randomUUID(), 1));
      assert.equal((await listRows(ben, conversationId)).length, 41);
    });

    it('returns the original commit for a send retried after a removal, but rejects a new send (case 12)', async () => {
      const [anna, ben] = await createPair(speakers);
      const { conversationId } = await anna.createGroup([ben]);
      const sent = buildOutboxSend(conversationId, randomUUID(), 1);
      const named = {
        to: conversationId,
        clientMessageId: randomUUID(),
        body: textContent('by name'),
      };
      const first = await ben.send(sent);
      const second = await ben.send(named);
      await anna.callOk('Conversations.RemoveMember', { conversationId, userId: ben.userId });
      assertReplay(await ben.send(sent), first);
      assertReplay(await ben.send(named), second);
      const next = buildOutboxSend(conversationId, sent.outboxId, 2);
      assert.equal(await ben.expectRejection('Messages.Send', next), 'NOT_A_MEMBER');
      assert.deepEqual(await listBodies(anna, conversationId), ['1', 'by name']);
    });

    it('accepts 8,000 code points, rejects 8,001 with BAD_TEXT and rejects 65 KiB with PAYLOAD_TOO_LARGE (case 14)', async () => {
      const [anna, ben] = await createPair(speakers);
      const to = `direct:${ben.userId}`;
      const full = '👋'.repeat(8000);
      const { conversationId } = await anna.sendText(to, full);
      const send = (body: string): object => ({
        to,
        clientMessageId: randomUUID(),
        body: textContent(body),
      });
      assert.equal(await anna.expectRejection('Messages.Send', send('x'.repeat(8001))), 'BAD_TEXT');
      assert.equal(await anna.expectRejection('Messages.Send', send(`${full}!`)), 'BAD_TEXT');
      assert.equal(
        await anna.expectRejection('Messages.Send', send('x'.repeat(65 * 1024))),
        'PAYLOAD_TOO_LARGE',
      );
      assert.deepEqual(await listBodies(ben, conversationId), [full]);
    });

    it('preserves joiners, right-to-left marks and decomposed letters byte for byte (case 15)', async () => {
      const [anna, ben] = await createPair(speakers);
      const odd = ['👩‍👩‍👧', '\u202eabc\u202c', 'e\u0301', '\u00e9', 'a\tb\nc', '\ufeffx', ' x '];
      const commits = [];
      for (const one of odd) commits.push(await anna.sendText(`direct:${ben.userId}`, one));
      assert.deepEqual(await listBodies(ben, commits[0]?.conversationId ?? ''), odd);
    });

    it('lists a conversation for both users immediately after its first commit', async () => {
      for (let n = 0; n < 15; n++) {
        const [anna, ben] = await createPair(speakers);
        const { conversationId } = await anna.sendText(`direct:${ben.userId}`, 'first');
        for (const one of [ben, anna]) {
          const { conversations } = await one.callOk('Sync.ListConversations', {});
          assert.deepEqual(
            conversations.map((conversation) => conversation.conversationId),
            [conversationId],
          );
        }
      }
    });

    it('gives a message sent after another user’s commit a higher sequence and no earlier time (case 18)', async () => {
      const [anna, ben] = await createPair(speakers);
      const { conversationId } = await anna.createGroup([ben]);
      let last = { sequence: 1, timeMs: 0 };
      for (let i = 0; i < 20; i++) {
        const commit = await (i % 2 === 0 ? anna : ben).sendText(conversationId, `${i}`);
        assert.equal(commit.sequence, last.sequence + 1);
        assert.ok(commit.timeMs >= last.timeMs);
        last = commit;
      }
    });
  });
}

async function createPair(
  speakers: (count: number) => Promise<ApiClient[]>,
): Promise<[ApiClient, ApiClient]> {
  const [anna, ben] = await speakers(2);
  assert.ok(anna !== undefined && ben !== undefined);
  return [anna, ben];
}

/** The offline count (`queued`) is a current value, so it may differ. Everything else must match the original commit. */
function assertReplay(again: SendResult, first: SendResult): void {
  assert.deepEqual({ ...again, queued: 0 }, { ...first, queued: 0, replayed: true });
}
