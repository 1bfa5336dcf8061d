import assert from 'node:assert/strict';
import { beforeEach, describe, it } from 'mocha';
import { BUILT_IN, type ApplicationId } from '../../core/rules/application.ts';
import { VirtualTime } from '../../core/testing/virtual-time.ts';
import { ApplicationWork } from './application-work.ts';
import { ACTIVE_MS, NodeActivity } from './node-activity.ts';

const SHOP = 7 as ApplicationId;
const LIMITS = {
  rateLimits: 'on',
  frameRate: 1,
  requestRate: 1,
  applicationWorkRate: 1e6,
} as const;
const HUGE_COST = 1e9;

describe("an application's work budget", () => {
  let time: VirtualTime;
  let work: ApplicationWork;
  beforeEach(() => {
    time = new VirtualTime();
    work = new ApplicationWork({ limits: LIMITS, clock: time, timers: time });
  });

  it('does not count the work that was done alone', () => {
    work.chargeApplication(SHOP, HUGE_COST);
    work.chargeApplication(SHOP, HUGE_COST);
    work.activity.recordClient();
    assert.equal(work.isInDebt(SHOP), false);
  });

  for (const [name, request] of Object.entries({
    "a gateway's client": (): void => new NodeActivity(time, work.activity.memory).recordClient(),
    'another application': (): void => work.chargeApplication(8 as ApplicationId, 1),
    'the built-in application': (): void => work.chargeApplication(BUILT_IN, 1),
  }))
    it(`applies while ${name} is active`, async () => {
      request();
      work.chargeApplication(SHOP, HUGE_COST);
      await time.advance(ACTIVE_MS - 1);
      await assert.rejects(work.waitForApplication(SHOP), { reason: 'RATE_LIMITED' });
      await time.advance(1);
      assert.equal(work.isInDebt(SHOP), false);
      await Promise.all([work.waitForApplication(SHOP), time.advance(1000)]);
      request();
      assert.equal(work.isInDebt(SHOP), true);
    });
});
