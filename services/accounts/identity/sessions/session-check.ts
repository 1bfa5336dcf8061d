/** Reports a revocation or an erasure to a device that no longer has a valid token. */
import type { PgAccounts } from '../users/pg-accounts.ts';
import type { PgSessions } from './pg-sessions.ts';
import { parseSessionId, parseUserId } from '../new-ids.ts';

/** Without one of the user's session IDs, the response does not distinguish an existing user from an unknown one. */
export async function checkSession(
  { accounts, sessions }: { readonly accounts: PgAccounts; readonly sessions: PgSessions },
  request: { readonly userId: string; readonly sessionId: string },
): Promise<{ revoked: boolean; erased: boolean }> {
  const userId = parseUserId(request.userId, 'userId');
  const sessionId =
    request.sessionId === '' ? undefined : parseSessionId(request.sessionId, 'sessionId');
  const [account] = await accounts.findAccounts([userId]);
  // A missing account is not an erased one: the database may have been restored from an older backup.
  const erased = account?.kind === 'deleted';
  if (erased || sessionId === undefined) return { revoked: erased, erased };
  const session = await sessions.findSession(sessionId);
  return { revoked: session?.userId !== userId || session.isRevoked, erased };
}
