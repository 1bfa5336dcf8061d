// @gate
// @group broker
import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import type { ReplicaId } from '../../core/ids.ts';
import { seededRandom } from '../../core/testing/seeded-random.ts';
import { listFixedAndDerivedSeeds } from '../../core/testing/test-seed.ts';
import type { StoredRecord } from '../../storage-engine/log-engines/contract.ts';
import type { Status } from '../consensus/contract.ts';
import { EngineCluster } from './testing/engine-cluster.ts';
import { buildMessage } from './testing/test-commands.ts';

const ON_ENGINE = { beginsOnEngine: true } as const;

function getEngineState({ cluster, shard }: EngineCluster, replica: number): string | undefined {
  return cluster.node(replica).store.units[shard]?.log.engineState;
}

async function getRejectionReason(on: EngineCluster, replica: number): Promise<string> {
  const gateway = on.cluster.node(replica).connectGateway();
  const request = gateway.command(buildMessage(on.lastAcked + 1));
  await on.cluster.until(() => gateway.findResponse(request) !== undefined);
  const { reason, message } = gateway.expectRejection(request);
  return `${reason}: ${message}`;
}

describe('stores whose logs are on an engine', () => {
  it('never expose message content to the engine', async () => {
    const on = await EngineCluster.create(1, ON_ENGINE);
    await on.sendMessages(3, { text: 'a secret of some length '.repeat(20) });
    const kept = Buffer.concat(on.logs.shards[on.shard]?.records.map(({ bytes }) => bytes) ?? []);
    assert.ok(kept.length > 3 * 480);
    assert.ok(!kept.includes('secret') && !kept.includes('memory://'));
  });

  it('fully recover a single node that lost its disks', async () => {
    const on = await EngineCluster.create(1, ON_ENGINE);
    await on.sendMessages(20);
    const node = on.cluster.node(1);
    node.wipe();
    node.options.isJoining = false;
    on.cluster.kill(1);
    await on.cluster.revive(1);
    await on.assertConverged();
  });

  it('continue on the last of three nodes, including data that only the engine had', async () => {
    const on = await EngineCluster.create(3, ON_ENGINE);
    const { cluster } = on;
    await on.sendMessages(5);
    const last = (on.leader % 3) + 1;
    cluster.kill(last);
    await on.sendMessages(5);
    for (const other of [1, 2, 3]) if (other !== last) cluster.kill(other);
    await cluster.revive(last);
    await on.assertConverged();
    for (const other of [1, 2, 3]) if (other !== last) await cluster.revive(other);
    await on.assertConverged();
  });

  it('recover from losing the leader within a second', async () => {
    const on = await EngineCluster.create(3, ON_ENGINE);
    await on.cluster.advance(2000);
    await on.sendMessages(5);
    on.cluster.kill(on.leader);
    assert.ok((await on.waitForLeaders()) < 1000);
    await on.assertConverged();
  });

  it('send the state to a node that lost its disks, which can then lead', async () => {
    const on = await EngineCluster.create(3, ON_ENGINE);
    const { cluster } = on;
    await on.sendMessages(5);
    const wiped = on.leader;
    cluster.kill(wiped);
    cluster.node(wiped).wipe();
    await cluster.revive(wiped);
    await cluster.until(() => cluster.transfers > 0, 60_000);
    await on.assertConverged();
    for (const other of [1, 2, 3]) if (other !== wiped) cluster.kill(other);
    await on.assertConverged();
  });

  it('hand over a shard without unknown outcomes, and give a drained store no shards to lead', async () => {
    const on = await EngineCluster.create(3, ON_ENGINE);
    const { cluster } = on;
    await on.sendMessages(2);
    await cluster.advance(500);
    const [from, heir] = [on.leader, (on.leader % 3) + 1];
    const gateway = cluster.node(from).connectGateway();
    const request = gateway.command(buildMessage(3));
    await cluster.node(from).time.settle();
    await cluster.settle(cluster.node(from).store.transferShard(on.shard, heir as ReplicaId));
    assert.equal(gateway.expectCommit(request).sequence, 3);
    await on.sendMessages(2);
    assert.equal(on.leader, heir);
    cluster.node(heir).store.drain(true);
    await cluster.until(() =>
      cluster.getLeaders().every((one) => one !== undefined && one !== heir),
    );
    await on.assertConverged();
  });

  it('rebalance their shards after a store was unavailable', async () => {
    const on = await EngineCluster.create(3, { ...ON_ENGINE, limits: { shards: 4 } });
    on.cluster.kill(2);
    await on.waitForLeaders();
    await on.cluster.revive(2);
    await on.cluster.until(() => on.cluster.getLeaders().includes(2), 60_000);
  });

  it('start with their shards balanced', async () => {
    const on = await EngineCluster.create(3, { ...ON_ENGINE, limits: { shards: 4 } });
    assert.deepEqual(on.cluster.getLeaders(), [1, 2, 3, 1]);
  });

  it('grow from one store to three, and can then store the logs themselves without the first', async () => {
    const on = new EngineCluster(3, ON_ENGINE);
    const { cluster } = on;
    const startWith = async (replicas: number): Promise<void> => {
      Object.assign(cluster.node(1).options.cluster ?? {}, { replicas });
      cluster.kill(1);
      await cluster.revive(1);
    };
    for (const replica of [2, 3]) cluster.away.add(replica);
    await startWith(1);
    await on.sendMessages(5);
    await startWith(3);
    for (const replica of [2, 3]) {
      cluster.node(replica).wipe();
      await cluster.revive(replica);
    }
    const hasVoters = ({ log }: { log: { status: Status } }): boolean =>
      log.status.commit > 0 &&
      log.status.configuration.voters.length === 3 &&
      log.status.configuration.outgoing.length === 0;
    await cluster.until(
      () => on.present.every(({ store }) => store.units.every(hasVoters)),
      60_000,
    );
    await on.move(undefined);
    cluster.kill(1);
    await on.assertConverged();
  });

  it('reject sends with a reason while the engine is unavailable, and resume when it returns', async () => {
    const on = await EngineCluster.create(3, ON_ENGINE);
    await on.sendMessages(3);
    on.logs.isAway = true;
    assert.match(await getRejectionReason(on, on.leader), /^COMMIT_UNKNOWN/);
    await on.cluster.advance(2000);
    for (const replica of [1, 2, 3]) {
      assert.equal(getEngineState(on, replica), 'away');
      assert.match(
        await getRejectionReason(on, replica),
        /^SHARD_UNAVAILABLE: the log engine is unavailable/,
      );
    }
    on.logs.isAway = false;
    await on.assertConverged();
  });

  it('take over the shards of a leader that is the only one unable to reach the engine', async () => {
    const on = await EngineCluster.create(3, ON_ENGINE);
    await on.sendMessages(3);
    const { leader } = on;
    const end = on.ends.get(on.cluster.node(leader));
    assert.ok(end !== undefined);
    end.isCutOff = true;
    await on.sendMessages(3);
    await on.cluster.advance(15_000);
    assert.ok(!on.cluster.getLeaders().includes(leader));
    const offer = on.cluster.node(on.leader).store.transferShard(on.shard, leader as ReplicaId);
    await assert.rejects(on.cluster.settle(offer), /cannot lead shard/);
    await on.assertConverged();
  });

  it('take over the shards of a leader whose disk stalls', async () => {
    const on = await EngineCluster.create(3, ON_ENGINE);
    await on.sendMessages(3);
    const { leader } = on;
    const disk = on.cluster.node(leader).holdSyncs();
    on.cluster.node(leader).connectGateway().command(buildMessage(4));
    await on.cluster.until(() => ![0, leader].includes(on.leader), 2000);
    await on.sendMessages(3);
    disk.release();
    await on.assertConverged();
  });

  it('do not repeatedly lose their shards to a partitioned node', async () => {
    const on = await EngineCluster.create(3, ON_ENGINE);
    await on.sendMessages(3);
    const alone = on.leader;
    const heal = on.cluster.isolate(alone);
    await on.cluster.advance(10_000);
    let ledByMost = 0;
    for (let poll = 0; poll < 100; poll++) {
      await on.cluster.advance(200);
      if (on.leader !== 0 && on.leader !== alone) ledByMost++;
    }
    assert.ok(ledByMost >= 85, `${ledByMost} of 100`);
    heal();
    await on.assertConverged();
  });

  it('halt if the engine has lost acknowledged records, until a new epoch moves the logs off it', async () => {
    const on = await EngineCluster.create(1, ON_ENGINE);
    const { cluster } = on;
    await on.sendMessages(5);
    await cluster.node(1).waitForFlush();
    cluster.kill(1);
    const kept = on.logs.shards[on.shard] as { records: StoredRecord[]; last: number };
    kept.last -= kept.records.splice(-2).length;
    await cluster.revive(1);
    await cluster.until(() => getEngineState(on, 1) === 'lost');
    await cluster.advance(12_000);
    assert.match(await getRejectionReason(on, 1), /the log engine is unavailable/);

    cluster.kill(1);
    await cluster.node(1).beginEpoch(1_800_000_000, true);
    cluster.kill(1);
    const { last } = kept;
    await cluster.revive(1);
    await on.assertConverged();
    assert.equal(getEngineState(on, 1), 'own');
    assert.equal(kept.last, last);
  });

  for (const seed of listFixedAndDerivedSeeds(3))
    it(`lose nothing on a weak engine while nodes are killed and partitioned (seed ${seed})`, async () => {
      const on = await EngineCluster.create(3, { ...ON_ENGINE, isWeak: true, seed });
      const random = seededRandom(seed);
      for (let round = 0; round < 8; round++) {
        const victim = round % 2 === 0 ? on.leader || 1 : 1 + Math.floor(random.unit() * 3);
        const isKilled = random.unit() < 0.5;
        on.cluster
          .node(victim)
          .connectGateway()
          .command(buildMessage(on.lastAcked + 1));
        await on.cluster.advance(Math.floor(random.unit() * 20));
        const heal = isKilled ? on.cluster.kill(victim) : on.cluster.isolate(victim);
        await on.cluster.advance(700);
        await on.sendMessages(10);
        await (heal === undefined ? on.cluster.revive(victim) : heal());
      }
      await on.assertConverged();
      const { rejected, doubled } = on.logs.liberties;
      // Only the fixed seeds are known to cause both faults.
      if (seed <= 3) assert.ok(rejected > 0 && doubled > 0);
    });
});
