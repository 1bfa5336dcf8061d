import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { ProviderAccounts } from './provider-accounts.ts';

describe('a single sign-on with a required group', () => {
  it('turns off email notifications only if the user is known to have left the group', async () => {
    const unsubscribed: string[] = [];
    const accounts = new ProviderAccounts({
      accounts: { findAccounts: async () => [{ userId: 'ada' }] },
      store: {
        findProviderAccount: async () => 'ada',
        unsubscribeEmail: async (userId: string) => void unsubscribed.push(userId),
      },
      revokeSessions: async () => undefined,
      onSessionsRevoked: () => undefined,
      rules: { oidcRequiredGroup: 'crew', oidcAdminGroup: '', signupDomains: [] },
    } as unknown as ConstructorParameters<typeof ProviderAccounts>[0]);
    const user = { subject: '1', username: '', displayName: '', email: '', isEmailVerified: false };
    for (const groups of [['crew'], undefined])
      await accounts.revokeIfRejected({ ...user, groups });
    assert.equal(unsubscribed.length, 0);
    await accounts.revokeIfRejected({ ...user, groups: [] });
    assert.deepEqual(unsubscribed, ['ada']);
  });
});
