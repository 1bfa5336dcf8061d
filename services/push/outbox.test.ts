import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { NOOP_LOGGER } from '../../core/monitoring/observe.ts';
import { VirtualTime } from '../../core/testing/virtual-time.ts';
import type { PushResult } from './contract.ts';
import { TEST_MESSAGE } from './notice-text.ts';
import { Outbox, type OutboxOptions } from './outbox.ts';

const REJECTED: PushResult = { is: 'later', text: '503' };
const ACCEPTED: PushResult = { is: 'taken', text: '200' };

/** Sends one notification once for each result. */
async function countUndelivered(results: PushResult[], isConcurrent: boolean): Promise<number> {
  const time = new VirtualTime();
  const pending = [...results];
  const outbox = new Outbox({
    tables: { add: async () => new Set() },
    sender: { send: async () => pending.shift() },
    random: { unit: () => 0 },
    clock: time,
    timers: time,
    log: NOOP_LOGGER,
  } as unknown as OutboxOptions);
  for (const _ of results) {
    const timeMs = time.nowMs();
    outbox.send(
      { device: 'phone', user: 'ana', conversation: 'crew', sequence: 2, kind: 'message', timeMs },
      { device: 'phone', provider: 'fcm', token: 'token', preview: 'full' },
      TEST_MESSAGE,
    );
    if (!isConcurrent) await time.advance(1000);
  }
  await time.advance(5000);
  assert.deepEqual(pending, []);
  return outbox.undelivered.size;
}

describe('the push outbox', () => {
  for (const isConcurrent of [true, false])
    it(`reports only the last of two ${isConcurrent ? 'concurrent' : 'consecutive'} attempts as undelivered`, async () => {
      assert.equal(await countUndelivered([REJECTED, ACCEPTED], isConcurrent), 0);
      assert.equal(await countUndelivered([REJECTED, REJECTED], isConcurrent), 1);
    });
});
