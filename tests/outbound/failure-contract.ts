/** The tests that every adapter of an external service must pass. Each adapter has a driver in `drivers/`. */
import assert from 'node:assert/strict';
import { afterEach, beforeEach, describe, it } from 'mocha';
import { VirtualTime } from '../../core/testing/virtual-time.ts';
import { MINUTE } from '../../core/units.ts';

/** The driver's mock service reads these values on every request. */
export interface Scenario {
  /** The adapter's clock. Only the test advances it. */
  readonly time: VirtualTime;
  /** The service fails these items with an error that a retry might fix. */
  readonly badItems: Set<string>;
  isDown: boolean;
}

export interface Driver {
  /** Queues an item of its own user. The name consists of lowercase letters and digits. */
  submit(item: string): Promise<void> | void;
  /** Resolves when the adapter has finished the work that is due now. */
  work(): Promise<void>;
  /** `failed` means that the adapter has given up. */
  getState(item: string): Promise<ItemState> | ItemState;
  stop(): Promise<void> | void;
}

export type ItemState = 'pending' | 'done' | 'failed';

export function describeFailureContract(
  name: string,
  start: (scenario: Scenario) => Promise<Driver> | Driver,
): void {
  describe(`failures of an external service: ${name}`, () => {
    let scenario: Scenario;
    let driver: Driver;

    beforeEach(async () => {
      scenario = { time: new VirtualTime(Date.now()), badItems: new Set(), isDown: false };
      driver = await start(scenario);
    });
    afterEach(() => driver.stop());

    async function pass(steps: number, stepMs: number): Promise<void> {
      await driver.work();
      for (let step = 0; step < steps; step++) {
        scenario.time.skip(stepMs);
        await driver.work();
      }
    }

    async function expectState(items: readonly string[], state: ItemState): Promise<void> {
      for (const item of items) assert.equal(await driver.getState(item), state, item);
    }

    it('serves other items behind a run of bad items, and between their retries', async () => {
      for (let i = 0; i < 8; i++) scenario.badItems.add(`bad${i}`);
      for (const item of [...scenario.badItems, 'behind']) await driver.submit(item);
      await pass(10, 1000);
      await expectState(['behind'], 'done');
      await pass(2, 20 * MINUTE);
      await driver.submit('between');
      await pass(9, 100);
      await expectState(['between'], 'done');
      for (const item of scenario.badItems) assert.notEqual(await driver.getState(item), 'done');
    });

    it('keeps every item during an outage, and finishes them after the recovery', async () => {
      const items = ['first', 'second', 'third'];
      scenario.isDown = true;
      for (const item of items) await driver.submit(item);
      await pass(12, 30 * MINUTE);
      await expectState(items, 'pending');
      scenario.isDown = false;
      await pass(15, MINUTE);
      await expectState(items, 'done');
    });
  });
}
