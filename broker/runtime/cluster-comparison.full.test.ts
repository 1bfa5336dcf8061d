// @gate
// @group broker
import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { getDirectLeader, sendMessages } from './testing/cluster-messages.ts';
import { ALL_ROWS, DIRECT, sendMany } from './testing/test-commands.ts';
import { TestCluster } from './testing/test-cluster.ts';

const LIMITS = { shards: 1 } as const;
/** Enough to fill more than two log spans. */
const MANY = 150;

/** Makes the replica diverge from the others when it applies user messages. */
function injectDivergence(cluster: TestCluster, replica: number): void {
  const [unit] = cluster.node(replica).store.units;
  assert.ok(unit !== undefined);
  const { machine } = unit;
  const apply = machine.apply.bind(machine);
  Object.assign(machine, {
    apply: (index: number, command: Uint8Array) => {
      const other = command.slice();
      // Change the timestamp's lowest byte, so that one message has a different time.
      other[8] = (other[8] ?? 0) ^ 1;
      return apply(index, other);
    },
  });
}

function getDifferenceCounts(cluster: TestCluster): number[] {
  return cluster.nodes.map(({ store }) => store.peerCounts.differences);
}

async function readRows(cluster: TestCluster, replica: number): Promise<unknown> {
  const node = cluster.node(replica);
  return node.until(node.store.reads.readRows(DIRECT, ALL_ROWS));
}

describe('a replica whose state differs from the others', () => {
  it('fetches the state again as a follower, and can then lead with it', async () => {
    const cluster = await TestCluster.create(3, { limits: LIMITS });
    await sendMessages(cluster, 1, 5);
    const leader = getDirectLeader(cluster);
    const wrong = (leader % 3) + 1;
    injectDivergence(cluster, wrong);
    await sendMessages(cluster, 6, MANY);
    await cluster.until(() => cluster.transfers === 1, 20_000);
    const rows = await readRows(cluster, getDirectLeader(cluster));
    await cluster.advance(2000);
    const differences = getDifferenceCounts(cluster);
    cluster.node(getDirectLeader(cluster)).store.units[0]?.log.transferLeader(wrong as never);
    await cluster.until(() => cluster.getLeaders()[0] === wrong);
    assert.deepEqual(await readRows(cluster, wrong), rows);
    await sendMessages(cluster, 6 + MANY, MANY);
    await cluster.advance(3000);
    assert.deepEqual(getDifferenceCounts(cluster), differences);
  });

  it('first transfers leadership if it is the leader', async () => {
    const cluster = await TestCluster.create(3, { limits: LIMITS });
    await sendMessages(cluster, 1, 5);
    const wrong = getDirectLeader(cluster);
    injectDivergence(cluster, wrong);
    const gateway = cluster.node(wrong).connectGateway();
    const requests = sendMany(gateway, 6, MANY);
    await cluster.until(() => requests.every((one) => gateway.findResponse(one) !== undefined));
    const tookMs = await cluster.until(() => ![wrong, undefined].includes(cluster.getLeaders()[0]));
    assert.ok(tookMs < 3000, `${tookMs} ms`);
    await cluster.until(() => cluster.transfers === 1, 20_000);
    await sendMessages(cluster, 6 + MANY, 5);
  });

  it('is only reported as long as no majority agrees on another state', async () => {
    const cluster = await TestCluster.create(3, { limits: LIMITS });
    await sendMessages(cluster, 1, 5);
    const leader = getDirectLeader(cluster);
    cluster.kill((leader % 3) + 1);
    const wrong = ((leader + 1) % 3) + 1;
    injectDivergence(cluster, wrong);
    await sendMessages(cluster, 6, MANY);
    await cluster.advance(3000);
    assert.ok((getDifferenceCounts(cluster)[wrong - 1] ?? 0) > 0);
    assert.ok((getDifferenceCounts(cluster)[leader - 1] ?? 0) > 0);
    assert.equal(cluster.transfers, 0);
    await sendMessages(cluster, 6 + MANY, 5);
  });
});

describe('replicas that behave identically', () => {
  it('detect no difference across leader changes, kills and restarts', async () => {
    const cluster = await TestCluster.create(3, { limits: { shards: 2 } });
    let sent = 0;
    for (let round = 0; round < 6; round++) {
      await sendMessages(cluster, sent + 1, 140);
      sent += 140;
      await cluster.advance(1500);
      const compared = cluster.nodes.map(({ store }) =>
        store.units.reduce((sum, { shard }) => sum + shard.spans.since(0, 100).length, 0),
      );
      assert.ok(
        compared.every((spans) => spans > 0),
        String(compared),
      );
      assert.deepEqual(getDifferenceCounts(cluster), [0, 0, 0]);
      const replica = (round % 3) + 1;
      cluster.kill(replica);
      await cluster.until(() => cluster.getLeaders().every((one) => one !== undefined));
      await sendMessages(cluster, sent + 1, 40);
      sent += 40;
      await cluster.revive(replica);
      await cluster.advance(1500);
    }
    assert.equal(cluster.transfers, 0);
  });
});
