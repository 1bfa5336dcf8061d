// @covers tests/checker
/**
 * Checks that the simulation detects a broken node. Each deliberately faulty component must be caught within a few
 * runs, by the check for the guarantee that it violates.
 */
import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { IS_SOAK } from '../../core/testing/soak.ts';
import { SimRandom } from './sim-random.ts';
import { createSwarm, type Swarm } from './swarm.ts';
import * as twins from './mutants.ts';
import { Simulation, type Outcome } from './simulation.ts';

/** A skipped sync matters in only about a third of the runs. Each test stops at its first detection. */
const RUNS_MAX = 40;
const ACTS = 60;

/** The only injected faults are power failures, so any violation must be caused by the faulty component. */
function createPowerCutSwarm(seed: number, nodes = 1): Swarm {
  const made = createSwarm(seed, new SimRandom(seed).fork('swarm'), ACTS, nodes);
  const cut = { kind: 'power-cut', atMs: made.chaosMs / 2, seed } as const;
  return {
    ...made,
    sdkShare: 0,
    isAboutPhones: false,
    publishBursts: 0,
    users: 4,
    devicesEach: 2,
    faults: [cut],
  };
}

const BROKEN: readonly {
  readonly name: string;
  readonly twin: (seed: number) => twins.Mutant;
  readonly seenAs: RegExp;
}[] = [
  {
    name: 'acknowledges before it syncs',
    twin: twins.acknowledgesUnsynced,
    // Recovery itself detects most cases, because the log records how far it was synced.
    seenAs: /^lost|^wrong-answer|did not come up/,
  },
  { name: 'loses the end of its log', twin: twins.losesTail, seenAs: /^lost|^replicas-differ/ },
  { name: 'applies a send twice', twin: twins.appliesTwice, seenAs: /^duplicate/ },
  { name: 'applies sends in another order', twin: twins.reorders, seenAs: /^wrong-answer/ },
  {
    name: 'replays its log in another order',
    twin: twins.replaysOutOfOrder,
    seenAs: /^replicas-differ|^wrong-answer|^lost/,
  },
  { name: 'lets marks fall', twin: twins.regressesMarkers, seenAs: /^mark-falls/ },
  {
    name: 'delivers to who was removed',
    twin: twins.deliversToFormerMembers,
    seenAs: /^not his|^shown-after-removal/,
  },
  {
    name: 'serves what was deleted',
    twin: twins.servesDeletedText,
    seenAs: /^deleted-served|it was deleted/,
  },
];

describe('deliberately faulty components in the simulation', () => {
  for (const { name, twin, seenAs } of BROKEN)
    it(`a node that ${name} is detected`, async () => {
      const seen: string[] = [];
      for (let seed = 1; seed <= RUNS_MAX; seed++) {
        const { violations } = await new Simulation(
          createPowerCutSwarm(seed),
          undefined,
          twin(seed),
        ).run();
        if (violations.some((violation) => seenAs.test(violation))) return;
        seen.push(...violations);
      }
      assert.fail(`not in ${RUNS_MAX} worlds; seen instead: ${seen.slice(0, 5).join('; ')}`);
    });

  it('a log that appends a send twice is not treated as broken, and nothing appears twice', async () => {
    for (let seed = 1; seed <= 4; seed++) {
      const { violations } = await new Simulation(
        createPowerCutSwarm(seed),
        undefined,
        twins.duplicatesSends(seed),
      ).run();
      assert.deepEqual(violations, [], `seed ${seed}`);
    }
  });

  it('a leader that needs all its replicas is detected by the availability check alone', async () => {
    const run = async (mutant: twins.Mutant): Promise<Outcome> => {
      const swarm = createPowerCutSwarm(1, 3);
      const limits = { ...swarm.node.limits, shards: 1, tickMs: 100 };
      const node = { ...swarm.node, limits };
      const quiet = { ...swarm, node, users: 2, acts: 0, chaosMs: 30_000, faults: [] };
      const simulation = new Simulation({ ...quiet, gateways: 1 }, undefined, mutant);
      const third = simulation.cluster.nodes[2];
      const operator = simulation.time.createScope('operator');
      // By then the shard has moved to its preferred leader.
      operator.after(13_000, () => simulation.faults.crash('kill', quiet.chaosMs, third));
      return simulation.run();
    };
    const { violations } = await run(twins.needsAllReplicas());
    assert.deepEqual(
      violations.map((violation) => violation.split(' through')[0]),
      ['unavailable: a send to shard 0'],
    );
    const correct = await run({});
    assert.deepEqual(correct.violations, []);
    assert.ok((correct.counts['degradedProbes'] ?? 0) > 0);
  });

  if (IS_SOAK)
    it('a replica that applies entries differently from the others is detected', async () => {
      const seen: string[] = [];
      for (let seed = 1; seed <= 4; seed++) {
        const weakness = { ...twins.regressesMarkers(seed), at: 2 };
        const { violations } = await new Simulation(
          createPowerCutSwarm(seed, 3),
          undefined,
          weakness,
        ).run();
        if (violations.some((violation) => /^replica \d holds other/.test(violation))) return;
        seen.push(...violations);
      }
      assert.fail(`seen instead: ${seen.slice(0, 5).join('; ')}`);
    });

  it('the same runs with correct components have no violations', async () => {
    for (let seed = 1; seed <= 4; seed++)
      assert.deepEqual(
        (await new Simulation(createPowerCutSwarm(seed)).run()).violations,
        [],
        `seed ${seed}`,
      );
  });
});
