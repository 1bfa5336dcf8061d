/** Cases for invitations, guests, messages that users hide for themselves, and features that the operator has disabled. */
import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import type { DescMethodUnary } from '@bufbuild/protobuf';
import { ConversationsService } from '../../proto/gen/parley/client/v1/conversations_pb.ts';
import { MediaService } from '../../proto/gen/parley/client/v1/media_pb.ts';
import { MessagesService } from '../../proto/gen/parley/client/v1/messages_pb.ts';
import { PresenceService } from '../../proto/gen/parley/client/v1/presence_pb.ts';
import { SyncService } from '../../proto/gen/parley/client/v1/sync_pb.ts';
import { AuthService, UsersService } from '../../proto/gen/parley/client/v1/users_pb.ts';
import type { Json } from '../carriers/carrier.ts';
import type { Case } from '../case.ts';
import { Needs } from '../not-judged.ts';
import type { Account } from '../people.ts';
import { textOf } from '../speaker.ts';
import { bodies, one, range, rowsOf, three, two } from './reading.ts';

const { create, get, createInvite, revokeInvite, getInvite, acceptInvite, listMembers } =
  ConversationsService.method;
const { setMyState } = ConversationsService.method;
const { send, list, listReceipts } = MessagesService.method;
const { listConversations, syncConversation } = SyncService.method;

const SCOPE = 'SCOPE_REQUIRED';

/**
 * For each feature, a request that the server must reject if the feature is disabled. The request targets a
 * notes-to-self conversation that has a message at sequence 2.
 */
const SWITCHED: Readonly<Record<string, readonly [DescMethodUnary, (to: string) => Json]>> = {
  edit: [send, (to) => said(to, { edit: { target: { sequence: 2 }, ...textOf('x') } })],
  delete: [send, (to) => said(to, { delete: { target: { sequence: 2 } } })],
  reactions: [
    send,
    (to) => said(to, { reaction: { target: { sequence: 2 }, emoji: '👍', op: 'add' } }),
  ],
  pins: [send, (to) => said(to, { pin: { target: { sequence: 2 }, op: 'add' } })],
  expiry: [
    send,
    (to) => said(to, { message: { text: { body: 'soon over' }, expireAfterMs: 60_000 } }),
  ],
  receipts: [listReceipts, (conversationId) => ({ conversationId, sequence: 2 })],
  groups: [create, () => ({ requestId: randomUUID(), name: 'x' })],
  invites: [createInvite, (conversationId) => ({ conversationId })],
  hide: [setMyState, (conversationId) => ({ conversationId, hide: [2] })],
  guests: [AuthService.method.createGuest, () => ({ inviteCode: 'x', displayName: 'Dora' })],
  profiles: [UsersService.method.updateMe, () => ({ user: { displayName: 'x' } })],
  contacts: [UsersService.method.listContacts, () => ({})],
  presence: [PresenceService.method.get, () => ({ userIds: [] })],
  search: [MessagesService.method.search, () => ({ query: 'x' })],
  media: [MediaService.method.create, () => ({ requestId: randomUUID() })],
};

function said(to: string, body: Json): Json {
  return { to, clientMessageId: randomUUID(), body };
}

export const GROUPS: readonly Case[] = [
  {
    number: 50,
    title: 'two users accept an invitation with usesMax 1 -> only one joins',
    async judge(stage) {
      stage.needsFeatures('invites');
      const [ann, bob, cid] = await three(stage.people(3));
      const { conversationId } = await ann.group([]);
      const { code } = await ann.do(createInvite, { conversationId, usesMax: 1 });
      const racing = await Promise.allSettled(
        [bob, cid].map((each) => each.do(acceptInvite, { code })),
      );
      assert.deepEqual(racing.map(({ status }) => status).toSorted(), ['fulfilled', 'rejected']);
      const { memberCount } = await ann.do(get, { conversationId });
      assert.equal(memberCount, 2);
      const [late, inside] = racing[0]?.status === 'fulfilled' ? [cid, bob] : [bob, cid];
      assert.equal(await late.refused(acceptInvite, { code }), 'INVITE_EXPIRED');
      assert.equal((await inside.do(acceptInvite, { code })).memberCount, 2);
    },
  },
  {
    number: 63,
    title:
      'guest joins by link -> access to that group only, otherwise SCOPE_REQUIRED; link revoked -> signed out',
    async judge(stage) {
      stage.needsFeatures('invites', 'guests');
      const [ann, bob] = await two(stage.people(2));
      const { conversationId } = await ann.group([bob]);
      const { code, inviteId } = await ann.do(createInvite, { conversationId });
      const seen = await ann.do(getInvite, { code });
      assert.deepEqual(seen, { name: 'a group', pictureUrl: '', memberCount: 2, encrypted: false });
      const asked = { inviteCode: code, displayName: 'Dora', requestId: randomUUID() };
      const { tokens, user } = await ann.do(AuthService.method.createGuest, asked);
      assert.equal(user?.kind, 'guest');
      const guest = stage.on(stage.carrier, { ...ann.account, ...tokens } as Account);
      await guest.say(conversationId, 'hello from outside');
      const listed = await guest.do(listConversations);
      assert.deepEqual(
        listed.conversations.map((each) => each.conversationId),
        [conversationId],
      );
      assert.equal(await guest.refused(create, { requestId: randomUUID(), name: 'x' }), SCOPE);
      const alone = said(`direct:${bob.userId}`, textOf('hi'));
      assert.equal(await guest.refused(send, alone), SCOPE);
      assert.equal(await guest.refused(UsersService.method.search, { query: 'a' }), SCOPE);
      const { members } = await bob.do(listMembers, { conversationId });
      assert.equal(members.find(({ userId }) => userId === guest.userId)?.role, 'guest');
      await ann.do(revokeInvite, { conversationId, inviteId });
      assert.equal((await ann.do(get, { conversationId })).memberCount, 2);
      const again = stage.on(stage.carrier, guest.account);
      // Gateways learn of the revocation within two seconds.
      while (!/SESSION_REVOKED/.test(await again.refused(get, { conversationId }).catch(String)))
        await sleep(100);
    },
  },
  {
    number: 64,
    title:
      'user hides or clears messages -> omitted from all responses to that user; others unaffected',
    async judge(stage) {
      stage.needsFeatures('hide');
      const [ann, bob] = await two(stage.people(2));
      const { conversationId } = await ann.group([bob]);
      for (const n of range(2, 5)) await ann.say(conversationId, `line ${n}`);
      await bob.do(setMyState, { conversationId, hide: [5, 3] });
      const seen = ['line 2', 'line 4'];
      const unread = async (): Promise<unknown> => {
        const { me, lastMessage } = await bob.do(get, { conversationId });
        return [me?.unreadCount, lastMessage?.content?.message?.text?.body];
      };
      assert.deepEqual(await bodies(bob, conversationId), seen);
      assert.deepEqual(await unread(), [2, 'line 4']);
      assert.equal(await bob.refused(list, { conversationId, sequence: 3 }), 'MESSAGE_UNKNOWN');
      const all = [
        await bob.do(syncConversation, { conversationId }),
        await bob.do(listConversations, { messages: 20 }),
        await rowsOf(bob, conversationId),
      ];
      assert.doesNotMatch(JSON.stringify(all), /line [35]/);
      await bob.do(setMyState, { conversationId, me: { clearedThrough: 4 } });
      assert.deepEqual(await bodies(bob, conversationId), []);
      assert.deepEqual(await unread(), [0, undefined]);
      await ann.say(conversationId, 'line 6');
      assert.deepEqual(await bodies(bob, conversationId), ['line 6']);
      assert.equal((await bodies(ann, conversationId)).length, 5);
    },
  },
  {
    number: 65,
    title: 'feature disabled -> FEATURE_DISABLED, and not listed in features',
    async judge(stage) {
      const off = Object.keys(SWITCHED).filter((name) => !stage.offers(name));
      if (off.length === 0) throw new Needs('a server with a disabled feature');
      const ann = await one(stage.people(1));
      const { conversationId } = await ann.say(`direct:${ann.userId}`, 'a note');
      await ann.say(conversationId, 'another');
      const told = await Promise.all(
        off.map(async (name) => {
          const [method, request] = SWITCHED[name] ?? assert.fail(name);
          return [name, await ann.refused(method, request(conversationId))];
        }),
      );
      assert.deepEqual(
        told,
        off.map((name) => [name, 'FEATURE_DISABLED']),
      );
    },
  },
];
