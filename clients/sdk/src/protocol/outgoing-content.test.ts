import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { createPlaintextPort } from './content-port.ts';

describe('outgoing content', () => {
  it('never includes the topic of an encrypted group', async () => {
    const port = createPlaintextPort(() => true);
    await assert.rejects(
      async () => port.intercept('Conversations.Update', { conversation: { topic: 'secret' } }),
      { reason: 'ENCRYPTION_MISMATCH' },
    );
  });
});
