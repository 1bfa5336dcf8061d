/** Tests for receipts, members and typing indicators. */
import assert from 'node:assert/strict';
import { ConversationsService } from '../../proto/gen/parley/client/v1/conversations_pb.ts';
import { MessagesService } from '../../proto/gen/parley/client/v1/messages_pb.ts';
import { UsersService } from '../../proto/gen/parley/client/v1/users_pb.ts';
import type { Case } from '../case.ts';
import { PrerequisiteError } from '../skip-errors.ts';
import type { TestClient } from '../test-client.ts';
import { one, range, three, two } from './reading.ts';

const { report, listReceipts, send } = MessagesService.method;
const { get, addMembers, removeMember } = ConversationsService.method;
const { updateMe } = UsersService.method;

/** Creating more accounts than this would slow down the run. */
const GROUP_MAX = 12;
const TYPING_MS = 6000;

interface ConversationRef {
  readonly conversationId: string;
  readonly epoch: number;
}

/** Reports a device's delivery or read marker. */
async function reportMarker(
  who: TestClient,
  kind: 'delivered' | 'read',
  at: ConversationRef,
  sequence: number,
) {
  const { conversationId, epoch } = at;
  await who.call(report, { [kind]: [{ conversationId, epoch, sequence }] });
}

async function getMarkers(who: TestClient, { conversationId }: ConversationRef): Promise<number[]> {
  const { me } = await who.call(get, { conversationId });
  return [me?.deliveredThrough ?? 0, me?.readThrough ?? 0, me?.unreadCount ?? 0];
}

export const MEMBERS: readonly Case[] = [
  {
    number: 43,
    title: 'read on phone -> laptop shows 0 unread, live and after a restart',
    async run(fixture) {
      const [ann, bob] = await two(fixture.getUsers(2));
      const group = await bob.createGroup([ann]);
      const { conversationId } = group;
      await bob.sendText(conversationId, 'one');
      const { sequence } = await bob.sendText(conversationId, 'two');
      const laptop = await fixture.addDevice(ann);
      const live = fixture.transport.open === undefined ? undefined : await laptop.online();
      assert.equal((await getMarkers(laptop, group))[2], 2);
      await reportMarker(ann, 'read', group, sequence);
      await live?.waitFor(
        ({ receipts }) =>
          receipts?.conversationId === conversationId && receipts.me?.readThrough === sequence,
        "the user's own read marker",
      );
      const restarted = await fixture.addDevice(ann);
      for (const device of [laptop, restarted])
        assert.deepEqual(await getMarkers(device, group), [sequence, sequence, 0]);
    },
  },
  {
    number: 44,
    title:
      'offline peer connects, then opens the chat -> stored, delivered and read receipts arrive live',
    async run(fixture) {
      fixture.requireLive();
      const [ann, bob] = await two(fixture.createUsers(2));
      const live = await ann.online();
      const { commit } = await live.sendText(`direct:${bob.userId}`, 'hi');
      assert.ok(commit !== undefined);
      const { conversationId, sequence } = commit;
      assert.equal(commit.queued, 1);
      await bob.online();
      const at = { conversationId, epoch: live.epoch };
      for (const kind of ['delivered', 'read'] as const) {
        await reportMarker(bob, kind, at, sequence);
        await live.waitFor(
          ({ receipts }) => receipts?.peer?.[`${kind}Through`] === sequence,
          `the sender's ${kind} receipt`,
        );
      }
    },
  },
  {
    number: 45,
    title: 'older receipt -> marker does not decrease; receipt above head -> clamped',
    async run(fixture) {
      const [ann, bob] = await two(fixture.getUsers(2));
      const group = await bob.createGroup([ann]);
      for (const n of range(2, 5)) await bob.sendText(group.conversationId, `text ${n}`);
      await reportMarker(ann, 'read', group, 4);
      await reportMarker(ann, 'read', group, 2);
      assert.deepEqual(await getMarkers(ann, group), [4, 4, 1]);
      await reportMarker(ann, 'read', group, 4000);
      assert.deepEqual(await getMarkers(ann, group), [5, 5, 0]);
    },
  },
  {
    number: 46,
    title: '50 members, 30 online -> exact receipt counts',
    untried:
      'the full size: the case uses 6 members, of whom 3 have read the message and one more has received it',
    async run(fixture) {
      fixture.requireFeatures('receipts');
      const [ann, ...others] = await fixture.getUsers(6);
      assert.ok(ann !== undefined);
      const group = await ann.createGroup(others);
      const { conversationId } = group;
      const { sequence } = await ann.sendText(conversationId, 'all here?');
      for (const reader of others.slice(0, 3)) await reportMarker(reader, 'read', group, sequence);
      for (const reader of others.slice(3, 4))
        await reportMarker(reader, 'delivered', group, sequence);
      const { counts } = await ann.call(listReceipts, { conversationId, sequence });
      assert.deepEqual([counts?.of, counts?.delivered, counts?.read], [5, 4, 3]);
    },
  },
  {
    number: 47,
    title: 'read receipts hidden -> neither side sees them',
    untried:
      'hiding read receipts before reading anything in the conversation: the setting applies from the next marker',
    async run(fixture) {
      fixture.requireFeatures('receipts');
      const [ann, bob] = await two(fixture.createUsers(2));
      await ann.call(updateMe, { user: { privacy: { reads: 'none' } } });
      const group = await ann.createGroup([bob]);
      const { conversationId } = group;
      for (const [writer, reader] of [
        [bob, ann],
        [ann, bob],
      ] as const) {
        const { sequence } = await writer.sendText(conversationId, 'seen?');
        await reportMarker(reader, 'read', group, sequence);
        const { counts } = await writer.call(listReceipts, { conversationId, sequence });
        assert.deepEqual([counts?.delivered, counts?.read], [1, 0]);
      }
    },
  },
  {
    number: 48,
    title: '500th member joins; 501st -> GROUP_FULL; two race for the last place -> one joins',
    async run(fixture) {
      const ann = await one(fixture.getUsers(1));
      const { conversationId, membersMax } = await ann.createGroup([]);
      if (membersMax > GROUP_MAX)
        throw new PrerequisiteError(
          `a group size limit of at most ${GROUP_MAX}; the server's is ${membersMax}`,
        );
      const others = await fixture.getUsers(membersMax);
      const ids = others.map(({ userId }) => userId);
      await ann.call(addMembers, { conversationId, userIds: ids.slice(2) });
      const racing = await Promise.allSettled(
        ids.slice(0, 2).map((id) => ann.call(addMembers, { conversationId, userIds: [id] })),
      );
      assert.deepEqual(racing.map(({ status }) => status).toSorted(), ['fulfilled', 'rejected']);
      const { memberCount } = await ann.call(get, { conversationId });
      assert.equal(memberCount, membersMax);
      const more = { conversationId, userIds: ids };
      assert.equal(await ann.expectRejection(addMembers, more), 'GROUP_FULL');
    },
  },
  {
    number: 49,
    title: 'member removed under traffic -> receives nothing after that row; send -> NOT_A_MEMBER',
    async run(fixture) {
      const [ann, bob, cid] = await three(fixture.getUsers(3));
      const { conversationId } = await ann.createGroup([bob, cid]);
      const live = fixture.transport.open === undefined ? undefined : await bob.online();
      const write = async (): Promise<void> => {
        for (const n of range(1, 40)) await cid.sendText(conversationId, `text ${n}`);
      };
      const [removed] = await Promise.all([
        ann.call(removeMember, { conversationId, userId: bob.userId }),
        write(),
      ]);
      const body = { message: { text: { body: 'x' } } };
      const clientMessageId = crypto.randomUUID();
      const sent = { to: conversationId, clientMessageId, body };
      assert.equal(await bob.expectRejection(send, sent), 'NOT_A_MEMBER');
      assert.equal(await bob.expectRejection(get, { conversationId }), 'NOT_A_MEMBER');
      for (const { sequence } of live?.getRows(conversationId) ?? [])
        assert.ok(sequence <= removed.sequence);
    },
  },
  {
    number: 51,
    title: 'typing -> sent only to focused clients, expires within 6 s',
    async run(fixture) {
      fixture.requireFeatures('typing');
      fixture.requireLive();
      const [ann, bob, cid] = await three(fixture.getUsers(3));
      const { conversationId } = await ann.createGroup([bob, cid]);
      const [a, b, c] = [await ann.online(), await bob.online(), await cid.online()];
      await b.request({ focus: { conversations: [conversationId] } });
      await a.request({ typing: { conversationId, state: 'typing' } });
      const typing = (state: string) => (frame: (typeof b.frames)[number]) =>
        frame.typing?.conversationId === conversationId && frame.typing.state === state;
      const began = await b.waitFor(typing('typing'), 'typing');
      assert.equal(began.typing?.userId, ann.userId);
      await b.waitFor(typing('stopped'), 'the typing indicator to stop', TYPING_MS + 2000);
      assert.ok(!c.frames.some((frame) => frame.typing !== undefined));
    },
  },
];
