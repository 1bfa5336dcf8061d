// @group conformance
// @gate
// @no-rerun
/** Tests the lifecycle of a message: receipts, edits, deletes, cursors and pagination. */
import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { describe, it } from 'mocha';
import { deliberatePause } from '../../../core/testing/deliberate-pause.ts';
import { addDevice, createUsers, type Account } from './accounts.ts';
import {
  TRANSPORTS,
  closeAfterEach,
  getTransportName,
  goOnline,
  fetchRest,
  createApiClient,
  type Transport,
  type ApiClient,
} from './transports.ts';
import { buildOutboxSend } from './message-content.ts';
import { useDedicatedServer, useSharedServer } from './shared-server.ts';

const EDIT_WINDOW_MS = 600;
const EDITS_MAX = 100;

for (const transport of TRANSPORTS) {
  describe(`conformance of receipts and changes on ${getTransportName(transport)}`, () => {
    const server = useSharedServer();
    closeAfterEach();
    const two = async (): Promise<[Account, Account]> => {
      const [anna, ben] = await createUsers(server().url, 2);
      assert.ok(anna !== undefined && ben !== undefined);
      return [anna, ben];
    };

    it('shows 0 unread on the laptop after a read on the phone, both live and after a restart (case 43, R019)', async () => {
      const { url } = server();
      const [anna, ben] = await two();
      const writer = await createApiClient(url, anna, 'rest');
      const laptop = await goOnline(url, await addDevice(url, ben, 'laptop'), transport);
      const phone = await createApiClient(url, ben, transport);
      let last = await writer.sendText(`direct:${ben.userId}`, 'one');
      last = await writer.sendText(`direct:${ben.userId}`, 'two');
      const { conversationId, sequence } = last;
      const before = await laptop.callOk('Conversations.Get', { conversationId });
      assert.equal(before.me?.unreadCount, 2);
      await phone.callOk('Messages.Report', {
        read: [{ conversationId, epoch: before.epoch, sequence }],
      });
      const frame = await laptop.socket.waitFor(
        ({ receipts }) => receipts?.conversationId === conversationId && receipts.me !== undefined,
      );
      assert.deepEqual(frame.receipts?.me, {
        readThrough: sequence,
        deliveredThrough: sequence,
        unreadCount: 0,
        mentionCount: 0,
        head: sequence,
      });
      laptop.socket.close();
      const restarted = await goOnline(url, laptop.account, transport);
      const { conversations } = await restarted.callOk('Sync.ListConversations', {});
      assert.equal(conversations[0]?.me?.unreadCount, 0);
    });

    it('reports stored, delivered and read live as an offline peer connects and opens the chat (case 44, R003, R014, R017, R018)', async () => {
      const { url } = server();
      const [anna, ben] = await two();
      const author = await goOnline(url, anna, transport);
      const sender = transport === 'rest' ? await createApiClient(url, anna, 'rest') : author;
      const sent = await sender.sendText(`direct:${ben.userId}`, 'are you there?');
      const { conversationId, sequence } = sent;
      assert.equal(sent.queued, 1, 'STORED');
      const counts = async (): Promise<unknown> =>
        (await sender.callOk('Messages.ListReceipts', { conversationId, sequence })).counts;
      assert.deepEqual(await counts(), { sequence, of: 1, queued: 1, delivered: 0, read: 0 });

      const peer = await createApiClient(url, ben, transport);
      const listed = await peer.callOk('Sync.ListConversations', { messages: 5 });
      const [recent] = listed.recent;
      assert.equal(recent?.messages[0]?.content?.message?.text?.body, 'are you there?');
      const epoch = listed.conversations[0]?.epoch ?? 0;
      await peer.callOk('Messages.Report', { delivered: [{ conversationId, epoch, sequence }] });
      const waitForReceipt = (wanted: 'deliveredThrough' | 'readThrough'): Promise<unknown> =>
        author.socket.waitFor(
          ({ receipts }) =>
            receipts?.conversationId === conversationId && receipts.peer?.[wanted] === sequence,
        );
      await waitForReceipt('deliveredThrough');
      assert.deepEqual(await counts(), { sequence, of: 1, queued: 0, delivered: 1, read: 0 });
      await peer.callOk('Messages.Report', { read: [{ conversationId, epoch, sequence }] });
      await waitForReceipt('readThrough');
      assert.deepEqual(await counts(), { sequence, of: 1, queued: 0, delivered: 1, read: 1 });
      const conversation = await author.callOk('Conversations.Get', { conversationId });
      const { peerDeliveredThrough, peerReadThrough } = conversation;
      assert.deepEqual([peerDeliveredThrough, peerReadThrough], [sequence, sequence]);
    });

    it('neither shares nor shows read receipts for a user who hides them (case 47)', async () => {
      const [anna, ben] = await two();
      const { url } = server();
      const [author, peer] = [
        await createApiClient(url, anna, transport),
        await createApiClient(url, ben, transport),
      ];
      const { conversationId, sequence } = await author.sendText(`direct:${ben.userId}`, 'seen?');
      const counts = async (who: typeof author, of: number): Promise<unknown> =>
        (await who.callOk('Messages.ListReceipts', { conversationId, sequence: of })).counts;
      await peer.callOk('Users.UpdateMe', { user: { privacy: { reads: 'none' } } });
      const { epoch } = await peer.callOk('Conversations.Get', { conversationId });
      const read = (through: number): object => ({
        read: [{ conversationId, epoch, sequence: through }],
      });
      await peer.callOk('Messages.Report', read(sequence));
      const hidden = { sequence, of: 1, queued: 0, delivered: 1, read: 0 };
      assert.deepEqual(await counts(author, sequence), hidden);
      const conversation = await author.callOk('Conversations.Get', { conversationId });
      assert.equal(conversation.peerReadThrough, 0);
      assert.equal((await peer.callOk('Conversations.Get', { conversationId })).me?.unreadCount, 0);

      const answer = await peer.sendText(conversationId, 'I do not say');
      await author.callOk('Messages.Report', read(answer.sequence));
      assert.deepEqual(await counts(peer, answer.sequence), {
        ...hidden,
        sequence: answer.sequence,
      });
      await peer.callOk('Users.UpdateMe', { user: { privacy: { reads: 'all' } } });
      await peer.callOk('Messages.Report', read(answer.sequence));
      assert.deepEqual(await counts(author, sequence), { ...hidden, read: 1 });
    });

    it('ignores an older receipt or one from another epoch, and clamps one above the head (case 45)', async () => {
      const { url } = server();
      const [anna, ben] = await two();
      const writer = await createApiClient(url, anna, 'rest');
      const reader = await createApiClient(url, ben, transport);
      const { conversationId } = await writer.sendText(`direct:${ben.userId}`, '1');
      for (const n of [2, 3, 4]) await writer.sendText(conversationId, `${n}`);
      const { epoch } = await reader.callOk('Conversations.Get', { conversationId });
      const marks = async (): Promise<unknown> => {
        const { me } = await reader.callOk('Conversations.Get', { conversationId });
        return [me?.deliveredThrough, me?.readThrough, me?.unreadCount];
      };
      const report = (kind: 'read' | 'delivered', sequence: number, of = epoch): Promise<unknown> =>
        reader.callOk('Messages.Report', { [kind]: [{ conversationId, epoch: of, sequence }] });
      await report('read', 3);
      assert.deepEqual(await marks(), [3, 3, 1], 'read implies delivered');
      await report('read', 1);
      await report('delivered', 2);
      assert.deepEqual(await marks(), [3, 3, 1]);
      await report('read', 4, epoch - 1);
      assert.deepEqual(await marks(), [3, 3, 1]);
      await report('read', 1_000_000);
      assert.deepEqual(await marks(), [4, 4, 0]);
      await writer.sendText(conversationId, '5');
      assert.deepEqual(await marks(), [4, 4, 1], 'what comes later is not read');
    });

    it('rejects editing another user’s message with ROLE_REQUIRED and a deleted one with TARGET_DELETED (case 35)', async () => {
      const { url } = server();
      const [anna, ben] = await two();
      const mine = await createApiClient(url, anna, transport);
      const theirs = await createApiClient(url, ben, 'rest');
      const { conversationId, sequence } = await mine.sendText(`direct:${ben.userId}`, 'first');
      assert.equal(
        await theirs.expectRejection('Messages.Send', buildEdit(conversationId, sequence, 'ha')),
        'ROLE_REQUIRED',
      );
      assert.equal(
        await theirs.expectRejection('Messages.Send', buildDelete(conversationId, sequence)),
        'ROLE_REQUIRED',
      );
      await mine.callOk('Messages.Send', buildEdit(conversationId, sequence, 'second'));
      const [message] = (await theirs.callOk('Messages.List', { conversationId, sequence }))
        .messages;
      assert.equal(message?.content?.message?.text?.body, 'second');
      assert.deepEqual([message.editCount, message.sequence, message.changeSequence], [1, 1, 2]);
      await mine.callOk('Messages.Send', buildDelete(conversationId, sequence));
      assert.equal(
        await mine.expectRejection('Messages.Send', buildEdit(conversationId, sequence, 'third')),
        'TARGET_DELETED',
      );
      const again = await mine.callOk('Messages.Send', buildDelete(conversationId, sequence));
      assert.equal(again.sequence, 3, 'deleted again answers the old sequence');
      const { head } = await mine.callOk('Conversations.Get', { conversationId });
      assert.equal(head, 3);
    });

    it('removes a deleted message and its edits everywhere but keeps its sequence (case 36)', async () => {
      const { url } = server();
      const [anna, ben] = await two();
      const author = await createApiClient(url, anna, transport);
      const { conversationId, sequence } = await author.sendText(
        `direct:${ben.userId}`,
        'SECRET-one',
      );
      await author.callOk('Messages.Send', buildEdit(conversationId, sequence, 'SECRET-two'));
      await author.callOk('Messages.Send', buildDelete(conversationId, sequence));
      const reader = await createApiClient(url, ben, transport);
      const list = await reader.callOk('Messages.List', { conversationId });
      const [tombstone] = list.messages;
      assert.deepEqual([tombstone?.sequence, tombstone?.deleted], [sequence, true]);
      assert.equal(tombstone?.content, undefined);
      const rows = await reader.callOk('Messages.ListRows', { conversationId });
      assert.deepEqual(
        rows.rows.map((row) => row.sequence),
        [1, 2, 3],
      );
      const { epoch } = await reader.callOk('Conversations.Get', { conversationId });
      const sync = await reader.callOk('Sync.SyncConversation', { conversationId });
      const changed = await reader.callOk('Sync.SyncConversation', {
        conversationId,
        cursor: { epoch, sequence: 1 },
      });
      assert.deepEqual(
        changed.changed.map((one) => [one.sequence, one.deleted]),
        [[1, true]],
      );
      const everywhere = [
        list,
        rows,
        sync,
        changed,
        await reader.callOk('Sync.ListConversations', { messages: 5 }),
      ];
      for (const token of [anna.accessToken, ben.accessToken]) {
        const target = new URL(`/get-chat-history?conversation_id=${conversationId}`, url);
        const headers = { authorization: `Bearer ${token}` };
        everywhere.push((await fetchRest(target, { method: 'GET', headers })).body as never);
      }
      for (const response of everywhere) assert.doesNotMatch(JSON.stringify(response), /SECRET/);
    });

    it('pages around, before, after and at a time without gaps or overlaps (case 40, R100)', async () => {
      const { url } = server();
      const [anna, ben] = await two();
      const author = await goOnline(url, anna);
      const times: number[] = [];
      let conversationId = '';
      for (let n = 1; n <= 60; n++) {
        const commit = (await author.socket.sendText(`direct:${ben.userId}`, `${n}`)).commit;
        times[n] = commit?.timeMs ?? 0;
        conversationId = commit?.conversationId ?? '';
      }
      const reader = await createApiClient(url, ben, transport);
      const page = async (range: object): Promise<number[]> =>
        (await reader.callOk('Messages.List', { conversationId, limit: 7, ...range })).messages.map(
          ({ sequence }) => sequence,
        );
      const walk = async (from: readonly number[]): Promise<number[]> => {
        const found = [...from];
        for (let more = found; more.length > 0; found.unshift(...more))
          more = await page({ before: found[0] });
        for (let more = found; more.length > 0; found.push(...more))
          more = await page({ after: found.at(-1) });
        return found;
      };
      const whole = Array.from({ length: 60 }, (_, i) => i + 1);
      for (const around of [1, 2, 30, 59, 60]) {
        const middle = await page({ around });
        assert.ok(middle.includes(around));
        assert.deepEqual(await walk(middle), whole, `around ${around}`);
      }
      const at = await page({ atTimeMs: times[30] });
      assert.ok(
        at.some((n) => times[n] === times[30]),
        'at that time',
      );
      assert.deepEqual(await walk(at), whole);
      assert.deepEqual(await walk(await page({})), whole);
      assert.deepEqual(await page({ before: 8 }), whole.slice(0, 7));
      assert.deepEqual(await page({ after: 53 }), whole.slice(53));
    });

    it('rejects a cursor from another epoch with CURSOR_TRUNCATED and reports where to start (case 42)', async () => {
      const { url } = server();
      const [anna, ben] = await two();
      const reader = await createApiClient(url, anna, transport);
      const { conversationId } = await reader.sendText(`direct:${ben.userId}`, 'x');
      const { epoch } = await reader.callOk('Conversations.Get', { conversationId });
      for (const method of ['Messages.ListRows', 'Sync.SyncConversation'] as const)
        for (const other of [epoch - 1, epoch + 1]) {
          const cursor = { epoch: other, sequence: 1 };
          const rejection = await reader.refusal(method, { conversationId, cursor });
          assert.equal(rejection.reason, 'CURSOR_TRUNCATED');
          assert.deepEqual(rejection.details, { epoch: String(epoch), first: '1' });
        }
    });
  });
}

describe('conformance of late edits', () => {
  const server = useDedicatedServer({ PARLEY_EDIT_WINDOW_MS: String(EDIT_WINDOW_MS) });
  closeAfterEach();

  it('rejects a late edit with EDIT_WINDOW_PASSED but allows a late delete (case 35)', async () => {
    const { url } = server();
    const [anna, ben] = await createUsers(url, 2);
    assert.ok(anna !== undefined && ben !== undefined);
    const late = async (transport: Transport, to: string, sequence: number): Promise<ApiClient> => {
      const one = await createApiClient(url, anna, transport);
      const refused = await one.expectRejection(
        'Messages.Send',
        buildEdit(to, sequence, 'too late'),
      );
      assert.equal(refused, 'EDIT_WINDOW_PASSED', getTransportName(transport));
      return one;
    };
    const author = await goOnline(url, anna);
    const [to, outbox] = [`direct:${ben.userId}`, randomUUID()];
    // Pipeline both sends, because writing the message to disk may take longer than the edit window.
    const [{ conversationId, sequence }] = await Promise.all([
      author.send(buildOutboxSend(to, outbox, 1)),
      author.send({ ...buildOutboxSend(to, outbox, 2), ...buildEdit(to, 1, 'in time') }),
    ]);
    await deliberatePause(EDIT_WINDOW_MS + 100, 'the edit window of a real server passes');
    for (const transport of TRANSPORTS) await late(transport, conversationId, sequence);
    const rest = await createApiClient(url, anna, 'rest');
    await rest.callOk('Messages.Send', buildDelete(conversationId, sequence));
  });
});

describe('conformance of many edits', () => {
  const server = useSharedServer();
  closeAfterEach();

  it('allows at most 100 edits of a message (case 35)', async () => {
    const { url } = server();
    const [anna, ben] = await createUsers(url, 2);
    assert.ok(anna !== undefined && ben !== undefined);
    const author = await goOnline(url, anna);
    const { conversationId, sequence } = await author.sendText(`direct:${ben.userId}`, '0');
    for (let n = 1; n <= EDITS_MAX; n++)
      await author.callOk('Messages.Send', buildEdit(conversationId, sequence, `${n}`));
    const once = buildEdit(conversationId, sequence, 'more');
    assert.equal(await author.expectRejection('Messages.Send', once), 'EDIT_WINDOW_PASSED');
    const [message] = (await author.callOk('Messages.List', { conversationId })).messages;
    assert.deepEqual(
      [message?.content?.message?.text?.body, message?.editCount],
      [String(EDITS_MAX), EDITS_MAX],
    );
  });
});

function buildEdit(to: string, sequence: number, body: string): object {
  const content = { edit: { target: { sequence }, message: { text: { body } } } };
  return { to, clientMessageId: randomUUID(), body: content };
}

function buildDelete(to: string, sequence: number): object {
  return { to, clientMessageId: randomUUID(), body: { delete: { target: { sequence } } } };
}
