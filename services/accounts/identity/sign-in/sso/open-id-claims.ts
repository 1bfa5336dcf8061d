/** Maps an OpenID Connect provider's claims to a user, accounting for the differences between providers. */
import { isEmail, hasAllowedDomain } from '../email.ts';
import type { ProviderUser } from './provider.ts';
import { isMultiTenantIssuer } from '../../../../../platform/config/sign-in-settings.ts';

export interface ClaimSettings {
  readonly issuer: string;
  /** The claim that lists a user's groups, or '' to ignore groups. */
  readonly groupsClaim: string;
  /** Email addresses in these domains are treated as verified, regardless of `email_verified`. */
  readonly trustedEmailDomains: readonly string[];
}

export type Claims = Readonly<Record<string, unknown>>;

const GOOGLE_HOST = 'accounts.google.com';
const TRUE: ReadonlySet<unknown> = new Set([true, 'true', '1', 1]);

const PROFILE_CLAIMS = ['name', 'given_name', 'family_name', 'preferred_username', 'email'];

/** A refreshed ID token may have only the required claims (OpenID Connect Core §12.2). */
export function hasProfile(idToken: Claims): boolean {
  return PROFILE_CLAIMS.some((name) => idToken[name] !== undefined);
}

/** The ID token takes precedence. Okta sends `email_verified` and the groups only in the UserInfo response. */
export function mergeClaims(idToken: Claims, userInfo: Claims): Claims {
  const merged = { ...userInfo, ...idToken };
  // The `email_verified` value from UserInfo only applies to the address in that response.
  return userInfo['email'] === undefined || userInfo['email'] === merged['email']
    ? merged
    : { ...merged, email_verified: idToken['email_verified'] };
}

export function toProviderUser(claims: Claims, settings: ClaimSettings): ProviderUser {
  const { issuer, groupsClaim } = settings;
  const text = (name: string): string => {
    const value = claims[name];
    return typeof value === 'string' ? value : '';
  };
  const user = {
    subject: `${issuer.replace(/\/$/, '')} ${text('sub')}`,
    username: text('preferred_username'),
    displayName: text('name') || [text('given_name'), text('family_name')].join(' ').trim(),
    email: text('email'),
    isEmailVerified: isEmailVerified(text('email'), claims, settings),
    groups: groupsClaim === '' ? [] : readGroups(claims, groupsClaim),
  };
  if (!isGoogle(issuer)) return user;
  // A personal Google account can use a company email address, and keeps that address after its owner leaves the
  // company. Google is only authoritative for Gmail addresses and for accounts with the `hd` claim.
  const hostedDomain = text('hd') || (/@gmail\.com$/i.test(user.email) ? 'gmail.com' : '');
  return {
    ...user,
    hostedDomain,
    isEmailVerified: user.isEmailVerified && hostedDomain !== '',
  };
}

export function isGoogle(issuer: string): boolean {
  return new URL(issuer).hostname === GOOGLE_HOST;
}

function isEmailVerified(email: string, claims: Claims, settings: ClaimSettings): boolean {
  if (claims['email_verified'] === true || claims['email_verified'] === 'true') return true;
  // A personal Microsoft account can have a company address too, and its `xms_edov` can be true.
  if (isMultiTenantIssuer(settings.issuer)) return false;
  // Entra ID sends "email domain owner verified" instead of `email_verified`.
  if (claims['xms_edov'] !== undefined) return TRUE.has(claims['xms_edov']);
  const { trustedEmailDomains: domains } = settings;
  return domains.length > 0 && isEmail(email) && hasAllowedDomain(email, domains);
}

/** If a user has more than 200 groups, Entra ID replaces the claim with a reference (OpenID Connect Core §5.6.2). */
function readGroups(claims: Claims, name: string): ProviderUser['groups'] {
  const references = claims['_claim_names'];
  const isOmitted =
    (typeof references === 'object' && references !== null && Object.hasOwn(references, name)) ||
    (name === 'groups' && TRUE.has(claims['hasgroups']));
  if (claims[name] === undefined && isOmitted) return undefined;
  return [claims[name]].flat().filter((group) => typeof group === 'string');
}
