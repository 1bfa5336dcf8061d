/** The links that admit new and imported users. */
import assert from 'node:assert/strict';
import { runTransaction } from '../../../platform/database/migrate.ts';
import { CREATE_NOTICES } from '../../../platform/database/restore-notices.ts';
import { SIGNUP_CODES_RULE } from '../../../services/accounts/identity/invitations/restore.ts';
import { ZOE, type InvitingServer } from '../inviting-server.ts';
import type { Effect } from '../table.ts';
import type { Walker } from '../walker.ts';

const SHARED = 'Shared sign-up link';
const EMAILED = 'Emailed sign-up link';
const IMPORTED = "Imported user's link";
const QUEUED = 'Queued invitation email';

const EVENTS: Readonly<Record<string, (server: InvitingServer) => Promise<unknown>>> = {
  'Disabling its creator': async ({ admin }) => {
    await admin.disable('olga');
    await admin.enable('olga');
  },
  'Demoting its creator': ({ admin }) => admin.setRole('olga', 'none'),
  'Erasing its creator': ({ admin }) =>
    admin.privacy.erase('olga', { operator: '', messages: false }),
  'SSO lock of its creator': (server) => server.setLocked(true),
  RevokeInvite: async ({ admin }) => {
    for (const { inviteId } of (await admin.listInvites({ after: '', limit: 0 })).items)
      await admin.revokeInvite(inviteId);
  },
  'Link expiry': (server) => server.expireLinks(),
  'Joining by another link': async (server) => {
    await server.signUp('zoe', await server.mail(ZOE));
    await server.signUp('ann', (await server.admin.claims.createCodes([server.importedId]))[0]);
  },
  'Verifying its address': async (server) =>
    server.signUpWithEmail('zoe', ZOE, (await server.admin.createInvite(1)).code),
  // system/backup/restore-merge.full.test.ts runs this rule in a whole restore.
  Restore: ({ node }) =>
    runTransaction(node.stores.database, async (session) => {
      for (const statement of [CREATE_NOTICES, ...SIGNUP_CODES_RULE.build({} as never)])
        await session.run(statement);
    }),
};

export const INVITATION_WALKERS: readonly Walker<InvitingServer>[] = Object.entries(EVENTS).map(
  ([event, trigger]) => ({
    event,
    rows: [SHARED, EMAILED, QUEUED, ...(event.includes('address') ? [] : [IMPORTED])],
    async prepare(server) {
      const { admin, terms, importedId } = server;
      const probe =
        (username: string, code = '') =>
        async (): Promise<Effect> => {
          if ((await server.check(code)) === 'valid') return 'keeps';
          await assert.rejects(server.signUp(username, code, 'another long password'), {
            reason: /SIGNUP_CLOSED|USERNAME_TAKEN/,
          });
          return 'ends';
        };
      const probes = {
        [SHARED]: probe('eve', (await admin.createInvite(10, terms)).code),
        [EMAILED]: probe('eve', await server.mail(ZOE)),
        [IMPORTED]: probe(
          'ann',
          (await admin.claims.createCodes([importedId], terms.creatorId))[0],
        ),
        [QUEUED]: async (): Promise<Effect> => ((await server.tryQueue()) ? 'keeps' : 'ends'),
      };
      await server.invite(ZOE, { queue: true });
      return { probes, trigger: () => trigger(server), restore: () => server.setLocked(false) };
    },
  }),
);
