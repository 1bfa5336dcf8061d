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

  it('are checked against whole logs while a shard has no leader', async () => {
    const simulation = new Simulation(createSwarm(4, new SimRandom(4).fork('swarm'), ACTS, 1));
    await simulation.run();
    const { length } = await simulation.readAll();
    assert.ok(length > 0);
    for (const node of simulation.cluster.members) {
      node.crash('power');
      node.start();
    }
    assert.equal((await simulation.readAll()).length, length);
  });
});
