// @gate
// @group broker
import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { seededRandom } from '../../core/testing/seeded-random.ts';
import { deriveSeeds } from '../../core/testing/test-seed.ts';
import { ENGINE_URL, EngineCluster } from './testing/engine-cluster.ts';
import { buildMessage } from './testing/test-commands.ts';

const ON_OWN = { beginsOnEngine: false } as const;
/** Set MOVE_SEEDS=200 to run more seeds. */
const SEEDS = Number(process.env['MOVE_SEEDS'] ?? 6);

function countRecords({ logs }: EngineCluster): number {
  return logs.shards.reduce((sum, { last }) => sum + last, 0);
}

describe('moving the logs', () => {
  for (const nodes of [1, 3])
    it(`moves a ${nodes}-node cluster to an engine, back, and to the engine again, each within two seconds`, async () => {
      const on = await EngineCluster.create(nodes, ON_OWN);
      const { time } = on.cluster.node(1);
      for (const url of [ENGINE_URL, undefined, ENGINE_URL, undefined]) {
        await on.sendMessages(3);
        const startedMs = time.monotonicMs();
        await on.move(url);
        await on.sendMessages(1);
        assert.ok(time.monotonicMs() - startedMs < 2000);
        const before = countRecords(on);
        await on.assertConverged();
        assert.equal(countRecords(on) > before, url !== undefined);
      }
    });

  it('persists across a restart, flushed or not, without any setting', async () => {
    const on = await EngineCluster.create(1, ON_OWN);
    for (const url of [ENGINE_URL, undefined]) {
      await on.move(url);
      for (const waitMs of [0, 3000]) {
        await on.cluster.advance(waitMs);
        on.cluster.kill(1);
        await on.cluster.revive(1);
        await on.assertConverged();
        const state = on.cluster.node(1).store.units[0]?.log.engineState;
        assert.equal(state, url === undefined ? 'own' : 'well');
      }
    }
  });

  it('changes nothing if the engine is unreachable', async () => {
    const on = await EngineCluster.create(1, ON_OWN);
    on.logs.isAway = true;
    const { store } = on.cluster.node(1);
    await assert.rejects(on.cluster.settle(store.engines.move(ENGINE_URL)), {
      reason: 'BACKEND_UNAVAILABLE',
    });
    await on.assertConverged();
    assert.ok(store.units.every(({ log }) => log.keeper.era === 0));
  });

  it('is picked up by a node that was down throughout, which can then serve alone', async () => {
    const on = await EngineCluster.create(3, ON_OWN);
    await on.sendMessages(3);
    on.cluster.kill(3);
    for (const url of [ENGINE_URL, undefined, ENGINE_URL]) {
      await on.sendMessages(3);
      await on.move(url);
    }
    await on.cluster.revive(3);
    await on.assertConverged();
    on.cluster.kill(1);
    on.cluster.kill(2);
    await on.assertConverged();
  });

  it('does not move back while most nodes are down and no leader could be elected', async () => {
    const on = await EngineCluster.create(3, { beginsOnEngine: true });
    on.cluster.kill(1);
    on.cluster.kill(2);
    await on.sendMessages(1);
    await on.cluster.advance(1000);
    on.requestMove(undefined);
    await on.cluster.advance(1000);
    await on.assertConverged();
    assert.equal(on.cluster.node(3).store.units[on.shard]?.log.engineState, 'well');
  });

  it('stops the initiating leader from serving reads, because the engine may have another leader by then', async () => {
    const on = await EngineCluster.create(3, ON_OWN);
    await on.sendMessages(1);
    const unit = on.cluster.node(on.leader).store.units[on.shard];
    assert.ok(unit?.log.move({ url: ENGINE_URL, position: 0 }) === true);
    await assert.rejects(on.cluster.settle(unit.shard.readIndex()), { reason: 'NOT_LEADER' });
  });

  for (const seed of deriveSeeds(SEEDS))
    it(`loses nothing when a node is killed or partitioned during the move (seed ${seed})`, async () => {
      const nodes = seed % 6 === 0 ? 1 : 3;
      const on = await EngineCluster.create(nodes, { ...ON_OWN, isWeak: seed % 2 === 0, seed });
      const { cluster } = on;
      const random = seededRandom(seed);
      const below = (limit: number): number => Math.floor(random.unit() * limit);
      for (const url of [ENGINE_URL, undefined, ENGINE_URL, undefined]) {
        await on.sendMessages(2);
        const victim = below(3) === 0 ? 1 + below(nodes) : on.leader || 1;
        on.requestMove(url);
        await cluster.advance(below(30));
        cluster
          .node(victim)
          .connectGateway()
          .command(buildMessage(on.lastAcked + 1));
        await cluster.advance(below(60));
        const heal = below(3) === 0 ? cluster.isolate(victim) : cluster.kill(victim);
        await cluster.advance(below(1500));
        if (nodes > 1 && heal === undefined) await on.sendMessages(2);
        await (heal === undefined ? cluster.revive(victim) : heal());
        await on.move(url);
        await on.assertConverged();
      }
    });
});
