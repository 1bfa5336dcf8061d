/** Checks that the sign-in settings are consistent with each other. */
import {
  listRequiredValues,
  parseClaimRules,
} from '../../services/identity/app-users/claim-rules.ts';
import { parseJwtKey } from '../../services/identity/app-users/jwt-key.ts';
import { isMultiTenantIssuer } from '../../services/identity/sign-in/provider.ts';
import type { Config } from './config-table.ts';

/** The number of groups is limited because each of them is queried on every SSO sign-in. */
const CHAT_GROUPS_MAX = 200;

export function validateSignInConfig(config: Config): readonly string[] {
  const problems: string[] = [];
  const hasProvider = config.oidcIssuer !== '';
  if (hasProvider !== (config.oidcClientId !== ''))
    problems.push('PARLEY_OIDC_ISSUER and PARLEY_OIDC_CLIENT_ID must be set together');
  if (config.passwords === 'off' && !hasProvider)
    problems.push(
      'with PARLEY_PASSWORDS=off no one could sign in: set PARLEY_OIDC_ISSUER to your identity provider',
    );
  if (config.oidcLink === 'username' && config.passwords === 'on' && config.signup === 'open')
    problems.push(
      'with PARLEY_OIDC_LINK=username and PARLEY_SIGNUP=open, anyone could register an account that is later linked to an SSO user, and keep its password: set PARLEY_PASSWORDS=off, or PARLEY_SIGNUP to invite or closed',
    );
  const trustsClaims =
    config.oidcTrustedEmailDomains.length > 0 || config.oidcUsernameDomain !== '';
  if (trustsClaims && isMultiTenantIssuer(config.oidcIssuer))
    problems.push(
      'PARLEY_OIDC_TRUSTED_EMAIL_DOMAINS and PARLEY_OIDC_USERNAME_DOMAIN are unsafe with an issuer where anyone can create an account: remove them, or set PARLEY_OIDC_ISSUER to your own tenant',
    );
  if (config.oidcChatGroups.length > 0 && config.oidcGroupsClaim === '')
    problems.push(
      'PARLEY_OIDC_CHAT_GROUPS would remove all members, because no groups claim is read: set PARLEY_OIDC_GROUPS_CLAIM',
    );
  if (config.oidcChatGroups.length > CHAT_GROUPS_MAX)
    problems.push(`PARLEY_OIDC_CHAT_GROUPS has more than ${CHAT_GROUPS_MAX} pairs`);
  const sendsMails = !config.smtpUrl.isEmpty();
  if (sendsMails && config.mailFrom === '')
    problems.push('PARLEY_SMTP_URL needs a sender address: set PARLEY_MAIL_FROM');
  if (sendsMails && config.publicUrl === '')
    problems.push('PARLEY_SMTP_URL needs the address for links in emails: set PARLEY_PUBLIC_URL');
  if (config.signupDomains.length > 0 && !sendsMails && config.passwords === 'on')
    problems.push(
      'PARLEY_SIGNUP_DOMAINS needs email to send verification codes: set PARLEY_SMTP_URL',
    );
  return [...problems, ...validateAppJwtConfig(config)];
}

function validateAppJwtConfig(config: Config): readonly string[] {
  const { appJwtIssuer: issuer, appJwtAudience: audience, appJwtJwksUrl: jwksUrl } = config;
  const key = config.appJwtKey.reveal();
  const sources = [jwksUrl, key, config.appJwtSecret.reveal()].filter((text) => text !== '');
  if (issuer === '' && audience === '' && sources.length === 0) return [];
  const problems: string[] = [];
  const claims = parseClaimRules(config.appJwtClaims);
  if ('problem' in claims) problems.push(`PARLEY_APP_JWT_CLAIMS ${claims.problem}`);
  const requiresParty = 'rules' in claims && listRequiredValues(claims.rules, 'azp').length > 0;
  if (issuer === '' || (audience === '' && !requiresParty))
    problems.push(
      'application JWTs need both PARLEY_APP_JWT_ISSUER and PARLEY_APP_JWT_AUDIENCE (for tokens without an audience, require azp in PARLEY_APP_JWT_CLAIMS)',
    );
  if (sources.length !== 1)
    problems.push(
      'set exactly one of PARLEY_APP_JWT_JWKS_URL, PARLEY_APP_JWT_KEY and PARLEY_APP_JWT_SECRET',
    );
  if (jwksUrl !== '' && !URL.canParse(jwksUrl))
    problems.push('PARLEY_APP_JWT_JWKS_URL is not a valid URL');
  const parsed = key === '' ? undefined : parseJwtKey(key);
  if (parsed && 'problem' in parsed) problems.push(`PARLEY_APP_JWT_KEY ${parsed.problem}`);
  return problems;
}
