import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { encodeId, newRawId } from '../../../../core/ids.ts';
import { checkSession } from './session-check.ts';

function checkWith(accounts: readonly object[]): ReturnType<typeof checkSession> {
  const stores = { accounts: { findAccounts: async () => accounts } };
  const request = { userId: encodeId('usr', newRawId(1)), sessionId: '' };
  return checkSession(stores as unknown as Parameters<typeof checkSession>[0], request);
}

describe('the session check', () => {
  it('does not report a missing account as erased, which would wipe the keys on its devices', async () => {
    assert.deepEqual(await checkWith([]), { revoked: false, erased: false });
    assert.deepEqual(await checkWith([{ kind: 'deleted' }]), { revoked: true, erased: true });
  });
});
