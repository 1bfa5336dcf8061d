/** Applies the access rules of the method table. These checks need no request body, so they run before it is read. */
import { ParleyError, retryError } from '../../core/errors.ts';
import { authorizeRead } from './bots.ts';
import type { Caller } from '../methods/caller.ts';
import type { GatewayContext } from '../methods/contract.ts';
import { guestDeniedError, isGuest } from './guests.ts';
import { requireFeature } from '../methods/features.ts';
import type { AnyMethodName } from '../methods/method-names.ts';
import { METHOD_RULES, type MethodRule } from '../methods/method-table.ts';
import { isConfined, requireApplication, workspaceOnlyError } from './confinement.ts';
import { BUILT_IN, type ApplicationId } from '../../core/rules/application.ts';

export interface TokenAccess {
  readonly scopes: readonly string[];
  readonly application: ApplicationId;
}

/**
 * Throws TOKEN_INVALID, TOKEN_EXPIRED, FEATURE_DISABLED or SCOPE_REQUIRED. `caller` is undefined if the request has no
 * access token. Check a service token with `authorizeService` as well.
 */
export function authorizeCall(
  method: AnyMethodName,
  caller: Caller | undefined,
  context: Pick<GatewayContext, 'features' | 'getPolicy'>,
): void {
  const rule = METHOD_RULES[method];
  if (caller === undefined && rule.callers === 'signed-in')
    throw new ParleyError('TOKEN_INVALID', 'an access token is required');
  if (caller !== undefined && needsRenewal(caller, method)) throw renewalError(caller, method);
  if (rule.feature !== 'none') requireFeature(rule.feature, context);
  if (caller === undefined || ignoresToken(rule)) return;
  if (!rule.guests && isGuest(caller)) throw guestDeniedError(method);
  if (!rule.sendOnlyBots) authorizeRead(caller, method);
  if (rule.callers !== 'signed-in')
    throw new ParleyError('SCOPE_REQUIRED', 'this method requires a service token');
  if (!isConfined(caller, context)) return;
  requireApplication(caller, context);
  if (rule.applications === 'denied') throw workspaceOnlyError(method);
}

/** Throws SCOPE_REQUIRED. The `server` scope passes only on the server-side API, whose dispatcher narrows it further. */
export function authorizeService(rule: MethodRule, token: TokenAccess): void {
  const { scopes } = token;
  if (rule.handler === 'server-api' && scopes.includes('server')) return;
  const missing = rule.scopes.filter((needed) => !scopes.includes(needed));
  if (missing.length > 0) throw missingScopeError(token, missing);
}

/** The suggested command keeps the token's boundary. */
export function missingScopeError(
  { scopes, application }: TokenAccess,
  missing: readonly string[],
): ParleyError {
  const [scope = ''] = missing;
  const command = `parley token create ${application === BUILT_IN ? '--name NAME' : '--app APPLICATION'} --scope ${[...scopes, ...missing].join(',')}`;
  const message = `the token does not have the ${scope} scope: create one that does (${command})`;
  return new ParleyError('SCOPE_REQUIRED', message, { scope });
}

export function authorizeApplicationToken(rule: MethodRule, application: ApplicationId): void {
  if (application === BUILT_IN || rule.applications === 'allowed') return;
  const message = `an application's token cannot call ${rule.name}: create a token without --app`;
  throw new ParleyError('SCOPE_REQUIRED', message, { method: rule.name });
}

/** Returns true if the caller's token expired during a database outage and the method does not accept such tokens. */
export function needsRenewal(caller: Caller, method: AnyMethodName): boolean {
  if (caller.isInGrace !== true) return false;
  const rule = METHOD_RULES[method];
  return rule.outage === 'renew' && !ignoresToken(rule);
}

/** TOKEN_EXPIRED for a fresh token would ask the user to sign in again. A sign-out needs it, because SDKs then refresh and retry. */
export function renewalError({ isOutageToken }: Caller, method?: AnyMethodName): ParleyError {
  if (isOutageToken !== true || method === 'Auth.RevokeSession') return tokenExpiredError();
  return retryError(
    'BACKEND_UNAVAILABLE',
    'the access token was issued during a database outage and allows only chat: retry once it is renewed',
  );
}

export function tokenExpiredError(): ParleyError {
  return new ParleyError('TOKEN_EXPIRED', 'the access token has expired: refresh it');
}

function ignoresToken({ callers }: MethodRule): boolean {
  return callers === 'all' || callers === 'itself';
}
