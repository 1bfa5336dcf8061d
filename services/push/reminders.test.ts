import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { encodeId, groupConversationRaw } from '../../core/ids.ts';
import { VirtualTime } from '../../core/testing/virtual-time.ts';
import type { Conversations } from '../../platform/broker-client/broker-queries.ts';
import { getCodec } from '../../proto/codec.ts';
import { MessageSchema } from '../../proto/gen/parley/v1/types_pb.ts';
import { NoticeFetcher } from './notice-fetcher.ts';
import { loadReminderText } from './reminders.ts';

const GENERIC = 'You asked to be reminded about a message.';

function loadText(getConversation: () => Promise<object>): Promise<string> {
  const user = new Uint8Array(16).fill(1);
  const conversation = groupConversationRaw(user, user);
  const messages = [{ sequence: 1, content: { message: { text: { body: 'the plan' } } } }];
  const notices = [{ conversation, messages, members: [{ user, historyFrom: 1 }] }];
  const broker = {
    getConversation,
    getShard: () => 0,
    queryNotices: async () => ({ notices, answered: 1 }),
  };
  const custom = { schema: 'parley.reminder/1', data: btoa(`${encodeId('cnv', conversation)}/1`) };
  const message = getCodec(MessageSchema).fromJson({ content: { message: { custom } } });
  const fetcher = new NoticeFetcher(broker as unknown as Conversations, new VirtualTime());
  return loadReminderText(fetcher, { conversation, user, message });
}

describe('the text of a reminder', () => {
  it('quotes its message only if the message is known to be visible in an unencrypted chat', async () => {
    assert.equal(await loadText(async () => ({ me: { hidden: [2] } })), 'the plan');
    assert.equal(await loadText(async () => ({ me: { hidden: [1] } })), GENERIC);
    assert.equal(await loadText(async () => ({ encryption: 'mls' })), GENERIC);
    assert.equal(await loadText(() => Promise.reject(new Error('unavailable'))), GENERIC);
  });
});
