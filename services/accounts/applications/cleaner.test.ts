import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { NOOP_LOGGER } from '../../../core/monitoring/observe.ts';
import { quarantinedError } from '../../../core/quarantine-error.ts';
import { VirtualTime } from '../../../core/testing/virtual-time.ts';
import { ApplicationCleaner } from './cleaner.ts';

describe('erasing an application', () => {
  it('continues past a conversation that fails, and finishes only once that is deleted too', async () => {
    const time = new VirtualTime();
    const remaining = new Set(['quarantined', 'other']);
    let [isQuarantined, isFinished] = [true, false];
    const item = { application: { id: 1 }, isDeleted: true, postpone: async () => undefined };
    const getCleanupQueue = (isDeleted: boolean) => ({
      findDue: async (skipped: string[]) =>
        isDeleted && !isFinished && skipped.length === 0 ? '1' : undefined,
      claim: async () => ({ item }),
      filterPending: async (keys: string[]) => keys,
    });
    const cleaner = new ApplicationCleaner({
      table: () => ({ getCleanupQueue, write: async () => (isFinished = true) }),
      data: {
        removeSubscriptions: async () => undefined,
        syncHolds: async () => true,
        eraseUsers: async () => true,
        listConversations: () => [...remaining].map((conversation) => [conversation]),
        async deleteConversation(_: number, conversation: string) {
          if (isQuarantined && conversation === 'quarantined')
            throw quarantinedError('conversation');
          remaining.delete(conversation);
        },
      },
      audit: { enqueue: () => undefined },
      probe: { whenExists: () => undefined },
      clock: time,
      timers: time,
      log: NOOP_LOGGER,
    } as never);
    for (const job of cleaner.jobs) job.start();
    await time.advance(30_000);
    assert.deepEqual([[...remaining], isFinished], [['quarantined'], false]);
    isQuarantined = false;
    await time.advance(30_000);
    assert.deepEqual([[...remaining], isFinished], [[], true]);
    await cleaner.stop();
  });
});
