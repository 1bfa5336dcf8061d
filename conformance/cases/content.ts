/** Cases for message content validation and handling. */
import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { ConversationsService } from '../../proto/gen/parley/client/v1/conversations_pb.ts';
import { MessagesService } from '../../proto/gen/parley/client/v1/messages_pb.ts';
import { SyncService } from '../../proto/gen/parley/client/v1/sync_pb.ts';
import { UsersService } from '../../proto/gen/parley/client/v1/users_pb.ts';
import { UNHEARD_OF } from '../carriers/encoding.ts';
import type { Json } from '../carriers/carrier.ts';
import type { Case } from '../case.ts';
import { textOf, type Speaker } from '../speaker.ts';
import { bodies, one, range, rowsOf, two } from './reading.ts';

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

async function refusedText(speaker: Speaker, to: string, body: Json): Promise<string> {
  return speaker.refused(send, { to, clientMessageId: randomUUID(), body });
}

export const CONTENT: readonly Case[] = [
  {
    number: 14,
    title: '8,000 code points -> accepted; 8,001 -> BAD_TEXT; 65 KiB -> PAYLOAD_TOO_LARGE',
    async judge(stage) {
      const ann = await one(stage.people(1));
      const { conversationId: to } = await ann.group([]);
      // Each emoji is two UTF-16 units and four bytes.
      await ann.say(to, '🙂'.repeat(8000));
      assert.equal(await refusedText(ann, to, textOf('🙂'.repeat(8001))), 'BAD_TEXT');
      const large = textOf('x'.repeat(65 * 1024));
      assert.equal(await refusedText(ann, to, large), 'PAYLOAD_TOO_LARGE');
      assert.equal((await rowsOf(ann, to)).length, 2);
    },
  },
  {
    number: 15,
    title: 'lone surrogate, U+0000 -> BAD_TEXT; ZWJ, RTL, NFD -> byte-identical',
    async judge(stage) {
      const ann = await one(stage.people(1));
      const { conversationId: to } = await ann.group([]);
      const said = ['👩‍👩‍👧', 'שלום abc', 'e\u0301 é', '\u202eback'];
      for (const text of said) await ann.say(to, text);
      assert.deepEqual(await bodies(ann, to), said);
      assert.equal(await refusedText(ann, to, textOf('a\u0000b')), 'BAD_TEXT');
      // Protobuf libraries replace a lone surrogate before sending.
      if (stage.carrier.isJson)
        assert.equal(await refusedText(ann, to, textOf('a\ud800b')), 'BAD_TEXT');
    },
  },
  {
    number: 16,
    title: 'unknown field -> UNKNOWN_FIELD with its path, no row written',
    async judge(stage) {
      const ann = await one(stage.people(1));
      const { conversationId: to } = await ann.group([]);
      const sent = { to, clientMessageId: randomUUID(), body: textOf('x'), [UNHEARD_OF]: true };
      const { reason, metadata } = await ann.refusal(send, sent);
      assert.equal(reason, 'UNKNOWN_FIELD');
      assert.match(metadata['path'] ?? '', stage.carrier.isJson ? /unheardOf$/ : /4000/);
      assert.equal((await rowsOf(ann, to)).length, 1);
    },
  },
  {
    number: 33,
    title:
      'one edit, one deletion and 50 reactions to a third message while offline -> 3 entries in changed[]',
    async judge(stage) {
      stage.needsFeatures('edit', 'delete', 'reactions');
      const [ann, bob] = await two(stage.people(2));
      const { conversationId, epoch } = await ann.group([bob]);
      for (const n of range(2, 4)) await ann.say(conversationId, `text ${n}`);
      await ann.write(conversationId, edit(2, 'edited'));
      await ann.write(conversationId, remove(3));
      for (const n of range(1, 50))
        await ann.write(conversationId, reaction(4, n % 3 === 0 ? '🎉' : '👍', n % 2 === 0));
      const cursor = { epoch, sequence: 4 };
      const { changed } = await bob.do(syncConversation, { conversationId, cursor });
      const found = changed.map(({ sequence, deleted, editCount, reactions }) =>
        [sequence, deleted, editCount, reactions.length > 0].join(),
      );
      assert.deepEqual(found.toSorted(), ['2,false,1,false', '3,true,0,false', '4,false,0,true']);
    },
  },
  {
    number: 34,
    title: 'a change and a page applied in either order -> same state',
    async judge(stage) {
      stage.needsFeatures('edit', 'delete');
      const [ann, bob] = await two(stage.people(2));
      const { conversationId, epoch } = await ann.group([bob]);
      for (const n of range(2, 5)) await ann.say(conversationId, `text ${n}`);
      const early = await bob.do(list, { conversationId });
      await ann.write(conversationId, edit(3, 'edited'));
      await ann.write(conversationId, remove(4));
      const late = await bob.do(list, { conversationId });
      const cursor = { epoch, sequence: 5 };
      const { changed } = await bob.do(syncConversation, { conversationId, cursor });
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
    async judge(stage) {
      stage.needsFeatures('edit', 'delete');
      const [ann, bob] = await two(stage.people(2));
      const { conversationId: to } = await ann.group([bob]);
      const { sequence } = await ann.say(to, 'first');
      assert.equal(await refusedText(bob, to, edit(sequence, 'x')), 'ROLE_REQUIRED');
      await ann.write(to, edit(sequence, 'second'));
      assert.deepEqual(await bodies(bob, to), ['second']);
      await ann.write(to, remove(sequence));
      assert.equal(await refusedText(ann, to, edit(sequence, 'third')), 'TARGET_DELETED');
    },
  },
  {
    number: 36,
    title: 'message deleted -> removed from List, Search and media; sequence kept',
    untried: 'the attachments of the message',
    async judge(stage) {
      stage.needsFeatures('delete');
      const [ann, bob] = await two(stage.people(2));
      const { conversationId: to } = await ann.group([bob]);
      const { sequence } = await ann.say(to, 'secret');
      await ann.say(to, 'after it');
      await ann.write(to, remove(sequence));
      if (stage.offers('search'))
        assert.deepEqual((await bob.do(search, { query: 'secret', conversationId: to })).hits, []);
      const { messages } = await bob.do(list, { conversationId: to, sequence });
      assert.deepEqual(
        messages.map((message) => [message.sequence, message.deleted, message.content]),
        [[sequence, true, undefined]],
      );
      assert.deepEqual(await bodies(bob, to), [undefined, 'after it']);
      assert.ok(!JSON.stringify(await rowsOf(bob, to)).includes('secret'));
    },
  },
  {
    number: 37,
    title: 'same reaction sent twice -> one row, same sequence',
    async judge(stage) {
      stage.needsFeatures('reactions');
      const [ann, bob] = await two(stage.people(2));
      const { conversationId: to } = await ann.group([bob]);
      const { sequence } = await ann.say(to, 'hello');
      const first = await bob.write(to, reaction(sequence, '👍'));
      const again = await bob.write(to, reaction(sequence, '👍'));
      assert.equal(again.sequence, first.sequence);
      assert.equal((await rowsOf(ann, to)).length, 3);
      const seenBy = async (who: Speaker): Promise<unknown> =>
        (await who.do(list, { conversationId: to, sequence })).messages[0]?.reactions;
      assert.deepEqual(await seenBy(ann), [{ emoji: '👍', count: 1, me: false }]);
      assert.deepEqual(await seenBy(bob), [{ emoji: '👍', count: 1, me: true }]);
      const { reactors } = await ann.do(listReactions, { conversationId: to, sequence });
      assert.deepEqual(reactors, [{ userId: bob.userId, emojis: ['👍'] }]);
      await bob.write(to, reaction(sequence, '👍', false));
      assert.deepEqual(await seenBy(ann), []);
    },
  },
  {
    number: 56,
    title: 'stale If-Match -> 412, unchanged; matching If-None-Match -> 304',
    async judge(stage) {
      const [ann] = await two(stage.people(2));
      const { conversationId, etag } = await ann.group([]);
      const rename = (name: string, ifMatch: string): Json => ({
        conversationId,
        conversation: { name },
        ifMatch,
      });
      await ann.do(update, rename('new', etag));
      assert.equal(await ann.refused(update, rename('newer', etag)), 'VERSION_CONFLICT');
      assert.equal((await ann.do(get, { conversationId })).name, 'new');
      const me = await ann.do(updateMe, { user: { privacy: { reads: 'all' } } });
      if (stage.carrier.name !== 'REST') return;
      const asked = { token: ann.token, headers: { 'if-none-match': `"${me.etag}"` } };
      assert.equal((await stage.http({ line: 'GET /v1/users/me', ...asked })).status, 304);
      const stale = { token: ann.token, headers: { 'if-match': '"stale"' }, body: { name: 'x' } };
      const line = `PATCH /v1/conversations/${conversationId}`;
      assert.equal((await stage.http({ line, ...stale })).status, 412);
    },
  },
];
