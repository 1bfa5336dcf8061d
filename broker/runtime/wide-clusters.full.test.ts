// @gate
// @group broker
import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { hex } from '../../core/bytes.ts';
import { ParleyError } from '../../core/errors.ts';
import { seededRandom } from '../../core/testing/seeded-random.ts';
import { TEST_SEED } from '../../core/testing/test-seed.ts';
import { journalKey } from '../../storage-engine/keys.ts';
import { applyChange } from '../placement/cluster-map.ts';
import { createBrokers, createLargeMap } from '../placement/testing/large-map.ts';
import { assertMapHasRoom, decodeClusterMap, encodeClusterMap } from './map-codec.ts';
import { encodeMapCommand } from './peers/map-replica.ts';
import { COMMAND_BYTES_MAX } from './shard/shard.ts';
import { TestCluster } from './testing/test-cluster.ts';
import { TestNode } from './testing/test-node.ts';

const ADD = { kind: 'add', id: 40_000, address: 'far:1', role: 'gateway' } as const;

describe('the encoded cluster map', () => {
  const small = createLargeMap(createBrokers(3, TEST_SEED), 16);

  it('is the JSON of 0.4.0 up to node 255 and 1,024 shards', () => {
    const map = applyChange(applyChange(small, { ...ADD, id: 255 }), {
      kind: 'split',
      shards: 1024,
    });
    assert.equal(Buffer.from(encodeClusterMap(map)).toString(), JSON.stringify({ format: 1, map }));
    for (const change of [
      { ...ADD, id: 256, address: 'b:1' },
      { kind: 'split', shards: 2048 } as const,
    ])
      assert.equal(encodeClusterMap(applyChange(map, change))[0], 2);
  });

  it('fits its log entry with 4,096 nodes and 4,096 shards', () => {
    const map = createLargeMap(createBrokers(4096, TEST_SEED), 4096);
    assertMapHasRoom(map, small);
    assert.ok(encodeMapCommand(map).length <= COMMAND_BYTES_MAX);
    assert.deepEqual(decodeClusterMap(encodeClusterMap(map)), map);
    assert.equal(new Set(map.placement.flat()).size, 4096);
  });

  it('takes no more members when it is nearly full, but still allows removals', () => {
    const random = seededRandom(TEST_SEED);
    const members = createBrokers(1600, TEST_SEED).map((one) => ({
      ...one,
      host: hex(random.bytes(120)),
    }));
    const full = { ...small, members };
    assert.throws(() => assertMapHasRoom(applyChange(full, ADD), full), /shorter addresses/);
    assertMapHasRoom(applyChange(full, { kind: 'remove', id: 7 }), full);
  });

  it('is either decoded or rejected as malformed after random damage', () => {
    const random = seededRandom(TEST_SEED);
    const whole = encodeClusterMap(applyChange(small, ADD));
    for (let at = 0; at < whole.length; at++) {
      assert.throws(() => decodeClusterMap(whole.subarray(0, at)), { reason: 'MALFORMED' });
      try {
        decodeClusterMap(whole.with(at, random.bytes(1)[0] ?? 0));
      } catch (error) {
        assert.ok(error instanceof ParleyError && error.reason === 'MALFORMED', String(error));
      }
    }
  });
});

describe('stores with a wide cluster map', () => {
  it('replicate and store a map of 4,096 nodes', async () => {
    const cluster = await TestCluster.create(3, { limits: { shards: 1 }, usesMap: true });
    const { store } = cluster.node(cluster.getLeaders()[0] ?? 0);
    await cluster.until(() => store.clusterMap !== undefined);
    const first = store.clusterMap ?? assert.fail();
    const more = createBrokers(4093, TEST_SEED).map((one) => ({
      ...one,
      role: 'gateway' as const,
    }));
    const map = { ...first, members: [...first.members, ...more], version: first.version + 1 };
    store.units[0]?.shard.propose(encodeMapCommand(map), {
      onCommit: () => undefined,
      refused: () => assert.fail(),
    });
    await cluster.until(() => cluster.node(3).store.clusterMap?.version === map.version);
    await cluster.restartStore(3);
    const stored = cluster.node(3).store.units[0]?.machine.settings.clusterMap ?? assert.fail();
    assert.deepEqual(decodeClusterMap(stored), map);
  });
});

describe('a store that holds few of the shards', () => {
  async function createCluster(nodes: number): Promise<TestCluster> {
    const limits = {
      shards: 2 * nodes,
      hasSmallFirstShard: true,
      scopedRoutesNodesMin: 2,
      tickMs: 100,
    };
    const cluster = await TestCluster.create(nodes, { limits, usesMap: true });
    await cluster.until(() => cluster.nodes.every(({ store }) => store.clusterMap));
    return cluster;
  }

  it('starts without the first shard, and does no periodic work for the shards that it lacks', async () => {
    const cluster = await createCluster(8);
    const node = cluster.node(8);
    const { store } = node;
    assert.deepEqual(
      cluster.node(1).store.units[0]?.log.status.configuration.voters,
      [1, 2, 3, 4, 5],
    );
    await cluster.advance(1500);
    const { shards } = store.report();
    const visits = shards.map(() => 0);
    let turns = 0;
    for (const [shard, unit] of store.units.entries()) {
      const cut = unit.cut.bind(unit);
      unit.cut = () => {
        turns++;
        return cut();
      };
      for (const [name, value] of Object.entries(unit) as [string, unknown][])
        if (['shard', 'log', 'machine', 'accounts', 'courier'].includes(name))
          Object.defineProperty(unit, name, {
            get: () => {
              visits[shard] = (visits[shard] ?? 0) + 1;
              return value;
            },
          });
    }
    // Only this store runs, so it receives no announcements.
    await node.time.advance(3000);
    const held = shards.filter(({ isAbsent }) => !isAbsent).map(({ shard }) => shard);
    assert.ok(held.length < 8 && !held.includes(0));
    // Every store follows the first shard's settings.
    assert.deepEqual(
      [...visits.keys()].filter((shard) => shard > 0 && visits[shard] !== 0),
      held,
    );
    assert.ok(Math.abs(turns - 3 * held.length) <= 1, `${turns} flush turns`);
  });

  it('deletes what an interrupted drop left of a shard that its WAL does not know', async () => {
    const cluster = await createCluster(4);
    const node = cluster.node(4);
    const { shard } = node.store.report().shards.find(({ isAbsent }) => isAbsent) ?? assert.fail();
    const batch = node.store.options.storage.state.newBatch();
    batch.put(journalKey(shard, 5), Uint8Array.of(1));
    await cluster.settle(batch.write({ sync: true }));
    await cluster.restartStore(4);
    await cluster.advance(500);
    assert.equal(
      await cluster.settle(node.store.options.storage.state.get(journalKey(shard, 5))),
      undefined,
    );
  });
});

describe('a store with 1,024 replicas', () => {
  it('rejects a split, which would pause its shards for minutes', async () => {
    const { splitter } = (await TestNode.create({ limits: { shards: 1024 } })).store;
    assert.ok(splitter);
    await assert.rejects(splitter.begin(2048), /has 1024: add brokers/);
    await assert.rejects(splitter.prepare(2048), /has 1024: add brokers/);
  });
});
