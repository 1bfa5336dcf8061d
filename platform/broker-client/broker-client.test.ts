import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import type { Stores } from '../../api/store-client/stores.ts';
import { ParleyError } from '../../core/errors.ts';
import { BrokerClient } from './broker-client.ts';

describe('the broker client', () => {
  it('checks 4,096 shards for quarantines in few round trips', async () => {
    const client = new BrokerClient({ shardCount: 4096 } as Stores);
    const queried = new Set<number>();
    let [inFlight, roundTrips] = [0, 0];
    client.listQuarantines = (shard) => {
      queried.add(shard);
      if (inFlight++ === 0) roundTrips++;
      return Promise.resolve([]).finally(() => inFlight--);
    };
    assert.equal(await client.hasQuarantinedCommands(new Uint8Array(16)), false);
    assert.deepEqual([queried.size, roundTrips], [4096, 64]);
  });

  it('checks a feature level without changing a key that is a Buffer', async () => {
    const outdated = new ParleyError('FEATURE_DISABLED', 'the server upgrade has not finished');
    const stores: Pick<Stores, 'query'> = { query: (_header, _request, done) => done(outdated) };
    const key = Buffer.alloc(16, 0x8f);
    await assert.rejects(new BrokerClient(stores as Stores).requireLevel(key, 13), outdated);
    assert.deepEqual(key, Buffer.alloc(16, 0x8f));
  });
});
