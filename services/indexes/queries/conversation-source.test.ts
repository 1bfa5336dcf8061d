import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { BUILT_IN } from '../../../core/application.ts';
import { ConversationSource } from './conversation-source.ts';

type Options = ConstructorParameters<typeof ConversationSource>[0];

describe('the conversation source', () => {
  it('fails instead of skipping a conversation whose leader does not report its founders', async () => {
    const details = { application: BUILT_IN, key: '', founderUserIds: [] };
    const options = { broker: { readDetails: async () => details } };
    const source = new ConversationSource(options as unknown as Options);
    await assert.rejects(source.read([new Uint8Array(16)]).next(), { reason: 'SHARD_UNAVAILABLE' });
  });
});
