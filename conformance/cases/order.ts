/** Tests for consistent ordering, list completeness, and what a member is allowed to read. */
import assert from 'node:assert/strict';
import { ConversationsService } from '../../proto/gen/parley/client/v1/conversations_pb.ts';
import { MessagesService } from '../../proto/gen/parley/client/v1/messages_pb.ts';
import { SyncService } from '../../proto/gen/parley/client/v1/sync_pb.ts';
import type { Json } from '../transports/transport.ts';
import type { Case } from '../case.ts';
import type { TestClient } from '../test-client.ts';
import { readBodies, one, range, readRows, two } from './reading.ts';

const { list, listRows } = MessagesService.method;
const { addMembers, setMyState } = ConversationsService.method;
const { listConversations, syncConversation } = SyncService.method;

const SENDERS = 8;
const EACH = 100;

/** Pages through the conversation list and returns all IDs and the sync token. */
async function listAll(
  reader: TestClient,
  since: string,
  betweenPages: () => Promise<unknown> = () => Promise.resolve(),
): Promise<{ readonly ids: readonly string[]; readonly syncToken: string }> {
  const ids: string[] = [];
  let page = await reader.call(listConversations, { since, pageSize: 5 });
  for (;;) {
    ids.push(...page.conversations.map(({ conversationId }) => conversationId));
    if (page.nextPageToken === '') return { ids, syncToken: page.syncToken };
    await betweenPages();
    page = await reader.call(listConversations, {
      since,
      pageSize: 5,
      pageToken: page.nextPageToken,
    });
  }
}

export const ORDER: readonly Case[] = [
  {
    number: 17,
    title: '8 senders x 100 messages -> pushes, List and ListRows agree on 1..n',
    async run(fixture) {
      const [owner, ...senders] = await fixture.getUsers(1 + SENDERS);
      assert.ok(owner !== undefined);
      const { conversationId } = await owner.createGroup(senders);
      const live = fixture.transport.open === undefined ? undefined : await owner.online();
      const texts = new Map<number, string>();
      await Promise.all(
        senders.map(async (sender, i) => {
          for (const n of range(1, EACH)) {
            const text = `${i} says ${n}`;
            texts.set((await sender.sendText(conversationId, text)).sequence, text);
          }
        }),
      );
      const head = 1 + SENDERS * EACH;
      const wanted = range(2, head).map((n) => texts.get(n));
      assert.equal(texts.size, SENDERS * EACH);
      assert.deepEqual(await readBodies(owner, conversationId), wanted);
      const rows = (await readRows(owner, conversationId)).slice(1);
      assert.deepEqual(
        rows.map(({ body }) => body?.message?.text?.body),
        wanted,
      );
      if (live === undefined) return;
      await live.waitForRow(conversationId, head);
      assert.deepEqual(
        live.getRows(conversationId),
        wanted.map((body, i) => ({ sequence: i + 2, body })),
      );
    },
  },
  {
    number: 18,
    title: 'A commits, then B sends -> higher sequence, time does not decrease',
    async run(fixture) {
      const [ann, bob] = await two(fixture.getUsers(2));
      const { conversationId: to } = await ann.createGroup([bob]);
      let last = await ann.sendText(to, 'first');
      for (const sender of [bob, ann, bob, ann]) {
        const next = await sender.sendText(to, 'next');
        assert.ok(next.sequence > last.sequence && next.timeMs >= last.timeMs);
        last = next;
      }
    },
  },
  {
    number: 19,
    title: 'commit, then read on another node -> visible',
    async run(fixture) {
      const there = fixture.getRemoteTransport();
      const [ann, bob] = await two(fixture.getUsers(2));
      const { conversationId } = await ann.createGroup([bob]);
      const reader = fixture.createClient(there, bob.account);
      for (const n of range(1, 10)) {
        await ann.sendText(conversationId, `text ${n}`);
        assert.equal((await readBodies(reader, conversationId)).length, n);
      }
    },
  },
  {
    number: 38,
    title: '3 of 10,000 conversations changed -> exactly these are returned',
    untried: 'the full size: the case uses 25 conversations',
    async run(fixture) {
      const ann = await one(fixture.getUsers(1));
      const groups = await Promise.all(range(1, 25).map(() => ann.createGroup([])));
      const all = await listAll(ann, '');
      for (const { conversationId } of groups) assert.ok(all.ids.includes(conversationId));
      const changed = [3, 11, 20].map((i) => groups[i]?.conversationId ?? '');
      for (const id of changed) await ann.sendText(id, 'news');
      const delta = await listAll(ann, all.syncToken);
      assert.deepEqual(delta.ids.toSorted(), changed.toSorted());
      assert.deepEqual((await listAll(ann, delta.syncToken)).ids, []);
    },
  },
  {
    number: 39,
    title: 'conversation changed while paging -> included in the next delta',
    async run(fixture) {
      const ann = await one(fixture.getUsers(1));
      const groups: string[] = [];
      for (let n = 0; n < 12; n++) groups.push((await ann.createGroup([])).conversationId);
      const [oldest = '', newest = ''] = [groups[0], groups.at(-1)];
      let isChanged = false;
      const all = await listAll(ann, '', async () => {
        if (isChanged) return;
        isChanged = true;
        await ann.sendText(oldest, 'moved up');
        await ann.call(setMyState, { conversationId: newest, me: { pinned: true } });
      });
      const { ids } = await listAll(ann, all.syncToken);
      assert.deepEqual(ids.toSorted(), [oldest, newest].toSorted());
      for (const id of groups) assert.ok(all.ids.includes(id) || ids.includes(id));
    },
  },
  {
    number: 40,
    title: 'List around, before, after or at a time -> no gap or overlap',
    async run(fixture) {
      const ann = await one(fixture.getUsers(1));
      const { conversationId } = await ann.createGroup([]);
      const times = new Map<number, number>();
      for (const n of range(2, 21))
        times.set(n, (await ann.sendText(conversationId, `${n}`)).timeMs);
      const page = async (place: Json): Promise<number[]> => {
        const { messages } = await ann.call(list, { conversationId, limit: 5, ...place });
        return messages.map(({ sequence }) => sequence);
      };
      const around = await page({ around: 10 });
      assert.ok(around.includes(10) && around.length === 5);
      const [first = 0, last = 0] = [around[0], around.at(-1)];
      assert.deepEqual(around, range(first, last));
      assert.deepEqual(await page({ before: first }), range(first - 5, first - 1));
      assert.deepEqual(await page({ after: last }), range(last + 1, last + 5));
      assert.deepEqual(await page({}), range(17, 21));
      const atTime = await page({ atTimeMs: times.get(15) });
      assert.ok(atTime.some((sequence) => times.get(sequence) === times.get(15)));
      assert.deepEqual(atTime, range(atTime[0] ?? 0, atTime.at(-1) ?? 0));
    },
  },
  {
    number: 41,
    title: 'joined at 500 with from_join -> 1-499 invisible everywhere',
    untried: 'the full size: the member joins at 6',
    async run(fixture) {
      const [ann, bob] = await two(fixture.getUsers(2));
      const { conversationId } = await ann.createGroup([], { settings: { history: 'from_join' } });
      for (const n of range(2, 5)) await ann.sendText(conversationId, `old ${n}`);
      await ann.call(addMembers, { conversationId, userIds: [bob.userId] });
      await ann.sendText(conversationId, 'new');
      assert.deepEqual(await readBodies(bob, conversationId), ['new']);
      const seen = [
        await bob.call(list, { conversationId, after: 0 }),
        await bob.call(list, { conversationId, around: 3 }),
        await bob.call(syncConversation, { conversationId }),
        await bob.call(listRows, { conversationId }),
        await bob.call(listConversations, { messages: 20 }),
      ];
      assert.ok(!JSON.stringify(seen).includes('old '));
      const hidden = await bob.expectRejection(list, { conversationId, sequence: 3 });
      assert.equal(hidden, 'MESSAGE_UNKNOWN');
    },
  },
  {
    number: 42,
    title: 'cursor from another epoch -> CURSOR_TRUNCATED with epoch and first',
    async run(fixture) {
      const ann = await one(fixture.getUsers(1));
      const { conversationId, epoch } = await ann.createGroup([]);
      const cursor = { epoch: epoch - 1, sequence: 1 };
      for (const method of [listRows, syncConversation]) {
        const { reason, metadata } = await ann.refusal(method, { conversationId, cursor });
        assert.equal(reason, 'CURSOR_TRUNCATED');
        assert.deepEqual([metadata['epoch'], metadata['first']], [String(epoch), '1']);
      }
    },
  },
];
