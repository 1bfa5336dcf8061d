/** Exchanges an application's JWT for a session, and creates the user on first use. */
import { ParleyError } from '../../../../core/errors.ts';
import { invariant } from '../../../../core/invariant.ts';
import type { AccountAudit } from '../users/account-audit.ts';
import type { PgAppUsers } from './pg-app-users.ts';
import type { ExchangeRequest, Origin, Tokens } from '../contract.ts';
import type { Sessions } from '../sessions/sessions.ts';
import { sanitizeDisplayName } from '../sign-in/sso/provider-accounts.ts';
import { checkUrl } from '../text-rules.ts';
import type { ApplicationScope } from './app-user-rules.ts';
import type { AppUser } from './app-user-store.ts';
import type { AppUsers } from './app-users.ts';
import type { ApplicationVerifiers } from './application-verifiers.ts';
import type { AppClaims } from './jwt-verifier.ts';

interface ExchangeDependencies {
  readonly verifiers: Pick<ApplicationVerifiers, 'find'> | undefined;
  readonly users: AppUsers;
  readonly store: Pick<PgAppUsers, 'isJwtRevoked'>;
  readonly sessions: Pick<Sessions, 'revoke'>;
  readonly audit: Pick<AccountAudit, 'recordSignUp' | 'recordTokenExchange'>;
}

export async function exchangeToken(
  { verifiers, users, store, sessions, audit }: ExchangeDependencies,
  { token, device, application: name }: ExchangeRequest,
  origin: Origin,
): Promise<Tokens> {
  const found = await verifiers?.find(name);
  if (found === undefined)
    throw new ParleyError(
      'TOKEN_INVALID',
      name === ''
        ? 'this server does not accept application JWTs without an application name: pass application, or set PARLEY_APP_JWT_ISSUER, PARLEY_APP_JWT_AUDIENCE and a key'
        : 'this application does not exist or does not accept JWTs: check its name and its jwt settings',
    );
  const { application, jwt, verifier } = found;
  const claims = await verifier.verify(token);
  const { externalId, issueTimeMs } = claims;
  if (await store.isJwtRevoked(application.id, externalId, issueTimeMs)) throw revokedError();
  const [known] = await users.find(application.id, [externalId]);
  if (known === undefined && jwt.existingUsersOnly)
    throw new ParleyError(
      'TOKEN_INVALID',
      "the JWT's subject is not a user of this application: create the user first (jwt.existingUsersOnly)",
    );
  const user = known ?? (await createUser(users, application, claims));
  const { userId } = user;
  if (known === undefined) audit.recordSignUp(userId, origin);
  const { tokens, isStored } = await users.signIn(user, device);
  // A concurrent revocation ends only the sessions that existed at that moment, so check again.
  if (await store.isJwtRevoked(application.id, externalId, issueTimeMs)) {
    await sessions.revoke({ userId, sessionId: tokens.sessionId });
    throw revokedError();
  }
  if (known?.displayName === '')
    await users.fillEmptyName(application.id, externalId, toDisplayName(claims));
  if (isStored) audit.recordTokenExchange(tokens, origin);
  return tokens;
}

/** An invalid name or photo must not block the sign-in. */
async function createUser(
  users: AppUsers,
  application: ApplicationScope,
  claims: AppClaims,
): Promise<AppUser> {
  const { externalId, picture } = claims;
  if ((await users.findMistakenIds(application, [externalId])).size > 0)
    throw new ParleyError(
      'TOKEN_INVALID',
      "the JWT's sub claim is Parley's ID for an existing user: use your application's ID",
    );
  const displayName = toDisplayName(claims);
  const patch = { ...(displayName !== '' && { displayName }), ...toPicturePatch(picture) };
  const user = (await users.upsert(application.id, new Map([[externalId, patch]]))).get(externalId);
  invariant(user !== undefined && !(user instanceof ParleyError), 'token-exchange.upserted');
  return user;
}

function toDisplayName({ name }: AppClaims): string {
  return typeof name === 'string' ? sanitizeDisplayName(name) : '';
}

function toPicturePatch(picture: unknown): { readonly pictureUrl?: string } {
  try {
    return { pictureUrl: checkUrl(picture, 'picture') };
  } catch {
    return {};
  }
}

function revokedError(): ParleyError {
  return new ParleyError(
    'SESSION_REVOKED',
    "the JWT was issued (iat) before the user's tokens were revoked, or in the same second: sign a new one",
  );
}
