/** The admin.v1 handlers for operator-created accounts and for quotas. */
import { ParleyError } from '../core/errors.ts';
import type { Administration } from '../services/accounts/identity/users/administration.ts';
import { getDefaultQuota } from '../services/media/quota.ts';
import type { AdminHandlers } from '../platform/service/admin-calls.ts';
import type { SettingsServiceDependencies } from './settings-service.ts';

interface UserServiceDependencies {
  readonly administration: () => Promise<Administration>;
  readonly settings: SettingsServiceDependencies;
}

export function createUserHandlers({
  administration,
  settings,
}: UserServiceDependencies): Pick<AdminHandlers, 'createUser' | 'getQuota' | 'setQuota'> {
  const getQuota: AdminHandlers['getQuota'] = async ({ user }) => {
    const accounts = await administration();
    const { userId } = await accounts.user(user);
    const { usedBytes, ownBytesMax, isGuest } = await accounts.office.getFileUsage(userId);
    // If no server is running, the settings that were changed at runtime have not been loaded yet.
    await settings.reload();
    const bytesMax = ownBytesMax ?? getDefaultQuota(settings.live.config, isGuest);
    return { usedBytes, bytesMax, own: ownBytesMax !== undefined };
  };
  return {
    createUser: async (request) => {
      const { passwords, oidcLink } = settings.live.config;
      if (passwords === 'off' && oidcLink !== 'username')
        throw new ParleyError(
          'FEATURE_DISABLED',
          'no one could sign in to this account: passwords are disabled, and PARLEY_OIDC_LINK is not "username". Invite the user instead',
          { feature: 'passwords' },
        );
      const { office: service } = await administration();
      return service.create({ ...request, hasPassword: passwords === 'on' });
    },
    getQuota,
    setQuota: async ({ user, size }) => {
      const accounts = await administration();
      await accounts.office.setQuota((await accounts.user(user)).userId, size);
      return getQuota({ user });
    },
  };
}
