/** Tests for message content validation and handling. */
import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { ConversationsService } from '../../proto/gen/parley/client/v1/conversations_pb.ts';
import { MessagesService } from '../../proto/gen/parley/client/v1/messages_pb.ts';
import { SyncService } from '../../proto/gen/parley/client/v1/sync_pb.ts';
import { UsersService } from '../../proto/gen/parley/client/v1/users_pb.ts';
import { UNKNOWN_FIELD } from '../transports/encoding.ts';
import type { Json } from '../transports/transport.ts';
import type { Case } from '../case.ts';
import { textBody, type TestClient } from '../test-client.ts';
import { readBodies, one, range, readRows, two } from './reading.ts';

const { send, list, listReactions, search } = MessagesService.method;
const { syncConversation } = SyncService.method;
const { update, get } = ConversationsService.method;
const { updateMe } = UsersService.method;

const edit = (sequence: number, body: string): Json => ({
  edit: { target: { sequence }, message: { text: { body } } },
});
const remove = (sequence: number): Json => ({ delete: { target: { sequence } } });
const reaction = (sequence: number, emoji: string, isOn = true): Json => ({
  reaction: { target: { sequence }, emoji, op: isOn ? 'add' : 'remove' },
});

async function expectSendRejected(client: TestClient, to: string, body: Json): Promise<string> {
  return client.expectRejection(send, { to, clientMessageId: randomUUID(), body });
}

export const CONTENT: readonly Case[] = [
  {
    number: 14,
    title: '8,000 code points -> accepted; 8,001 -> BAD_TEXT; 65 KiB -> PAYLOAD_TOO_LARGE',
    async run(fixture) {
      const ann = await one(fixture.getUsers(1));
      const { conversationId: to } = await ann.createGroup([]);
      // Each emoji is two UTF-16 units and four bytes.
      await ann.sendText(to, '🙂'.repeat(8000));
      assert.equal(await expectSendRejected(ann, to, textBody('🙂'.repeat(8001))), 'BAD_TEXT');
      const large = textBody('x'.repeat(65 * 1024));
      assert.equal(await expectSendRejected(ann, to, large), 'PAYLOAD_TOO_LARGE');
      assert.equal((await readRows(ann, to)).length, 2);
    },
  },
  {
    number: 15,
    title: 'lone surrogate, U+0000 -> BAD_TEXT; ZWJ, RTL, NFD -> byte-identical',
    async run(fixture) {
      const ann = await one(fixture.getUsers(1));
      const { conversationId: to } = await ann.createGroup([]);
      const texts = ['👩‍👩‍👧', 'שלום abc', 'e\u0301 é', '\u202eback'];
      for (const text of texts) await ann.sendText(to, text);
      assert.deepEqual(await readBodies(ann, to), texts);
      assert.equal(await expectSendRejected(ann, to, textBody('a\u0000b')), 'BAD_TEXT');
      // Protobuf libraries replace a lone surrogate before sending.
      if (fixture.transport.isJson)
        assert.equal(await expectSendRejected(ann, to, textBody('a\ud800b')), 'BAD_TEXT');
    },
  },
  {
    number: 16,
    title: 'unknown field -> UNKNOWN_FIELD with its path, no row written',
    async run(fixture) {
      const ann = await one(fixture.getUsers(1));
      const { conversationId: to } = await ann.createGroup([]);
      const sent = {
        to,
        clientMessageId: randomUUID(),
        body: textBody('x'),
        [UNKNOWN_FIELD]: true,
      };
      const { reason, metadata } = await ann.refusal(send, sent);
      assert.equal(reason, 'UNKNOWN_FIELD');
      assert.match(metadata['path'] ?? '', fixture.transport.isJson ? /unheardOf$/ : /4000/);
      assert.equal((await readRows(ann, to)).length, 1);
    },
  },
  {
    number: 33,
    title:
      'one edit, one deletion and 50 reactions to a third message while offline -> 3 entries in changed[]',
    async run(fixture) {
      fixture.requireFeatures('edit', 'delete', 'reactions');
      const [ann, bob] = await two(fixture.getUsers(2));
      const { conversationId, epoch } = await ann.createGroup([bob]);
      for (const n of range(2, 4)) await ann.sendText(conversationId, `text ${n}`);
      await ann.sendBody(conversationId, edit(2, 'edited'));
      await ann.sendBody(conversationId, remove(3));
      for (const n of range(1, 50))
        await ann.sendBody(conversationId, reaction(4, n % 3 === 0 ? '🎉' : '👍', n % 2 === 0));
      const cursor = { epoch, sequence: 4 };
      const { changed } = await bob.call(syncConversation, { conversationId, cursor });
      const found = changed.map(({ sequence, deleted, editCount, reactions }) =>
        [sequence, deleted, editCount, reactions.length > 0].join(),
      );
      assert.deepEqual(found.toSorted(), ['2,false,1,false', '3,true,0,false', '4,false,0,true']);
    },
  },
  {
    number: 34,
    title: 'a change and a page applied in either order -> same state',
    async run(fixture) {
      fixture.requireFeatures('edit', 'delete');
      const [ann, bob] = await two(fixture.getUsers(2));
      const { conversationId, epoch } = await ann.createGroup([bob]);
      for (const n of range(2, 5)) await ann.sendText(conversationId, `text ${n}`);
      const early = await bob.call(list, { conversationId });
      await ann.sendBody(conversationId, edit(3, 'edited'));
      await ann.sendBody(conversationId, remove(4));
      const late = await bob.call(list, { conversationId });
      const cursor = { epoch, sequence: 5 };
      const { changed } = await bob.call(syncConversation, { conversationId, cursor });
      const state = (...pages: readonly (typeof changed)[]): unknown[] => {
        const known = new Map<number, (typeof changed)[number]>();
        for (const message of pages.flat()) {
          const { sequence, changeSequence } = message;
          if (changeSequence > (known.get(sequence)?.changeSequence ?? 0))
            known.set(sequence, message);
        }
        return range(2, 5).map((n) => known.get(n)?.content?.message?.text?.body);
      };
      const wanted = ['text 2', 'edited', undefined, 'text 5'];
      assert.deepEqual(state(early.messages, changed), wanted);
      assert.deepEqual(state(changed, early.messages), wanted);
      assert.deepEqual(state(late.messages, early.messages, changed), wanted);
    },
  },
  {
    number: 35,
    title:
      'edit by another user -> ROLE_REQUIRED; too late -> EDIT_WINDOW_PASSED; after deletion -> TARGET_DELETED',
    untried: 'the late edit, because the edit window is 48 hours',
    async run(fixture) {
      fixture.requireFeatures('edit', 'delete');
      const [ann, bob] = await two(fixture.getUsers(2));
      const { conversationId: to } = await ann.createGroup([bob]);
      const { sequence } = await ann.sendText(to, 'first');
      assert.equal(await expectSendRejected(bob, to, edit(sequence, 'x')), 'ROLE_REQUIRED');
      await ann.sendBody(to, edit(sequence, 'second'));
      assert.deepEqual(await readBodies(bob, to), ['second']);
      await ann.sendBody(to, remove(sequence));
      assert.equal(await expectSendRejected(ann, to, edit(sequence, 'third')), 'TARGET_DELETED');
    },
  },
  {
    number: 36,
    title: 'message deleted -> removed from List, Search and media; sequence kept',
    untried: 'the attachments of the message',
    async run(fixture) {
      fixture.requireFeatures('delete');
      const [ann, bob] = await two(fixture.getUsers(2));
      const { conversationId: to } = await ann.createGroup([bob]);
      const { sequence } = await ann.sendText(to, 'secret');
      await ann.sendText(to, 'after it');
      await ann.sendBody(to, remove(sequence));
      if (fixture.hasFeature('search'))
        assert.deepEqual(
          (await bob.call(search, { query: 'secret', conversationId: to })).hits,
          [],
        );
      const { messages } = await bob.call(list, { conversationId: to, sequence });
      assert.deepEqual(
        messages.map((message) => [message.sequence, message.deleted, message.content]),
        [[sequence, true, undefined]],
      );
      assert.deepEqual(await readBodies(bob, to), [undefined, 'after it']);
      assert.ok(!JSON.stringify(await readRows(bob, to)).includes('secret'));
    },
  },
  {
    number: 37,
    title: 'same reaction sent twice -> one row, same sequence',
    async run(fixture) {
      fixture.requireFeatures('reactions');
      const [ann, bob] = await two(fixture.getUsers(2));
      const { conversationId: to } = await ann.createGroup([bob]);
      const { sequence } = await ann.sendText(to, 'hello');
      const first = await bob.sendBody(to, reaction(sequence, '👍'));
      const again = await bob.sendBody(to, reaction(sequence, '👍'));
      assert.equal(again.sequence, first.sequence);
      assert.equal((await readRows(ann, to)).length, 3);
      const seenBy = async (who: TestClient): Promise<unknown> =>
        (await who.call(list, { conversationId: to, sequence })).messages[0]?.reactions;
      assert.deepEqual(await seenBy(ann), [{ emoji: '👍', count: 1, me: false }]);
      assert.deepEqual(await seenBy(bob), [{ emoji: '👍', count: 1, me: true }]);
      const { reactors } = await ann.call(listReactions, { conversationId: to, sequence });
      assert.deepEqual(reactors, [{ userId: bob.userId, emojis: ['👍'] }]);
      await bob.sendBody(to, reaction(sequence, '👍', false));
      assert.deepEqual(await seenBy(ann), []);
    },
  },
  {
    number: 56,
    title: 'stale If-Match -> 412, unchanged; matching If-None-Match -> 304',
    async run(fixture) {
      const [ann] = await two(fixture.getUsers(2));
      const { conversationId, etag } = await ann.createGroup([]);
      const rename = (name: string, ifMatch: string): Json => ({
        conversationId,
        conversation: { name },
        ifMatch,
      });
      await ann.call(update, rename('new', etag));
      assert.equal(await ann.expectRejection(update, rename('newer', etag)), 'VERSION_CONFLICT');
      assert.equal((await ann.call(get, { conversationId })).name, 'new');
      const me = await ann.call(updateMe, { user: { privacy: { reads: 'all' } } });
      if (fixture.transport.name !== 'REST') return;
      const conditional = { token: ann.token, headers: { 'if-none-match': `"${me.etag}"` } };
      assert.equal((await fixture.http({ line: 'GET /v1/users/me', ...conditional })).status, 304);
      const stale = { token: ann.token, headers: { 'if-match': '"stale"' }, body: { name: 'x' } };
      const line = `PATCH /v1/conversations/${conversationId}`;
      assert.equal((await fixture.http({ line, ...stale })).status, 412);
    },
  },
];
