import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { rotateSigningKey } from './rotate-signing-key.ts';

describe('rotating the signing key', () => {
  const options = { config: { accessTokenTtlMs: 600 }, nodes: [1, 2] };

  it('proceeds without a node that is down, and names it', async () => {
    const identity = () => ({
      rotateSigningKey: async () => ({ keyId: 'sign-2', createTimeMs: 1 }),
    });
    const ping = async (node: number): Promise<object> =>
      node === 2 ? Promise.reject(new TypeError('down')) : {};
    assert.deepEqual(await rotateSigningKey({ ...options, identity, ping }), {
      keyId: 'sign-2',
      oldKeyExpireTimeMs: 601,
      unreachableNodes: [2],
    });
  });
});
