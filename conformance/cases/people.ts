/** Cases for relationships between users: friends, blocks and reports. */
import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { ConversationsService } from '../../proto/gen/parley/client/v1/conversations_pb.ts';
import { MessagesService } from '../../proto/gen/parley/client/v1/messages_pb.ts';
import { ReportsService, UsersService } from '../../proto/gen/parley/client/v1/users_pb.ts';
import type { Json } from '../carriers/carrier.ts';
import type { Case } from '../case.ts';
import type { Connection } from '../connection.ts';
import { Needs } from '../not-judged.ts';
import { textOf, type Speaker } from '../speaker.ts';
import type { Stage } from '../stage.ts';
import { three, two } from './reading.ts';

const { send, report } = MessagesService.method;
const { create, get: getConversation } = ConversationsService.method;
const { get, setContact, listContacts, updateMe } = UsersService.method;
const { create: makeReport } = ReportsService.method;
/** The time within which a change must be visible on other devices and other nodes. */
const SOON_MS = 10_000;

function needs(stage: Stage, ...wanted: readonly string[]): void {
  const { features } = stage.server.meta;
  const missing = wanted.find((name) => !Array.isArray(features) || !features.includes(name));
  if (missing !== undefined) throw new Needs(`a server that supports ${missing}`);
}

async function set(speaker: Speaker, other: Speaker, state: string): Promise<void> {
  const contact = await speaker.do(setContact, { userId: other.userId, state });
  assert.deepEqual([contact.userId, contact.state], [other.userId, state]);
}

function message(to: string, body: Json = textOf('hi')): Json {
  return { to, clientMessageId: randomUUID(), body };
}

/** Returns the user's presence status as last reported to the watcher. */
function seen(watcher: Connection, userId: string): string | undefined {
  const told = watcher.frames.flatMap(({ presence }) => presence?.users ?? []);
  return told.findLast((user) => user.userId === userId)?.status;
}

function told(watcher: Connection, userId: string, status: string): Promise<unknown> {
  return watcher.until(() => seen(watcher, userId) === status, `${userId} is ${status}`, SOON_MS);
}

export const PEOPLE: readonly Case[] = [
  {
    number: 66,
    title:
      'one user blocks the other in a DM -> BLOCKED both ways, except deletions; unblocked -> both can send',
    async judge(stage) {
      needs(stage, 'contacts');
      const [ann, bob] = await two(stage.strangers(2));
      const [toAnn, toBob] = [`direct:${ann.userId}`, `direct:${bob.userId}`];
      await set(ann, bob, 'blocked');
      assert.equal(await bob.refused(send, message(toAnn)), 'BLOCKED', 'before any message');
      await set(ann, bob, 'none');
      const { sequence } = await bob.say(toAnn, 'first');
      const group = await ann.group([bob]);
      await set(ann, bob, 'blocked');
      assert.equal(await bob.refused(send, message(toAnn)), 'BLOCKED');
      assert.equal(await ann.refused(send, message(toBob)), 'BLOCKED');
      await bob.write(toAnn, { delete: { target: { sequence } } });
      await bob.say(group.conversationId, 'here I may');
      const another = { requestId: randomUUID(), name: 'a way around', members: [ann.userId] };
      assert.equal(await bob.refused(create, another), 'BLOCKED');
      await set(ann, bob, 'friend');
      await bob.say(toAnn, 'again');
      await ann.say(toBob, 'again');
    },
  },
  {
    number: 67,
    title: 'blocked user -> sees no typing, sees the blocker as offline, gets no new receipts',
    async judge(stage) {
      stage.needsLive();
      needs(stage, 'contacts', 'presence', 'typing');
      const [ann, bob] = await two(stage.strangers(2));
      const [atAnn, atBob] = [await ann.online(), await bob.online()];
      const [toAnn, toBob] = [`direct:${ann.userId}`, `direct:${bob.userId}`];
      const { commit } = await atBob.say(toAnn, 'hello?');
      const { conversationId = '' } = commit ?? {};
      await atBob.ask({ focus: { conversations: [conversationId], users: [ann.userId] } });
      await told(atBob, ann.userId, 'online');
      await set(ann, bob, 'blocked');
      await told(atBob, ann.userId, 'offline');
      const before = atBob.frames.length;
      await atAnn.ask({ typing: { conversationId: toBob, state: 'typing' } });
      await ann.do(report, { read: [{ conversationId, epoch: atAnn.epoch, sequence: 1 }] });
      const { peerReadThrough } = await bob.do(getConversation, { conversationId });
      assert.equal(peerReadThrough, 0);
      const later = atBob.frames.slice(before);
      assert.ok(later.every(({ typing, receipts }) => typing === undefined && !receipts?.peer));
      await set(ann, bob, 'none');
      await told(atBob, ann.userId, 'online');
      const after = await bob.do(getConversation, { conversationId });
      assert.equal(after.peerReadThrough, 1);
    },
  },
  {
    number: 68,
    title:
      'contact set on one device -> the other is notified; an offline device fetches the changes',
    async judge(stage) {
      needs(stage, 'contacts');
      const [ann, bob, cid] = await three(stage.strangers(3));
      const laptop = await stage.device(ann);
      await set(ann, bob, 'friend');
      const first = await laptop.do(listContacts);
      assert.deepEqual(
        first.contacts.map(({ userId, state }) => [userId, state]),
        [[bob.userId, 'friend']],
      );
      const live = stage.carrier.open === undefined ? undefined : await laptop.online();
      await set(ann, cid, 'blocked');
      await set(ann, bob, 'none');
      await live?.until(
        ({ contacts }) => contacts?.items.some(({ userId }) => userId === cid.userId) === true,
        'the new contact notification',
        SOON_MS,
      );
      const next = await laptop.do(listContacts, { since: first.syncToken });
      const states = Object.fromEntries(next.contacts.map(({ userId, state }) => [userId, state]));
      assert.deepEqual(states, { [bob.userId]: 'none', [cid.userId]: 'blocked' });
    },
  },
  {
    number: 69,
    title:
      'last seen limited to contacts -> visible to friends, but not to strangers or blocked users',
    async judge(stage) {
      needs(stage, 'contacts');
      const [ann, bob, cid] = await three(stage.strangers(3));
      await ann.do(updateMe, { user: { privacy: { lastSeen: 'contacts' } } });
      await set(ann, bob, 'friend');
      await ann.do(get, { userId: 'me' });
      const lastSeen = async (speaker: Speaker): Promise<unknown> =>
        (await speaker.do(get, { userId: ann.userId })).lastSeenTimeMs;
      const deadline = performance.now() + SOON_MS;
      while ((await lastSeen(bob)) === undefined && performance.now() < deadline);
      assert.ok((await lastSeen(bob)) !== undefined);
      assert.equal(await lastSeen(cid), undefined);
      await set(ann, bob, 'blocked');
      assert.equal(await lastSeen(bob), undefined);
    },
  },
  {
    number: 70,
    title:
      'name changed -> clients watching the user are notified within seconds and read the new name',
    async judge(stage) {
      stage.needsLive();
      needs(stage, 'presence', 'profiles');
      const [ann, bob] = await two(stage.strangers(2));
      const watcher = await bob.online();
      await watcher.say(`direct:${ann.userId}`, 'who are you?');
      await watcher.ask({ focus: { users: [ann.userId] } });
      const isAnn = (user: { userId: string }): boolean => user.userId === ann.userId;
      await watcher.until(
        ({ presence }) => presence?.users.some(isAnn) === true,
        "the user's presence",
      );
      const { updateTimeMs } = await ann.do(updateMe, { user: { displayName: 'Ann the Second' } });
      await watcher.until(
        ({ presence }) =>
          presence?.users.some((user) => isAnn(user) && user.updateTimeMs >= updateTimeMs) === true,
        'the name change notification',
        SOON_MS,
      );
      const { displayName } = await bob.do(get, { userId: ann.userId });
      assert.equal(displayName, 'Ann the Second');
    },
  },
  {
    number: 71,
    title:
      'message reported twice with one requestId -> same report; own, deleted or unreadable messages rejected',
    async judge(stage) {
      needs(stage, 'reports');
      const [ann, bob, cid] = await three(stage.people(3));
      const { conversationId } = await ann.group([bob]);
      const bad = await bob.say(conversationId, 'buy this');
      const own = await ann.say(conversationId, 'no');
      const about = (sequence: number): Json => ({
        requestId: randomUUID(),
        conversationId,
        sequences: [sequence],
        text: 'spam',
      });
      const request = about(bad.sequence);
      const { reportId } = await ann.do(makeReport, request);
      assert.equal((await ann.do(makeReport, request)).reportId, reportId);
      assert.equal(await ann.refused(makeReport, about(own.sequence)), 'BAD_FIELD');
      assert.equal(await cid.refused(makeReport, about(bad.sequence)), 'CONVERSATION_UNKNOWN');
      await bob.write(conversationId, { delete: { target: { sequence: bad.sequence } } });
      assert.equal(await ann.refused(makeReport, about(bad.sequence)), 'TARGET_DELETED');
    },
  },
];
