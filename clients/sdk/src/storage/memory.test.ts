import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { testStoreContract } from '../../test/store-contract.ts';
import { compareKeys, memoryStore } from './memory.ts';

describe('memory store', () => {
  testStoreContract(() => memoryStore());

  it('orders keys as IndexedDB does, with prefixes first and numbers before strings', () => {
    const keys = [['b'], ['a', 'x'], ['a'], ['a', 10], ['a', 9], [3]];
    assert.deepEqual(keys.sort(compareKeys), [[3], ['a'], ['a', 9], ['a', 10], ['a', 'x'], ['b']]);
  });
});
