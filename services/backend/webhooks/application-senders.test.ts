import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { NOOP_LOGGER } from '../../../core/monitoring/observe.ts';
import { waitFor } from '../../../core/testing/wait-for.ts';
import { VirtualTime } from '../../../core/testing/virtual-time.ts';
import { Job } from '../../../platform/jobs/job.ts';
import { ApplicationSenders } from './application-senders.ts';
import { createWebhook } from './testing/memory-ledger.ts';
import { WEBHOOK_JOB } from './contract.ts';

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
    });
    const run = async (): Promise<void> => undefined;
    senders.start(new Job({ ...WEBHOOK_JOB, timers: new VirtualTime(), log: NOOP_LOGGER, run }));
    senders.wake(['hanging', 'deleted', ...ids]);
    senders.wake(['hanging']);
    await waitFor(() => pending.size === 0);
    assert.deepEqual(rounds.toSorted(), ['hanging', ...ids, ...ids].toSorted());
  });
});
