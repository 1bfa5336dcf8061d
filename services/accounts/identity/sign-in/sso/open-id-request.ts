/** Builds the parameters of an authorization request, accounting for the differences between providers. */
import type { ServerMetadata } from 'openid-client';
import type { PageOptions } from './provider.ts';
import { isGoogle } from './open-id-claims.ts';

export const SCOPE = 'openid profile email';
/** Any `max_age` obliges the provider to report `auth_time` (OpenID Connect Core §3.1.2.1). */
const YEAR_SECONDS = 365 * 86_400;

/** Other refresh tokens end with the provider's browser session, so their rejection would prove nothing. */
export function offersOfflineAccess({ issuer, scopes_supported: scopes }: ServerMetadata): boolean {
  return isGoogle(issuer) || scopes?.includes('offline_access') === true;
}

export function buildRequestParameters(
  server: ServerMetadata,
  groupsClaim: string,
  { forcesLogin = false, isOnline = false }: PageOptions,
): Record<string, string> {
  const isAtGoogle = isGoogle(server.issuer);
  const scopes = [SCOPE];
  // Some providers only return groups if a scope with that name is requested, while others reject unknown scopes.
  if (groupsClaim !== '' && server.scopes_supported?.includes(groupsClaim) === true)
    scopes.push(groupsClaim);
  if (!isOnline && !isAtGoogle) scopes.push('offline_access');
  // Google has no `prompt=login`.
  const prompts = forcesLogin ? [isAtGoogle ? 'select_account' : 'login'] : [];
  // Offline access needs this prompt (§11), except at Microsoft, where it stops users who may not give consent.
  if (!isOnline && !isMicrosoft(server)) prompts.push('consent');
  return {
    scope: scopes.join(' '),
    ...(prompts.length > 0 && { prompt: prompts.join(' ') }),
    ...(!isAtGoogle && { max_age: String(YEAR_SECONDS) }),
    ...(isAtGoogle && !isOnline && { access_type: 'offline' }),
  };
}

/** Matches Entra ID in every cloud, and AD FS. */
function isMicrosoft({ issuer }: ServerMetadata): boolean {
  return /\.(microsoftonline\.\w+|windows\.net|ciamlogin\.com)\/|\/adfs$/.test(issuer);
}
