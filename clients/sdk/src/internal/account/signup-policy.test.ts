import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { parsePolicy } from './signup-policy.ts';

describe('the sign-up policy', () => {
  it('offers sign-up links into a group only on a server that accepts them', () => {
    const isOffered = (featureLevel: number | undefined) =>
      parsePolicy({ featureLevel, signup: { mode: 'invite' } }).hasGroupLinks;
    assert.deepEqual([undefined, 11, 12].map(isOffered), [undefined, undefined, true]);
  });
});
