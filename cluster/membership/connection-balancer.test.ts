import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { NOOP_LOGGER } from '../../core/monitoring/observe.ts';
import { VirtualTime } from '../../core/testing/virtual-time.ts';
import { computeLoad } from '../../gateways/rest/gateway-list.ts';
import { ConnectionBalancer } from './connection-balancer.ts';

/** Returns the node at which a client of node `from` arrives, if any. */
type Route = (counts: readonly number[], from: number) => number | undefined;

const INTERVAL_MS = 10_000;
const leastConnections: Route = (counts) => counts.indexOf(Math.min(...counts));
const sticky: Route = (_, from) => from;

function createRoundRobin(): Route {
  let turn = 0;
  return (counts) => turn++ % counts.length;
}

/** Every node has just seen the others appear. */
function createCluster(counts: number[], route: Route, limits: readonly number[] = []) {
  const time = new VirtualTime();
  const down = new Set<number>();
  const warnings: string[] = [];
  let moved = 0;
  const getLimit = (node: number): number => limits[node] ?? 100_000;
  const listOthers = (node: number): number[] => [...counts.keys()].filter((one) => one !== node);
  const balancers = counts.map(
    (_, node) =>
      new ConnectionBalancer({
        intervalMs: INTERVAL_MS,
        connectionsMax: getLimit(node),
        listOtherNodes: () => listOthers(node),
        countConnections: async () => (down.has(node) ? undefined : counts[node]),
        moveConnections: async (count) => {
          for (let i = 0; i < count; i++, moved++) {
            counts[node] = (counts[node] ?? 0) - 1;
            const to = route(counts, node);
            if (to !== undefined) counts[to] = (counts[to] ?? 0) + 1;
          }
        },
        timers: time,
        log: { ...NOOP_LOGGER, warn: (message) => warnings.push(message) },
      }),
  );
  for (const balancer of balancers) balancer.start();
  /** Returns the number of moves in each round. */
  const run = async (rounds: number, roundsPerPoll = 1): Promise<number[]> => {
    const moves: number[] = [];
    while (moves.length < rounds) {
      for (const [node, balancer] of balancers.entries())
        for (const peer of moves.length % roundsPerPoll === 0 ? listOthers(node) : []) {
          const connections = counts[peer] ?? 0;
          const load = computeLoad(connections, getLimit(peer));
          balancer.recordPeer(peer, down.has(peer) ? undefined : { connections, load });
        }
      moved = 0;
      await time.advance(INTERVAL_MS);
      moves.push(moved);
    }
    return moves;
  };
  return { counts, down, warnings, run };
}

const sum = (values: readonly number[]): number => values.reduce((a, b) => a + b, 0);

describe('rebalancing connections (R182)', () => {
  it('waits a minute, and then moves at most 100 clients per second until no node is 5% above the average', async () => {
    const { counts, warnings, run } = createCluster([45_000, 45_000, 0], leastConnections);
    const moves = await run(60);
    assert.deepEqual(moves.slice(0, 7), [0, 0, 0, 0, 0, 0, 1000]);
    assert.equal(Math.max(...moves), 1000);
    assert.deepEqual(counts, [31_500, 31_500, 27_000]);
    assert.equal(sum(moves), 27_000);
    assert.deepEqual(warnings, []);
  });

  it('also works with round robin, as on an edge', async () => {
    const { counts, warnings, run } = createCluster([4500, 4500, 0], createRoundRobin());
    await run(120);
    assert.ok(Math.max(...counts) <= 3150, counts.join());
    assert.deepEqual(warnings, []);
  });

  it('stops after 6% of the clients if they come back, until a node returns again', async () => {
    const { down, warnings, run } = createCluster([1000, 0, 0], sticky);
    assert.equal(sum(await run(100)), 60);
    assert.deepEqual(warnings, ['rebalancing stopped, because moved clients come back']);
    down.add(2);
    assert.equal(sum(await run(20)), 0);
    down.clear();
    assert.equal(sum(await run(100)), 60);
  });

  for (const [limit, offlineMax] of [
    [0, 120],
    [250, 240],
  ] as const)
    it(`stops disconnecting clients if the emptiest node rejects all beyond ${limit}`, async () => {
      const toFullNode: Route = (counts) => ((counts[2] ?? 0) < limit ? 2 : undefined);
      const { counts, warnings, run } = createCluster([1000, 1000, 0], toFullNode);
      await run(100);
      assert.ok(2000 - sum(counts) <= offlineMax, counts.join());
      const warning = 'rebalancing stopped, because moved clients do not arrive';
      assert.deepEqual(warnings, [warning, warning]);
    });

  it('continues between the rare polls of a large cluster', async () => {
    const { counts, warnings, run } = createCluster([45_000, 45_000, 0], leastConnections);
    await run(60, 5);
    assert.ok(Math.max(...counts) <= 31_500, counts.join());
    assert.deepEqual(warnings, []);
  });

  it('leaves an imbalance alone that no return of a node caused', async () => {
    const { counts, run } = createCluster([100, 100, 100], leastConnections);
    await run(1);
    counts[0] = 5000;
    assert.equal(sum(await run(20)), 0);
  });

  it('does not mistake a few clients that leave a node for a restart', async () => {
    const { counts, run } = createCluster([1000, 3, 0], sticky);
    await run(20);
    counts[1] = 0;
    assert.equal(sum(await run(20)), 0);
  });

  it('notices a restart between two polls', async () => {
    const { counts, run } = createCluster([100, 100, 100], leastConnections);
    await run(1);
    counts.splice(0, 3, 150, 150, 0);
    await run(40);
    assert.ok(Math.max(...counts) <= 105, counts.join());
  });

  it('fills nodes of different sizes in proportion to their limits', async () => {
    const limits = [40_000, 20_000, 20_000];
    const weighted: Route = (counts) =>
      leastConnections(
        counts.map((count, i) => count / (limits[i] ?? 0)),
        0,
      );
    const even = createCluster([20_000, 10_000, 10_000], createRoundRobin(), limits);
    assert.equal(sum(await even.run(20)), 0);
    const { counts, run } = createCluster([26_000, 14_000, 0], weighted, limits);
    await run(60);
    for (const [i, count] of counts.entries())
      assert.ok(Math.abs(count / (limits[i] ?? 0) - 0.5) < 0.08, counts.join());
  });

  it('moves nobody if the other nodes are down, this node is not ready, or there are few clients', async () => {
    for (const [counts, down] of [
      [
        [1000, 0, 0],
        [1, 2],
      ],
      [[1000, 0, 0], [0]],
      [[29, 0, 0], []],
    ] as const) {
      const cluster = createCluster([...counts], leastConnections);
      for (const node of down) cluster.down.add(node);
      assert.equal(sum(await cluster.run(20)), 0);
    }
  });
});
