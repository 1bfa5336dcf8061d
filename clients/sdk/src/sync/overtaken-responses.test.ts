import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { ANA, BO, ClientFixture, CY } from '../../test/client-fixture.ts';
import { holdResponse } from '../../test/hold-response.ts';
import type { Conversation } from '../conversation-interface.ts';
import type { ConversationResource, ServerFrame } from '../protocol/contract.ts';

interface Request {
  readonly trigger: (
    context: ConversationResource & {
      readonly conversation: Conversation;
      readonly push: (frame: ServerFrame) => void;
    },
  ) => void;
  readonly respond: (resource: ConversationResource) => object;
}

const REQUEST_ID = '00000000-0000-4000-8000-000000000001';
const REQUESTS: Record<string, Request> = {
  'Conversations.Get': {
    trigger: ({ push, conversationId }) =>
      push({ rows: { items: [{ conversationId, epoch: 2, rows: [] }] } }),
    respond: (resource) => resource,
  },
  'Conversations.SetMyState': {
    trigger: ({ conversation }) => conversation.notify('mentions'),
    respond: (resource) => resource,
  },
  'Sync.ListConversations': {
    trigger: ({ push }) => push({ gap: { scope: 'all', reason: 'RESYNC' } }),
    respond: (resource) => ({ conversations: [resource], syncToken: 't9' }),
  },
  'Sync.SyncConversation': {
    trigger: ({ push, conversationId, head = 0 }) =>
      push({ gap: { scope: 'conversation', conversationId, head: head + 1 } }),
    respond: (resource) => ({ conversation: resource }),
  },
};

describe('a response that contains a conversation', () => {
  for (const [method, { trigger, respond }] of Object.entries(REQUESTS))
    it(`to ${method} does not undo a setting that was pushed during the request`, async () => {
      const fixture = new ClientFixture();
      const direct = fixture.server.direct(ANA, BO);
      fixture.server.postMessage(direct, BO, 'hi');
      const conversation = (await fixture.startDevice(ANA)).client.direct(BO);
      const push = (frame: ServerFrame): void => fixture.server.pushToUser(ANA, frame);
      const stale = direct.getResource(ANA);
      const current = { ...stale, me: { ...stale.me, markedUnread: true } };
      let requests = 0;
      fixture.server.onRequest = ({ call }) => {
        if (call?.method !== method) return undefined;
        if (++requests > 1) return { error: { reason: 'BACKEND_UNAVAILABLE' } };
        push({ conversations: { items: [current] } });
        return { result: respond(stale) };
      };
      trigger({ ...stale, push, conversation });
      await fixture.advance(1_000);
      assert.ok(requests > 0);
      assert.equal(conversation.info.get().markedUnread, true);

      fixture.server.onRequest = () => undefined;
      push({ gap: { scope: 'all', reason: 'RESYNC' } });
      await fixture.advance(1_000);
      assert.equal(conversation.info.get().markedUnread, false, 'a later response applies');
    });
});

describe('a delayed response (S23)', () => {
  async function startInGroup() {
    const fixture = new ClientFixture();
    const { server } = fixture;
    const group = server.group(BO, REQUEST_ID, { name: 'Crew', members: [ANA, CY] });
    const { client } = await fixture.startDevice(ANA);
    const conversation = client.conversation(group.id);
    const push = (frame: ServerFrame): void => server.pushToUser(ANA, frame);
    const member = group.members.get(ANA);
    assert.ok(member);
    return {
      fixture,
      server,
      group,
      client,
      conversation,
      push,
      trigger: (method: string) =>
        REQUESTS[method]?.trigger({ ...group.getResource(ANA), push, conversation }),
      promote: () => {
        group.members.set(ANA, { ...member, role: 'admin' });
        server.append(group, BO, { member: { userIds: [ANA] } });
      },
      remove: () => {
        group.members.delete(ANA);
        push({ conversations: { removed: [group.id] } });
      },
      /** Runs the steps in order, and lets the client finish its work after each. */
      run: async (...steps: (() => unknown)[]) => {
        for (const step of steps) {
          step();
          await fixture.advance(400);
        }
      },
    };
  }

  for (const method of Object.keys(REQUESTS))
    for (const [change, role] of [
      ['promote', 'admin'],
      ['remove', undefined],
    ] as const)
      it(`to ${method} does not undo a ${role ? 'role change' : 'removal'}`, async () => {
        const { server, conversation, trigger, run, ...changes } = await startInGroup();
        const release = holdResponse(server, method);
        await run(() => trigger(method), changes[change]);
        const roles = new Set([conversation.info.get().role]);
        conversation.info.subscribe(() => roles.add(conversation.info.get().role));
        await run(release);
        assert.deepEqual([...roles], [role]);
      });

  it('to a new device does not list a conversation that the user has just left', async () => {
    const { fixture, server, remove, run } = await startInGroup();
    const release = holdResponse(server, 'Sync.ListConversations');
    const { client } = await fixture.startDevice(ANA);
    await run(remove, release);
    assert.equal(client.conversations({ filter: 'all' }).get().total, 0);
  });

  for (const method of ['Sync.SyncConversation', 'Sync.ListConversations'])
    it(`to ${method} does not remove a user who was added again`, async () => {
      const { server, client, group, trigger, push, promote, run } = await startInGroup();
      const stale =
        method === 'Sync.SyncConversation'
          ? { error: { reason: 'NOT_A_MEMBER' } }
          : { result: { removed: [group.id] } };
      const release = holdResponse(server, method, stale);
      const removals: unknown[] = [];
      client.on('removed', (event) => removals.push(event));
      const add = (): void => push({ conversations: { items: [group.getResource(ANA)] } });
      await run(() => trigger(method), promote, add, release);
      assert.deepEqual(removals, []);
    });

  it('still applies a new name and role if only a message overtook it', async () => {
    for (const role of ['admin', 'member']) {
      const { server, group, conversation, promote, run } = await startInGroup();
      const release = holdResponse(server, 'Conversations.Get');
      group.name = 'Renamed';
      server.append(group, BO, { update: {} });
      if (role === 'admin') promote();
      await run(
        () => undefined,
        () => server.postMessage(group, BO, 'hi'),
        release,
      );
      assert.partialDeepStrictEqual(conversation.info.get(), { name: 'Renamed', role, unread: 1 });
    }
  });

  it('does not leave the member list outdated', async () => {
    const { server, group, conversation, run } = await startInGroup();
    const { members } = conversation;
    const release = holdResponse(server, 'Conversations.ListMembers');
    const removeCy = (): void => {
      group.members.delete(CY);
      server.append(group, BO, { member: { change: 'removed', userIds: [CY] } });
    };
    await run(() => members.subscribe(() => undefined), removeCy, release);
    assert.deepEqual(members.get().items, [{ userId: BO }, { userId: ANA }]);
  });

  it('does not lower the receipt counts', async () => {
    const { server, group, conversation, run } = await startInGroup();
    const { sequence } = server.postMessage(group, ANA, 'hi');
    const release = holdResponse(server, 'Messages.ListReceipts');
    const receipts = conversation.receipts(sequence);
    await run(
      () => undefined,
      () => server.setMarker(BO, 'read', { conversationId: group.id, sequence }),
      release,
    );
    assert.equal(receipts.get().read, 1);
  });

  it('does not undo a block', async () => {
    const { fixture, server, push, run } = await startInGroup();
    server.features = ['contacts'];
    const release = holdResponse(server, 'Users.ListContacts', { result: { whole: true } });
    const { client } = await fixture.startDevice(ANA);
    const block = { userId: BO, state: 'blocked', updateTimeMs: 5 } as const;
    await run(() => push({ contacts: { items: [block] } }), release);
    assert.equal(client.people.contacts.get().get(BO), 'blocked');
  });
});
