import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { ProviderAccounts } from './provider-accounts.ts';

describe('a single sign-on with a required group', () => {
  it('revokes the sessions only if the user is known to have left the group', async () => {
    const revoked: string[] = [];
    const accounts = new ProviderAccounts({
      accounts: { findAccounts: async () => [{ userId: 'ada' }] },
      store: {
        findProviderAccount: async () => 'ada',
      },
      links: {
        lock: async () => undefined,
        endScheduled: async () => undefined,
        revokeInvitations: async () => undefined,
      },
      revokeSessions: async (userId: string) => void revoked.push(userId),
      onSessionsRevoked: () => undefined,
      rules: { oidcRequiredGroup: 'crew', oidcAdminGroup: '', signupDomains: [] },
    } as unknown as ConstructorParameters<typeof ProviderAccounts>[0]);
    const user = { subject: '1', username: '', displayName: '', email: '', isEmailVerified: false };
    for (const groups of [['crew'], undefined])
      await accounts.revokeIfRejected({ ...user, groups });
    assert.equal(revoked.length, 0);
    await accounts.revokeIfRejected({ ...user, groups: [] });
    assert.deepEqual(revoked, ['ada']);
  });
});
