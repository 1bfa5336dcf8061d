// @covers broker/runtime/archive storage-engine/archive
/** Runs the usual simulations and their checks while history moves to an unreliable archive and back. */
import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import type { ArchiveOptions } from '../../broker/runtime/archive/archiver.ts';
import { MemoryArchive } from '../../broker/runtime/testing/memory-archive.ts';
import { IS_SOAK } from '../../core/testing/soak.ts';
import { listFixedAndDerivedSeeds } from '../../core/testing/test-seed.ts';
import { SimRandom } from './sim-random.ts';
import { Simulation } from './simulation.ts';
import { withSplits } from './split-faults.ts';
import { createSwarm, withEngine } from './swarm.ts';
import type { Scope } from './virtual-time.ts';

const SEEDS = IS_SOAK ? 40 : 6;
/** Additional seeds that also split the shards. */
const SPLIT_SEEDS = IS_SOAK ? 10 : 2;
const ACTS = 100;

function createSimulation(seed: number, archive: MemoryArchive): Simulation {
  const random = new SimRandom(seed).fork('archive');
  const plain = createSwarm(seed, new SimRandom(seed).fork('swarm'), ACTS, seed % 2 === 0 ? 3 : 1);
  const unsplit = seed % 5 === 0 ? withEngine(plain) : plain;
  const isSplit = (seed - 1) % (SEEDS + SPLIT_SEEDS) >= SEEDS;
  const swarm = isSplit ? withSplits(plain) : unsplit;
  const delayMaxMs = random.pick([1, 20]);
  const createHistory = (scope: Scope): ArchiveOptions => ({
    archive: archive.connect((run) => scope.after(random.unit() * delayMaxMs, run)),
    mode: random.chance(0.2) ? 'recall' : 'archive',
    afterMs: 250,
    segmentRows: 3,
    keptRows: 1,
  });
  const limits = { ...swarm.node.limits, hotTailBytesMax: 2048 };
  const simulation = new Simulation({ ...swarm, node: { ...swarm.node, limits, createHistory } });
  const outages = simulation.time.createScope('archive');
  const startMs = random.unit() * swarm.chaosMs;
  outages.after(startMs, () => (archive.isDown = true));
  outages.after(Math.min(swarm.chaosMs, startMs + 1500), () => (archive.isDown = false));
  return simulation;
}

describe('a simulation with a history archive', () => {
  it('holds every invariant through crashes, outages, recalls, splits and state transfers', async () => {
    const violations: string[] = [];
    let [segments, transfers] = [0, 0];
    for (const seed of listFixedAndDerivedSeeds(SEEDS + SPLIT_SEEDS)) {
      const archive = new MemoryArchive();
      const outcome = await createSimulation(seed, archive).run();
      violations.push(...outcome.violations.map((what) => `seed ${seed}: ${what}`));
      segments += archive.records.size;
      transfers += outcome.counts['transfers'] ?? 0;
    }
    assert.deepEqual(violations, []);
    assert.ok(
      segments > 5 * SEEDS && transfers > 0,
      `${segments} segments, ${transfers} transfers`,
    );
  });
});
