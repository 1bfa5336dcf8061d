import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { ApplicationWork } from '../../../api/admission/application-work.ts';
import { SERVER_METHODS } from '../../../api/codecs/server-methods.ts';
import type { ApplicationId } from '../../../core/rules/application.ts';
import { REAL_CLOCK, REAL_TIMERS } from '../../../platform/system/real-time.ts';
import { getWorkContext } from '../../../platform/system/work-context.ts';
import { VirtualTime } from '../../../core/testing/virtual-time.ts';
import { CallScheduler } from './call-scheduler.ts';
import { pauseAfter } from '../../../platform/system/time-slices.ts';

describe('concurrent calls of one application', () => {
  it('still send after reads have used up their budget with the stores’ time', async () => {
    const time = new VirtualTime();
    const limits = {
      rateLimits: 'on',
      frameRate: 1,
      requestRate: 1,
      applicationWorkRate: 1e6,
    } as const;
    const work = new ApplicationWork({ limits, clock: time, timers: time });
    work.activity.recordClient(Infinity);
    const scheduler = new CallScheduler(work);
    const run = (name: string, costUs = 0): Promise<void> =>
      scheduler.run(
        7 as ApplicationId,
        SERVER_METHODS.find(({ descriptor }) => descriptor.name === name) ?? assert.fail(),
        async () => getWorkContext().chargeQuery?.(costUs),
      );
    await run('GetMessage', 10e6);
    await assert.rejects(run('GetMessage'), { reason: 'RATE_LIMITED' });
    await run('SendMessage');
  });

  for (const isAlone of [false, true])
    it(`let the event loop run between their slices, even ${isAlone ? 'alone' : 'with no time left to pause'}`, async () => {
      const limits = {
        rateLimits: 'on',
        frameRate: 1,
        requestRate: 1,
        applicationWorkRate: 1e6,
      } as const;
      const work = new ApplicationWork({ limits, clock: REAL_CLOCK, timers: REAL_TIMERS });
      if (!isAlone) work.activity.recordClient(Infinity);
      const scheduler = new CallScheduler(work);
      const method = SERVER_METHODS.find(
        ({ descriptor }) => descriptor.name === 'BatchSendMessages',
      );
      let [slices, mostSlices] = [0, 0];
      let iteration = setImmediate(function reset() {
        slices = 0;
        iteration = setImmediate(reset);
      });
      const call = async (): Promise<void> => {
        for (let i = 0; i < 3; i++) {
          await pauseAfter(1000, Infinity);
          mostSlices = Math.max(mostSlices, ++slices);
        }
      };
      await Promise.all(
        Array.from({ length: 8 }, () =>
          scheduler.run(7 as ApplicationId, method ?? assert.fail(), call),
        ),
      ).finally(() => clearImmediate(iteration));
      assert.equal(mostSlices, 1);
    });
});
