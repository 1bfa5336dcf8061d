// @covers gateways/grpc
import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { FEATURE_LEVEL } from '../../broker/conversation/features.ts';
import { listFixedAndDerivedSeeds } from '../../core/testing/test-seed.ts';
import { SimRandom } from './sim-random.ts';
import { createSwarm, type Swarm } from './swarm.ts';
import { Simulation } from './simulation.ts';

const SEEDS = 3;

function createPublisherSwarm(seed: number, nodes: number): Swarm {
  const swarm = createSwarm(seed, new SimRandom(seed).fork('swarm'), 20, nodes);
  const kinds = ['kill', 'power-cut', 'link-cut', 'gateway-kill'] as const;
  const faults = kinds.map((kind, i) => ({ kind, atMs: (swarm.chaosMs * (i + 1)) / 5, seed }));
  return { ...swarm, sdkShare: 0, isAboutPhones: false, publishBursts: 3, faults };
}

describe('a simulated service that retries pipelined publishes', () => {
  for (const nodes of [1, 3])
    it(`stores each message once through broken streams and crashes (nodes: ${nodes})`, async () => {
      let breaks = 0;
      for (const seed of listFixedAndDerivedSeeds(SEEDS)) {
        const { violations, counts } = await new Simulation(
          createPublisherSwarm(seed, nodes),
        ).run();
        assert.deepEqual(violations, [], `seed ${seed}`);
        breaks += counts['publishBreaks'] ?? 0;
      }
      assert.ok(breaks >= SEEDS, `only ${breaks} streams broke`);
    });

  it('stores duplicates at a feature level without recent ids, and the checker reports them', async () => {
    const swarm = createPublisherSwarm(1, 1);
    const settings = { ...swarm.node.settings, featureLevel: FEATURE_LEVEL.hardening - 1 };
    const { violations } = await new Simulation({
      ...swarm,
      node: { ...swarm.node, settings },
    }).run();
    assert.match(violations.join('\n'), /^duplicate: /m);
  });
});
