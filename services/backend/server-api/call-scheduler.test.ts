import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { ApplicationWork } from '../../../api/admission/application-work.ts';
import { SERVER_METHODS } from '../../../api/codecs/server-methods.ts';
import type { ApplicationId } from '../../../core/rules/application.ts';
import { REAL_CLOCK, REAL_TIMERS } from '../../../platform/system/real-time.ts';
import { CallScheduler } from './call-scheduler.ts';
import { pauseAfter } from '../../../platform/system/time-slices.ts';

describe('concurrent calls of one application', () => {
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
