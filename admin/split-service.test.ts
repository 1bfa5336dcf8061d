import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { FEATURE_LEVEL, FEATURE_LEVEL_MAX } from '../broker/conversation/features.ts';
import { decodeShardList, encodeShardList } from '../core/shard-count.ts';
import type { AdminCalls } from '../platform/service/admin-calls.ts';
import { SplitService } from './split-service.ts';

/** Node 1 is a broker with 128 shards, and node 2 is a gateway at the given level. */
function split(shards: number, level: number): Promise<unknown> {
  const shardsLed = Array.from({ length: 128 }, (_, shard) => shard);
  const getCalls = (node: number): unknown => ({
    getFeatureLevel: async () => ({ level: node === 1 ? FEATURE_LEVEL_MAX : level }),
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
  it('begins only when every node has started', async () => {
    const begun = { phase: 'splitting', shards: 256, remaining: 256 };
    assert.deepEqual(await split(4096, FEATURE_LEVEL_MAX), begun);
    await assert.rejects(split(512, FEATURE_LEVEL.first), /node 2 is starting/);
    await assert.rejects(split(8192, FEATURE_LEVEL_MAX), /up to 4096/);
  });

  it('widens the shard numbers of delivery requests', () => {
    assert.deepEqual([...encodeShardList([1, 255], 256)], [1, 255]);
    assert.deepEqual([...encodeShardList([1, 1023], 1024)], [1, 0, 255, 3]);
    assert.deepEqual(decodeShardList(Uint8Array.of(1, 255), 256), [1, 255]);
    assert.deepEqual(decodeShardList(Uint8Array.of(1, 0, 255, 3), 1024), [1, 1023]);
  });
});
