import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { FEATURE_LEVEL } from '../broker/conversation/features.ts';
import { decodeShardList, encodeShardList } from '../core/shard-count.ts';
import type { AdminCalls } from '../platform/service/admin-calls.ts';
import { SplitService } from './split-service.ts';

/** Node 1 is a broker with 128 shards, and node 2 is a gateway at the given level. */
function split(shards: number, level: number): Promise<unknown> {
  const shardsLed = Array.from({ length: 128 }, (_, shard) => shard);
  const getCalls = (node: number): unknown => ({
    getFeatureLevel: async () => ({ level: node === 1 ? FEATURE_LEVEL.wideClusters : level }),
    stepSplit: async () => ({ shards: 128, shardsLed, shardsSplitting: [], replicasUnprepared: 0 }),
  });
  const service = new SplitService({
    brokers: () => [1],
    nodes: () => [1, 2],
    store: () => assert.fail(),
    getCalls: (node) => getCalls(node) as AdminCalls,
  });
  return (service.split as (request: { shards: number }) => Promise<unknown>)({ shards });
}

describe('a split beyond 256 shards', () => {
  it('begins only when every node supports it', async () => {
    const begun = { phase: 'splitting', shards: 256, remaining: 256 };
    assert.deepEqual(await split(256, FEATURE_LEVEL.hardening), begun);
    await assert.rejects(split(512, FEATURE_LEVEL.hardening), /node 2 .* its upgrade/);
    assert.deepEqual(await split(1024, FEATURE_LEVEL.manyShards), begun);
    await assert.rejects(split(2048, FEATURE_LEVEL.manyShards), /node 2 .* its upgrade/);
    assert.deepEqual(await split(4096, FEATURE_LEVEL.wideClusters), begun);
    await assert.rejects(split(8192, FEATURE_LEVEL.wideClusters), /up to 4096/);
  });

  it('widens the shard numbers of delivery requests, which older nodes read as bytes', () => {
    assert.deepEqual([...encodeShardList([1, 255], 256)], [1, 255]);
    assert.deepEqual([...encodeShardList([1, 1023], 1024)], [1, 0, 255, 3]);
    assert.deepEqual(decodeShardList(Uint8Array.of(1, 255), 256), [1, 255]);
    assert.deepEqual(decodeShardList(Uint8Array.of(1, 0, 255, 3), 1024), [1, 1023]);
  });
});
