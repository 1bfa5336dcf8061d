// @covers broker/runtime/split broker/placement
/** Splits shards in the simulator while processes are killed. sim.soak.test.ts runs more seeds. */
import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { SimRandom } from './sim-random.ts';
import { Simulation } from './simulation.ts';
import { withSplits } from './split-faults.ts';
import { createSwarm, withScopedRoutes } from './swarm.ts';

const ACTS = 80;

describe('shard splits in the simulation', () => {
  for (const nodes of [1, 3])
    for (const seed of [4, 5])
      it(`violate no guarantee on ${nodes} nodes with seed ${seed}`, async () => {
        const swarm = withSplits(createSwarm(seed, new SimRandom(seed).fork('swarm'), ACTS, nodes));
        const simulation = new Simulation(swarm);
        assert.deepEqual((await simulation.run()).violations, []);
        assert.ok(simulation.cluster.shards.length > swarm.node.limits.shards);
      });

  it('violate no guarantee with scoped routes', async () => {
    const swarm = withSplits(createSwarm(6, new SimRandom(6).fork('swarm'), ACTS, 5));
    const simulation = new Simulation(withScopedRoutes(swarm));
    assert.deepEqual((await simulation.run()).violations, []);
    assert.ok(simulation.cluster.shards.length > swarm.node.limits.shards);
  });
});
