/** The server's sign-up policy, and the invitation in the page's URL. */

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
const DEADLINE_MS = 10_000;

export async function fetchSignupPolicy(): Promise<SignupPolicy> {
  try {
    const answer = await fetch('/v1/meta', { signal: AbortSignal.timeout(DEADLINE_MS) });
    return parsePolicy(await answer.json());
  } catch {
    return FALLBACK_POLICY;
  }
}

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

/** Extracts the invitation code from pasted text, which is either the code itself or a URL that contains it. */
export function extractInviteCode(text: string): string {
  const trimmed = text.trim();
  return URL.canParse(trimmed) ? (readInviteParam(new URL(trimmed).search) ?? trimmed) : trimmed;
}

/** Reads the accompanying `&username=NAME` parameter, which identifies the imported account reserved for this user. */
export function readUsernameParam(search: string): string | undefined {
  return new URLSearchParams(search).get('username')?.trim() || undefined;
}

/** The code in an imported user's invitation starts with that user's ID. */
export function invitesOtherAccount(code: string | undefined, userId: string): boolean {
  return code?.startsWith('usr_') === true && !code.startsWith(userId);
}

/** Reads the address that an invitation was emailed to. */
export function readEmailParam(search: string): string | undefined {
  return new URLSearchParams(search).get('email') || undefined;
}

/** `?signup` opens the sign-up form. It is the invite link of a server that anyone can join. */
export function hasSignupParam(search: string): boolean {
  return new URLSearchParams(search).has('signup');
}

/** Reads `?invite=CODE` from a query string. */
export function readInviteParam(search: string): string | undefined {
  return new URLSearchParams(search).get('invite')?.trim() || undefined;
}
