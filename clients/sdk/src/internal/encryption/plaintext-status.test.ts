import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { isKnownPlaintext } from './plaintext-status.ts';

describe('whether the server can read a chat', () => {
  it('is false for a new DM that can be encrypted, and true when something prevents encryption', () => {
    const fresh = { kind: 'direct', encrypted: false, onServer: false } as const;
    assert.equal(isKnownPlaintext(fresh, 'ready'), false);
    assert.equal(isKnownPlaintext(fresh, 'starting'), false);
    assert.equal(isKnownPlaintext({ ...fresh, plainBecause: 'there' }, 'ready'), true);
    assert.equal(isKnownPlaintext(fresh, 'off'), true);
    assert.equal(isKnownPlaintext({ ...fresh, onServer: true }, 'ready'), true);
    assert.equal(isKnownPlaintext({ ...fresh, kind: 'group' }, 'ready'), true);
    assert.equal(isKnownPlaintext({ ...fresh, onServer: true, encrypted: true }, 'ready'), false);
  });
});
