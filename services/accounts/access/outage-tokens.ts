/**
 * Issues short access tokens for chat while the accounts database cannot commit (docs/decisions/0150-database-outages.md).
 * The refresh token is not rotated. Any doubt gives a retryable error, which signs nobody out.
 */
import type { Directory } from '../../../api/sync/directory.ts';
import { LOGGED_REVOCATIONS_MAX } from '../../../core/rules/field-limits.ts';
import { sameBytes } from '../../../core/bytes.ts';
import type { Clock } from '../../../core/clock.ts';
import { retryError, type ParleyError } from '../../../core/errors.ts';
import { parseId, splitRawIds, type SessionId, type UserId } from '../../../core/ids.ts';
import type { Caller, Tokens } from '../identity/contract.ts';
import type { SessionRow } from '../identity/ports.ts';
import { revokedError } from '../identity/sessions/sessions.ts';
import type { SigningKeys } from '../identity/sessions/signing-keys.ts';

/** `unknown` means that the account log may have dropped the session's revocation. */
export type LoggedState = 'live' | 'revoked' | 'unknown';

interface OutageTokenOptions {
  readonly keys: Pick<SigningKeys, 'issuer' | 'refreshTokens'> | undefined;
  readonly readLog: (session: Caller) => Promise<LoggedState>;
  /** Rejects if the database cannot be read. */
  readonly findSession: (sessionId: SessionId) => Promise<SessionRow | undefined>;
  readonly hasApplication: (userId: UserId) => boolean;
  readonly accessTokenTtlMs: number;
  readonly clock: Clock;
}

const TTL_MS = 60_000;

export async function issueOutageTokens(
  options: OutageTokenOptions,
  refreshToken: string,
): Promise<Tokens> {
  const { keys, clock } = options;
  const claims = keys?.refreshTokens.readClaims(refreshToken);
  if (keys === undefined || claims === undefined) throw uncheckedSessionError();
  const { sessionId, count } = keys.refreshTokens.parse(refreshToken);
  const { userId, deviceId, scope, appRole, untilMs } = claims;
  const session = { userId, deviceId, sessionId };
  const [logged, isRejected] = await Promise.all([
    options.readLog(session),
    options.findSession(sessionId).then(
      // The previous token stays valid, because the response with its successor may have been lost.
      (row) => row === undefined || row.isRevoked || count < row.refreshCount - 1,
      () => false,
    ),
  ]);
  if (logged === 'revoked') throw revokedError();
  const nowMs = clock.nowMs();
  const ttlMs = Math.min(TTL_MS, options.accessTokenTtlMs);
  if (logged === 'unknown' || isRejected || nowMs + ttlMs > untilMs) throw uncheckedSessionError();
  if (appRole !== undefined && !options.hasApplication(userId)) throw uncheckedSessionError();
  const request = { ...session, scope, appRole, nowMs, ttlMs, isOutageToken: true } as const;
  return { ...session, accessToken: keys.issuer.issue(request), refreshToken, expiresInMs: ttlMs };
}

export function toLoggedState(
  { open, revokedSessions }: Pick<Directory, 'open' | 'revokedSessions'>,
  { userId, sessionId }: Caller,
): LoggedState {
  const [revoked, session] = [splitRawIds(revokedSessions), parseId('ses', sessionId, 'sessionId')];
  if (revoked.some((id) => sameBytes(id, session))) return 'revoked';
  // Erasure empties the directory, and then records the user's ID, because a later DM adds a conversation again.
  const user = parseId('usr', userId, 'userId');
  if (revoked.some((id) => sameBytes(id, user))) return 'unknown';
  return revoked.length >= LOGGED_REVOCATIONS_MAX || open.length === 0 ? 'unknown' : 'live';
}

export function uncheckedSessionError(): ParleyError {
  return retryError(
    'BACKEND_UNAVAILABLE',
    'the session cannot be checked while the accounts database or the account log is unavailable: try again',
  );
}
