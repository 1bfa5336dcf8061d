import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import type { Stores } from '../../api/store-client/stores.ts';
import { ParleyError } from '../../core/errors.ts';
import { BrokerClient } from './broker-client.ts';

describe('the broker client', () => {
  it('checks a feature level without changing a key that is a Buffer', async () => {
    const outdated = new ParleyError('FEATURE_DISABLED', 'the server upgrade has not finished');
    const stores: Pick<Stores, 'query'> = { query: (_header, _request, done) => done(outdated) };
    const key = Buffer.alloc(16, 0x8f);
    await assert.rejects(new BrokerClient(stores as Stores).requireLevel(key), outdated);
    assert.deepEqual(key, Buffer.alloc(16, 0x8f));
  });
});
