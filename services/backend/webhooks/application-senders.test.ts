import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { NOOP_LOGGER } from '../../../core/observe.ts';
import { waitFor } from '../../../core/testing/wait-for.ts';
import { ApplicationSenders } from './application-senders.ts';
import { createWebhook } from './testing/memory-ledger.ts';

describe("the senders of applications' webhooks", () => {
  it('drain a thousand webhooks while one hangs, and then stop querying', async () => {
    const ids = Array.from({ length: 1_000 }, (_, i) => `whk_${i}`);
    const pending = new Set(ids);
    const rounds: string[] = [];
    const senders = new ApplicationSenders({
      findWebhook: async (id) => (id === 'deleted' ? undefined : createWebhook(id)),
      createSender: () => ({
        isBackingOff: false,
        sendDue: async ({ id }) => {
          rounds.push(id);
          return id === 'hanging'
            ? new Promise<number>(() => undefined)
            : Number(pending.delete(id));
        },
      }),
      log: NOOP_LOGGER,
    });
    senders.start();
    senders.wake(['hanging', 'deleted', ...ids]);
    senders.wake(['hanging']);
    await waitFor(() => pending.size === 0);
    assert.deepEqual(rounds.toSorted(), ['hanging', ...ids, ...ids].toSorted());
  });
});
