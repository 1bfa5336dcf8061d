/** The admin.v1 handlers for the invitations of imported accounts. */
import type { AdminHandlers } from '../platform/service/admin-calls.ts';
import type { Administration } from '../services/accounts/identity/users/administration.ts';
import type { SetupCalls } from '../services/team/setup/contract.ts';

export function claimHandlers(
  administration: () => Promise<Administration>,
  workspace: Pick<SetupCalls, 'getWorkspaceProfile'> | undefined,
) {
  return {
    createClaims: async ({ userIds }, creatorId) => ({
      codes: await (await administration()).claims.createCodes(userIds, creatorId),
    }),
    listClaims: async (request) => {
      const accounts = await administration();
      const { items, hasMore } = await accounts.listClaims(request);
      return { claims: items, hasMore, ...(await accounts.claims.summarize()) };
    },
    mailClaims: async (request, creatorId) => {
      const { claims } = await administration();
      const workspaceName = (await workspace?.getWorkspaceProfile())?.name ?? '';
      return { results: await claims.mail({ ...request, workspaceName, creatorId }) };
    },
    queueClaims: async (request, creatorId) => {
      const { claims } = await administration();
      const workspaceName = (await workspace?.getWorkspaceProfile())?.name ?? '';
      return { count: await claims.queue({ ...request, workspaceName, creatorId }) };
    },
    confirmClaims: async ({ userIds }) => ({
      count: await (await administration()).claims.confirm(userIds),
    }),
    revokeClaim: async ({ userId }) => {
      await (await administration()).claims.revoke(userId);
      return {};
    },
    setClaimEmail: async ({ userId, email }) => {
      await (await administration()).claims.setEmail(userId, email);
      return {};
    },
  } satisfies Partial<AdminHandlers>;
}
