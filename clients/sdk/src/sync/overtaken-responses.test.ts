import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { ANA, BO, ClientFixture } from '../../test/client-fixture.ts';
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
