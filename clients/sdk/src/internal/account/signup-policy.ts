/** The server's sign-up policy, and the rules of the sign-up form. */
import { USERNAME_PATTERN } from '../../../../../core/portable/limits.ts';

export interface SignupPolicy {
  readonly mode: 'open' | 'invite' | 'closed';
  /** The check for a sign-up without an invitation, if any. */
  readonly check?: 'email' | 'approval';
  /** True if the server does not have any accounts yet. */
  readonly isFirst: boolean;
  /** True if a group invite link is enough to join as a guest. */
  readonly hasGuests: boolean;
  /** True if users sign in with a username and password. */
  readonly passwords: boolean;
  /** The name of the single sign-on provider, or '' if it is unnamed. */
  readonly provider?: string | undefined;
  /** True if the server can send email, such as password reset links. */
  readonly emails: boolean;
  /** New accounts must have an email address in one of these domains. If the list is empty, an address is not required. */
  readonly signupDomains: readonly string[];
  /** Set while imported accounts wait for their users. */
  readonly hasUnclaimed?: true;
}

/**
 * The defaults to use if the server does not return its sign-up policy. If a sign-up is then rejected, the error
 * provides the details.
 */
export const FALLBACK_POLICY: SignupPolicy = {
  mode: 'open',
  isFirst: false,
  hasGuests: true,
  passwords: true,
  emails: false,
  signupDomains: [],
};

export function parsePolicy(meta: unknown): SignupPolicy {
  const { signup, signIn, features } = (typeof meta === 'object' && meta !== null ? meta : {}) as {
    readonly signup?: Partial<SignupPolicy>;
    readonly signIn?: Partial<Omit<SignupPolicy, 'provider'>> & { provider?: { name?: string } };
    readonly features?: readonly string[];
  };
  const mode = (['open', 'invite', 'closed'] as const).find((each) => each === signup?.mode);
  if (mode === undefined) return FALLBACK_POLICY;
  const hasGuests = features?.includes('guests') === true;
  const provider = signIn?.provider && (signIn.provider.name ?? '');
  return {
    mode,
    ...(signup?.check && { check: signup.check }),
    isFirst: signup?.isFirst === true,
    hasGuests,
    passwords: signIn?.passwords !== false,
    provider,
    emails: signIn?.emails === true,
    signupDomains: signIn?.signupDomains ?? [],
    ...(signIn?.hasUnclaimed && { hasUnclaimed: true }),
  };
}

/** The code in an imported user's invitation starts with that user's ID. */
export function invitesOtherAccount(code: string | undefined, userId: string): boolean {
  return code?.startsWith('usr_') === true && !code.startsWith(userId);
}

/** The server's page that explains how to set up HTTPS. */
export const HTTPS_GUIDE_PATH = '/https.html';

/** This only catches typos. The server does the real validation. */
export const EMAIL: RegExp = /^[^\s@]+@[^\s@]+$/;

export function suggestUsername(displayName: string): string {
  const plain = displayName.slice(0, 100).normalize('NFKD').toLowerCase().replace(/ß/g, 'ss');
  const name = plain
    .trim()
    .replace(/[\p{M}'’.]/gu, '')
    .replace(/\s+/g, '.');
  return USERNAME_PATTERN.test(name) ? name : '';
}

/**
 * Returns why the address is needed before the account is created, or undefined if it is not. An invitation replaces the
 * sign-up check, but not the rule about domains.
 */
export function getEmailCheck(
  policy: SignupPolicy,
  isInvited: boolean,
  invitedEmail: string | undefined,
): 'domains' | SignupPolicy['check'] {
  if (policy.signupDomains.length > 0) return 'domains';
  if (!policy.emails) return undefined;
  if (invitedEmail) return 'email';
  return isInvited ? undefined : policy.check;
}
