import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { getForwardRisk, isKnownPlaintext } from './plaintext-status.ts';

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

describe('the warning before a forward', () => {
  const plain = { kind: 'direct', encrypted: false, onServer: true } as const;
  const encrypted = { ...plain, encrypted: true };
  const fresh = { ...plain, onServer: false };

  it('appears only for a message that leaves encryption', () => {
    assert.equal(getForwardRisk(encrypted, plain, 'ready'), 'plaintext');
    assert.equal(getForwardRisk(encrypted, encrypted, 'ready'), undefined);
    assert.equal(getForwardRisk(plain, plain, 'ready'), undefined);
    assert.equal(getForwardRisk(plain, fresh, 'ready'), undefined);
  });

  it('appears for a new DM before the client knows whether the other user has keys', () => {
    assert.equal(getForwardRisk(encrypted, fresh, 'ready'), 'undecided');
    assert.equal(
      getForwardRisk(encrypted, { ...fresh, plainBecause: 'there' }, 'ready'),
      'plaintext',
    );
  });
});
