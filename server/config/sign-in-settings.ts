/** The sign-in section of the configuration table (config-table.ts). */
import { decodeId, encodeId } from '../../core/ids.ts';
import { choice, integer, text, type EntryOf } from './config-entry.ts';
import type { SignupMode } from '../../services/identity/contract.ts';
import { isMultiTenantIssuer } from '../../services/identity/sign-in/provider.ts';
import type { Secret } from '../../services/system/secret.ts';

export interface SignInConfig {
  readonly passwords: 'on' | 'off';
  readonly oidcIssuer: string;
  readonly oidcClientId: string;
  readonly oidcClientSecret: Secret;
  readonly oidcClientAuth: 'auto' | 'basic' | 'post';
  readonly oidcName: string;
  readonly oidcLink: 'off' | 'email' | 'username';
  readonly oidcUsernameDomain: string;
  readonly oidcTrustedEmailDomains: readonly string[];
  readonly oidcGroupsClaim: string;
  readonly oidcRequiredGroup: string;
  readonly oidcAdminGroup: string;
  readonly oidcChatGroups: readonly string[];
  readonly secondFactor: 'optional' | 'required';
  readonly smtpUrl: Secret;
  readonly mailFrom: string;
  readonly signupDomains: readonly string[];
  readonly signupsPerHour: number;
}

const ONE_LINE = /^[^\p{Cc}]{0,200}$/u;
const DOMAIN = /^([\p{L}\p{N}_-]+\.)*[\p{L}\p{N}_-]+$/u;
/** Every SSO sign-in queries each of these groups. */
const CHAT_GROUPS_MAX = 200;

export const SIGN_IN_SETTINGS: {
  readonly [N in keyof SignInConfig]: EntryOf<SignInConfig[N]>;
} = {
  passwords: choice(
    ['on', 'off'],
    'Whether users can sign up and sign in with a username and password. With `off`, only single sign-on (`PARLEY_OIDC_ISSUER`) is available. Existing sessions remain valid.',
  ),
  oidcIssuer: text(
    '',
    /^$|^https?:\/\/[^\s?#@]+$/,
    'URL',
    'Issuer URL of the OpenID Connect provider for [single sign-on](../administer/sso.md) (SSO), such as https://login.example.org/realms/staff. If empty, SSO is disabled.',
  ),
  oidcClientId: text('', ONE_LINE, '', 'OpenID Connect client ID.'),
  oidcClientSecret: {
    type: 'secret',
    default: '',
    unit: 'secret',
    pattern: ONE_LINE,
    reloadable: false,
    doc: 'OpenID Connect client secret. If empty, Parley acts as a public client identified only by its redirect URIs, which the provider must allow.',
  },
  oidcClientAuth: choice(
    ['auto', 'basic', 'post'],
    'How Parley sends the client secret. `basic`: in the Authorization header (`client_secret_basic`). `post`: in the request body (`client_secret_post`). `auto`: in the header, unless the provider does not support that.',
  ),
  oidcName: text(
    '',
    ONE_LINE,
    'name',
    'Provider name on the sign-in button. `Example Inc.` is shown as “Sign in with Example Inc.”.',
  ),
  oidcLink: choice(
    ['off', 'email', 'username'],
    'How single sign-on identities are linked to existing accounts. `email`: by the email address that the provider has verified. `username`: by the provider’s `preferred_username`; use this only if users cannot choose their own username at the provider. `off`: no linking, so every user gets a new account.',
  ),
  oidcUsernameDomain: text(
    '',
    /^$|^([\w-]+\.)*[\w-]+$/,
    'domain',
    'For `PARLEY_OIDC_LINK=username` with a [provider](../administer/sso.md#provider-setup) whose usernames look like addresses. With `example.org`, `vera@example.org` links to the account `vera`, and usernames without that domain link to no account.',
  ),
  oidcTrustedEmailDomains: {
    type: 'list',
    default: [],
    unit: 'domains',
    pattern: DOMAIN,
    reloadable: false,
    doc: 'Addresses in these domains count as verified even if the [provider](../administer/sso.md#provider-setup) does not send `email_verified: true`. Set this only if users cannot choose their own address at the provider: with `PARLEY_OIDC_LINK=email`, they could otherwise take over any account in these domains.',
  },
  oidcGroupsClaim: text(
    'groups',
    ONE_LINE,
    'claim',
    'Claim that lists the user’s groups at the identity provider.',
  ),
  oidcRequiredGroup: text(
    '',
    ONE_LINE,
    'group',
    'Identity provider group that users must belong to in order to sign in. If empty, all users of the provider can sign in.',
  ),
  oidcAdminGroup: text(
    '',
    ONE_LINE,
    'group',
    'Identity provider group whose members are [admins](../administer/audit.md). Each single sign-on grants the `admin` role to members and revokes it from other users. If empty, roles are assigned only with `parley user role`.',
  ),
  oidcChatGroups: {
    type: 'list',
    default: [],
    unit: 'pairs like crew=cnv_…',
    pattern: { test: (pair) => chatGroupIn(pair) !== undefined },
    reloadable: true,
    doc: 'Maps identity provider groups to the IDs of Parley groups that [sync with them](../administer/sso.md#group-sync): `crew=cnv_…,office=cnv_…`. Each single sign-on adds the user to these groups or removes them. `parley group list` shows the IDs.',
  },
  secondFactor: choice(
    ['optional', 'required'],
    'Whether password sign-ins require [two-factor authentication](../administer/passwords-and-2fa.md#two-factor-authentication) (2FA) with an authenticator app or passkey. With `required`, users without 2FA must set it up at their next sign-in. For single sign-on, the identity provider handles 2FA.',
  ),
  smtpUrl: {
    type: 'secret',
    default: '',
    unit: 'smtp:// or smtps:// URL',
    pattern: /^$|^smtps?:\/\/[^\s/?#]+\/?$/,
    reloadable: false,
    doc: 'URL of the SMTP server for [outgoing email](../administer/passwords-and-2fa.md#email-and-password-reset), such as smtp://parley:secret@mail.example.org (port 587) or smtps://… (port 465). Percent-encode special characters in the password, such as `%40` for `@`. Passwords are sent only over TLS. If empty, no email is sent.',
  },
  mailFrom: text(
    '',
    /^$|^[^\s@<>]+@[^\s@<>]+$|^[^<>\p{Cc}]*<[^\s@<>]+@[^\s@<>]+>$/u,
    'address',
    'Sender address for outgoing email, such as `Parley <chat@example.org>`.',
  ),
  signupDomains: {
    type: 'list',
    default: [],
    unit: 'domains',
    pattern: DOMAIN,
    reloadable: false,
    doc: 'Email domains allowed to sign up: `example.org,example.com`. New users must verify their address with an emailed code. With Google as the identity provider, every sign-in also requires a Google Workspace account in one of these domains. If empty, no email address is required.',
  },
  signupsPerHour: integer(
    100,
    'accounts',
    { min: 1, max: 1_000_000 },
    'Maximum sign-ups per hour from one public address, per node. Private network addresses are exempt. Behind a proxy, set `PARLEY_TRUSTED_PROXIES` so that clients can be distinguished.',
  ),
};

/**
 * Parses one pair from PARLEY_OIDC_CHAT_GROUPS. Returns undefined if the text is not a valid pair. The provider's group
 * name may itself contain `=`.
 */
export function chatGroupIn(
  pair: string,
): { readonly group: string; readonly conversationId: string } | undefined {
  const at = pair.lastIndexOf('=');
  const group = pair.slice(0, Math.max(0, at)).trim();
  const raw = decodeId('cnv', pair.slice(at + 1).trim());
  if (group === '' || raw === undefined) return undefined;
  return { group, conversationId: encodeId('cnv', raw) };
}

/** Checks the constraints between these settings. */
export function signInProblems(
  config: SignInConfig & { readonly publicUrl: string; readonly signup: SignupMode },
): readonly string[] {
  const problems: string[] = [];
  const hasProvider = config.oidcIssuer !== '';
  if (hasProvider !== (config.oidcClientId !== ''))
    problems.push('PARLEY_OIDC_ISSUER and PARLEY_OIDC_CLIENT_ID are set together or not at all');
  if (config.passwords === 'off' && !hasProvider)
    problems.push(
      'with PARLEY_PASSWORDS=off nobody could sign in: set PARLEY_OIDC_ISSUER to the provider where people do',
    );
  if (config.oidcLink === 'username' && config.passwords === 'on' && config.signup === 'open')
    problems.push(
      'with PARLEY_OIDC_LINK=username and PARLEY_SIGNUP=open anybody could make the account that somebody of the provider gets later, and keep its password: set PARLEY_PASSWORDS=off, or PARLEY_SIGNUP to invite or closed',
    );
  const trustsClaims =
    config.oidcTrustedEmailDomains.length > 0 || config.oidcUsernameDomain !== '';
  if (trustsClaims && isMultiTenantIssuer(config.oidcIssuer))
    problems.push(
      'PARLEY_OIDC_TRUSTED_EMAIL_DOMAINS and PARLEY_OIDC_USERNAME_DOMAIN are unsafe with an issuer where anyone can create an account: remove them, or set PARLEY_OIDC_ISSUER to your own tenant',
    );
  if (config.oidcChatGroups.length > 0 && config.oidcGroupsClaim === '')
    problems.push(
      'PARLEY_OIDC_CHAT_GROUPS would remove everybody while no groups are read: set PARLEY_OIDC_GROUPS_CLAIM',
    );
  if (config.oidcChatGroups.length > CHAT_GROUPS_MAX)
    problems.push(`PARLEY_OIDC_CHAT_GROUPS has more than ${CHAT_GROUPS_MAX} pairs`);
  const sendsMails = !config.smtpUrl.isEmpty();
  if (sendsMails && config.mailFrom === '')
    problems.push('PARLEY_SMTP_URL needs a sender address: set PARLEY_MAIL_FROM');
  if (sendsMails && config.publicUrl === '')
    problems.push('PARLEY_SMTP_URL needs the address for links in emails: set PARLEY_PUBLIC_URL');
  if (config.signupDomains.length > 0 && !sendsMails && config.passwords === 'on')
    problems.push('PARLEY_SIGNUP_DOMAINS wants to send codes: set PARLEY_SMTP_URL');
  return problems;
}
