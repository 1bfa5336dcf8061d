// @covers gateways/live/protocol/sync-progress gateways/live/check-policy api/sync broker/service/sync-reads
/** The work that idle and reconnecting users cause. */
import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { CHECK_INTERVAL_MS } from '../../api/validation/limits.ts';
import { encodeUuid } from '../../core/ids.ts';
import type { Slab } from '../../core/wire/record.ts';
import { TEST_SEED } from '../../core/testing/test-seed.ts';
import { createCaseSwarm } from './case-world.ts';
import { ScaleDevice } from './scale-device.ts';
import { countSlab, createCost } from './scale-meter.ts';
import { simulateScale } from './scale-world.ts';
import { Simulation } from './simulation.ts';

const PERIODS_PER_HOUR = 3_600_000 / CHECK_INTERVAL_MS;

describe('idle users', () => {
  it('cause 2% or less of the queries of periodic checks, and then resume without repeats', async () => {
    let cost = createCost();
    const copySlab = (slab: Slab): ArrayBuffer => {
      countSlab(cost, slab);
      return slab.buffer.slice(0, slab.used);
    };
    const swarm = createCaseSwarm({ seed: TEST_SEED, nodes: 3, shards: 2, trace: undefined });
    // Slow heartbeats make the idle hour cheap to simulate.
    const limits = { ...swarm.node.limits, tickMs: 250, flushIntervalMs: 15_000 };
    const world = new Simulation({
      ...swarm,
      users: 0,
      gateways: 1,
      node: { ...swarm.node, limits, copySlab },
    });
    const [host = assert.fail()] = world.gateways;
    const devices = Array.from({ length: 100 }, (_, i) => new ScaleDevice(world, host, `user${i}`));
    const run = async (
      ms: number,
      act?: (device: ScaleDevice, i: number) => void,
    ): Promise<Record<string, number>> => {
      cost = createCost();
      for (const [i, device] of devices.entries()) act?.(device, i);
      await world.time.runUntil(world.time.nowMs + ms);
      assert.deepEqual(world.violations, []);
      assert.ok(devices.every(({ isSettled }) => isSettled));
      return cost.byKind;
    };
    const send = (device: ScaleDevice, i: number): void =>
      device.send(
        `direct:${devices.at(i - 1)?.account.userId}`,
        encodeUuid(world.random.uuid()),
        'hello',
      );
    world.start();
    await run(60_000);
    await run(2000, (device) => device.connect('list'));
    // The new conversations make every connection run one check.
    const perPeriod = (await run(CHECK_INTERVAL_MS + 20_000, send))['Link.Changed'] ?? 0;
    assert.ok(perPeriod >= devices.length);
    await run(2000, send);
    const queries = (await run(3_600_000))['Link.Changed'] ?? 0;
    process.stdout.write(
      `NOTE an idle hour took ${queries} of ${PERIODS_PER_HOUR * perPeriod} queries\n`,
    );
    assert.ok(queries > 0 && queries <= 0.02 * PERIODS_PER_HOUR * perPeriod);
    await run(1000, (device) => device.disconnect());
    const resumes = await run(2000, (device) => device.connect('resume'));
    assert.deepEqual(
      [resumes['Link.Directory'], resumes['Link.Views']],
      [devices.length, undefined],
    );
  });

  it('resume on eight nodes with at most 80 records', async () => {
    const { resume } = await simulateScale({ nodes: 8, messagesPerNode: 1 });
    process.stdout.write(`NOTE a resume took ${resume.records} records\n`);
    assert.ok(resume.records <= 80, JSON.stringify(resume));
  });
});
