import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { BUILT_IN } from '../../../core/rules/application.ts';
import { ConversationSource } from './conversation-source.ts';

type Options = ConstructorParameters<typeof ConversationSource>[0];

describe('the conversation source', () => {
  it('yields empty batches, so that a long scan without matches shows progress', async () => {
    const source = new ConversationSource({
      shards: 1,
      broker: { readDetails: async () => ({ application: BUILT_IN }) },
      journal: {
        stored: async () => ({ conversations: new Uint8Array(), through: 0 }),
        readChanges: async () => ({ conversations: new Uint8Array(16) }),
      },
    } as unknown as Options);
    assert.deepEqual(await source.listAll(1).next(), { done: false, value: [] });
  });
});
