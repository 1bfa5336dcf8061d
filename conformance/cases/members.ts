/** Cases for receipts, members and typing indicators. */
import assert from 'node:assert/strict';
import { ConversationsService } from '../../proto/gen/parley/client/v1/conversations_pb.ts';
import { MessagesService } from '../../proto/gen/parley/client/v1/messages_pb.ts';
import { UsersService } from '../../proto/gen/parley/client/v1/users_pb.ts';
import type { Case } from '../case.ts';
import { Needs } from '../not-judged.ts';
import type { Speaker } from '../speaker.ts';
import { one, range, three, two } from './reading.ts';

const { report, listReceipts, send } = MessagesService.method;
const { get, addMembers, removeMember } = ConversationsService.method;
const { updateMe } = UsersService.method;

/** Creating more accounts than this would slow down the run. */
const GROUP_MAX = 12;
const TYPING_MS = 6000;

interface Place {
  readonly conversationId: string;
  readonly epoch: number;
}

/** Reports a device's delivery or read marker. */
async function mark(who: Speaker, kind: 'delivered' | 'read', at: Place, sequence: number) {
  const { conversationId, epoch } = at;
  await who.do(report, { [kind]: [{ conversationId, epoch, sequence }] });
}

async function marksOf(who: Speaker, { conversationId }: Place): Promise<number[]> {
  const { me } = await who.do(get, { conversationId });
  return [me?.deliveredThrough ?? 0, me?.readThrough ?? 0, me?.unreadCount ?? 0];
}

export const MEMBERS: readonly Case[] = [
  {
    number: 43,
    title: 'read on phone -> laptop shows 0 unread, live and after a restart',
    async judge(stage) {
      const [ann, bob] = await two(stage.people(2));
      const group = await bob.group([ann]);
      const { conversationId } = group;
      await bob.say(conversationId, 'one');
      const { sequence } = await bob.say(conversationId, 'two');
      const laptop = await stage.device(ann);
      const live = stage.carrier.open === undefined ? undefined : await laptop.online();
      assert.equal((await marksOf(laptop, group))[2], 2);
      await mark(ann, 'read', group, sequence);
      await live?.until(
        ({ receipts }) =>
          receipts?.conversationId === conversationId && receipts.me?.readThrough === sequence,
        "the user's own read marker",
      );
      const restarted = await stage.device(ann);
      for (const device of [laptop, restarted])
        assert.deepEqual(await marksOf(device, group), [sequence, sequence, 0]);
    },
  },
  {
    number: 44,
    title:
      'offline peer connects, then opens the chat -> stored, delivered and read receipts arrive live',
    async judge(stage) {
      stage.needsLive();
      const [ann, bob] = await two(stage.strangers(2));
      const live = await ann.online();
      const { commit } = await live.say(`direct:${bob.userId}`, 'hi');
      assert.ok(commit !== undefined);
      const { conversationId, sequence } = commit;
      assert.equal(commit.queued, 1);
      await bob.online();
      const at = { conversationId, epoch: live.epoch };
      for (const kind of ['delivered', 'read'] as const) {
        await mark(bob, kind, at, sequence);
        await live.until(
          ({ receipts }) => receipts?.peer?.[`${kind}Through`] === sequence,
          `the sender's ${kind} receipt`,
        );
      }
    },
  },
  {
    number: 45,
    title: 'older receipt -> marker does not decrease; receipt above head -> clamped',
    async judge(stage) {
      const [ann, bob] = await two(stage.people(2));
      const group = await bob.group([ann]);
      for (const n of range(2, 5)) await bob.say(group.conversationId, `text ${n}`);
      await mark(ann, 'read', group, 4);
      await mark(ann, 'read', group, 2);
      assert.deepEqual(await marksOf(ann, group), [4, 4, 1]);
      await mark(ann, 'read', group, 4000);
      assert.deepEqual(await marksOf(ann, group), [5, 5, 0]);
    },
  },
  {
    number: 46,
    title: '50 members, 30 online -> exact receipt counts',
    untried:
      'the full size: the case uses 6 members, of whom 3 have read the message and one more has received it',
    async judge(stage) {
      stage.needsFeatures('receipts');
      const [ann, ...others] = await stage.people(6);
      assert.ok(ann !== undefined);
      const group = await ann.group(others);
      const { conversationId } = group;
      const { sequence } = await ann.say(conversationId, 'all here?');
      for (const reader of others.slice(0, 3)) await mark(reader, 'read', group, sequence);
      for (const reader of others.slice(3, 4)) await mark(reader, 'delivered', group, sequence);
      const { counts } = await ann.do(listReceipts, { conversationId, sequence });
      assert.deepEqual([counts?.of, counts?.delivered, counts?.read], [5, 4, 3]);
    },
  },
  {
    number: 47,
    title: 'read receipts hidden -> neither side sees them',
    untried:
      'hiding read receipts before reading anything in the conversation: the setting applies from the next marker',
    async judge(stage) {
      stage.needsFeatures('receipts');
      const [ann, bob] = await two(stage.strangers(2));
      await ann.do(updateMe, { user: { privacy: { reads: 'none' } } });
      const group = await ann.group([bob]);
      const { conversationId } = group;
      for (const [writer, reader] of [
        [bob, ann],
        [ann, bob],
      ] as const) {
        const { sequence } = await writer.say(conversationId, 'seen?');
        await mark(reader, 'read', group, sequence);
        const { counts } = await writer.do(listReceipts, { conversationId, sequence });
        assert.deepEqual([counts?.delivered, counts?.read], [1, 0]);
      }
    },
  },
  {
    number: 48,
    title: '500th member joins; 501st -> GROUP_FULL; two race for the last place -> one joins',
    async judge(stage) {
      const ann = await one(stage.people(1));
      const { conversationId, membersMax } = await ann.group([]);
      if (membersMax > GROUP_MAX)
        throw new Needs(
          `a group size limit of at most ${GROUP_MAX}; the server's is ${membersMax}`,
        );
      const others = await stage.people(membersMax);
      const ids = others.map(({ userId }) => userId);
      await ann.do(addMembers, { conversationId, userIds: ids.slice(2) });
      const racing = await Promise.allSettled(
        ids.slice(0, 2).map((id) => ann.do(addMembers, { conversationId, userIds: [id] })),
      );
      assert.deepEqual(racing.map(({ status }) => status).toSorted(), ['fulfilled', 'rejected']);
      const { memberCount } = await ann.do(get, { conversationId });
      assert.equal(memberCount, membersMax);
      const more = { conversationId, userIds: ids };
      assert.equal(await ann.refused(addMembers, more), 'GROUP_FULL');
    },
  },
  {
    number: 49,
    title: 'member removed under traffic -> receives nothing after that row; send -> NOT_A_MEMBER',
    async judge(stage) {
      const [ann, bob, cid] = await three(stage.people(3));
      const { conversationId } = await ann.group([bob, cid]);
      const live = stage.carrier.open === undefined ? undefined : await bob.online();
      const write = async (): Promise<void> => {
        for (const n of range(1, 40)) await cid.say(conversationId, `text ${n}`);
      };
      const [removed] = await Promise.all([
        ann.do(removeMember, { conversationId, userId: bob.userId }),
        write(),
      ]);
      const body = { message: { text: { body: 'x' } } };
      const clientMessageId = crypto.randomUUID();
      const sent = { to: conversationId, clientMessageId, body };
      assert.equal(await bob.refused(send, sent), 'NOT_A_MEMBER');
      assert.equal(await bob.refused(get, { conversationId }), 'NOT_A_MEMBER');
      for (const { sequence } of live?.rows(conversationId) ?? [])
        assert.ok(sequence <= removed.sequence);
    },
  },
  {
    number: 51,
    title: 'typing -> sent only to focused clients, expires within 6 s',
    async judge(stage) {
      stage.needsFeatures('typing');
      stage.needsLive();
      const [ann, bob, cid] = await three(stage.people(3));
      const { conversationId } = await ann.group([bob, cid]);
      const [a, b, c] = [await ann.online(), await bob.online(), await cid.online()];
      await b.ask({ focus: { conversations: [conversationId] } });
      await a.ask({ typing: { conversationId, state: 'typing' } });
      const typing = (state: string) => (frame: (typeof b.frames)[number]) =>
        frame.typing?.conversationId === conversationId && frame.typing.state === state;
      const began = await b.until(typing('typing'), 'typing');
      assert.equal(began.typing?.userId, ann.userId);
      await b.until(typing('stopped'), 'the typing indicator to stop', TYPING_MS + 2000);
      assert.ok(!c.frames.some((frame) => frame.typing !== undefined));
    },
  },
];
