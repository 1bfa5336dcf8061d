import assert from 'node:assert/strict';
import { setImmediate } from 'node:timers/promises';
import { describe, it } from 'mocha';
import { NOOP_LOGGER } from '../../core/monitoring/observe.ts';
import { VirtualTime } from '../../core/testing/virtual-time.ts';
import { DependencyWatch } from './dependency-watch.ts';

/** `unnoticed` has lost a dependency without knowing it, and `silent` gives no vote. */
const STATES = ['healthy', 'database', 'files', 'unnoticed', 'silent'] as const;
type State = (typeof STATES)[number];

/** Returns a function that lets seconds pass, and lists the nodes that are out of rotation. */
function createCluster(states: State[]): (seconds: number) => Promise<number[]> {
  const timers = new VirtualTime();
  const nodes = [...states.keys()];
  const watches: DependencyWatch[] = nodes.map(
    (node) =>
      new DependencyWatch({
        isLost: (dependency) => states[node] === dependency,
        probe: async () => states[node] === 'healthy',
        listPeers: () => nodes.filter((peer) => peer !== node),
        queryPeer: async (peer) =>
          (states[peer] === 'silent' ? undefined : watches[peer])?.canServe() ?? assert.fail(),
        onChange: async () => undefined,
        timers,
        log: NOOP_LOGGER,
      }),
  );
  return async (seconds) => {
    for (let i = 0; i < seconds; i++) {
      timers.advanceSync(1000);
      await setImmediate();
    }
    return nodes.filter((node) => watches[node]?.status.isAlone);
  };
}

describe('readiness after a lost dependency', () => {
  for (const lost of ['database', 'files'] as const)
    it(`ends on a node that alone lacks the ${lost}, until it recovers or the others fail too`, async () => {
      const states: State[] = [lost, 'healthy', 'healthy'];
      const run = createCluster(states);
      assert.deepEqual([await run(2), await run(1)], [[], [0]]);
      states[0] = 'healthy';
      assert.deepEqual(await run(1), []);
      states[0] = lost;
      assert.deepEqual(await run(3), [0]);
      states.fill(lost);
      assert.deepEqual(await run(1), []);
    });

  it('ends on at most one of three nodes, and only if another is healthy', async () => {
    for (const states of STATES.flatMap((a) =>
      STATES.flatMap((b) => STATES.map((c) => [a, b, c])),
    )) {
      const { length } = await createCluster(states)(4);
      assert.ok(length <= (states.includes('healthy') ? 1 : 0), states.join());
    }
    assert.deepEqual(await createCluster(['database'])(4), []);
  });

  it('finds a gateway among many brokers', async () => {
    const brokers = Array.from({ length: 20 }, () => 'silent' as const);
    assert.deepEqual(await createCluster(['files', ...brokers, 'healthy'])(5), [0]);
  });
});
