/** Restrictions on sign-up with a username and password, in addition to PARLEY_SIGNUP. */
import type { Clock } from '../../../../core/clock.ts';
import { ParleyError } from '../../../../core/errors.ts';
import { isLoopbackHost } from '../../../../platform/config/node-address.ts';
import type { InviteState } from '../invitations/pg-invite-queue.ts';
import { readGroupCode } from '../invitations/group-signup-codes.ts';
import type { Origin, SignupCheck, SignupMode, SignupTerms, SignUpRequest } from '../contract.ts';
import { isPublic } from '../../../../platform/outbound/public-address.ts';
import type { EmailCodes } from './email-codes.ts';
import { checkEmail, hasAllowedDomain, toMailboxKey } from './email.ts';
import type { SignupStep } from './steps.ts';
import { WindowLimiter } from './window-limiter.ts';

export interface AdmissionRules {
  readonly signup: SignupMode;
  readonly signupCheck: SignupCheck;
  readonly publicUrl: string;
}

export interface SignupRules extends AdmissionRules {
  /** New accounts need an email address in one of these domains. If empty, no address is required. */
  readonly signupDomains: readonly string[];
  readonly signupsPerHour: number;
  readonly spamProtection?: 'off' | 'on';
}

export interface GroupInvites {
  /** Without this, no sign-up code that depends on a group invitation is valid. */
  readonly getGroupInviteState?: ((groupCode: string) => Promise<InviteState>) | undefined;
}

interface SignupPolicyOptions extends GroupInvites {
  readonly codes: EmailCodes;
  readonly clock: Clock;
  readonly rules: SignupRules;
}

const HOUR_MS = 60 * 60_000;
const PER_MAILBOX_MAX = 3;

export class SignupPolicy {
  readonly #options: SignupPolicyOptions;
  readonly #addressLimiter: WindowLimiter;
  readonly #mailboxLimiter: WindowLimiter;

  constructor(options: SignupPolicyOptions) {
    this.#options = options;
    const { clock, rules } = options;
    const what = 'sign-ups from this address';
    this.#addressLimiter = new WindowLimiter(clock, {
      max: rules.signupsPerHour,
      windowMs: HOUR_MS,
      what,
    });
    this.#mailboxLimiter = new WindowLimiter(clock, {
      max: PER_MAILBOX_MAX,
      windowMs: 24 * HOUR_MS,
      what: `sign-ups with this email address: the limit is ${PER_MAILBOX_MAX} a day`,
    });
  }

  /**
   * Resolves if the account can be created immediately. Rejects with EMAIL_CODE_REQUIRED if the user must first enter
   * the emailed code, and with NOT_ADMITTED or RATE_LIMITED if the sign-up is denied.
   */
  async admit(
    account: SignupStep['account'],
    request: SignUpRequest,
    origin: Origin,
  ): Promise<void> {
    const address = getPublicAddress(origin);
    if (address !== '') this.#addressLimiter.take(address);
    const email = this.#validateEmail(request, origin);
    if (email === undefined) return;
    // An invitation can be forwarded, so it does not verify the address that it was sent to.
    const { inviteCode = '', language = '' } = request;
    const ticket = await this.#options.codes.send(
      { email, language, by: origin.address },
      (code) => ({ is: 'newcomer', account, inviteCode, email, language, code }),
    );
    throw new ParleyError(
      'EMAIL_CODE_REQUIRED',
      'a verification code was sent to this address: submit it to create the account',
      { ticket, email },
    );
  }

  /** Returns `valid` for a sign-up code that depends on no group invitation. */
  async checkGroupInvite(inviteCode: string | undefined): Promise<InviteState> {
    const groupCode = readGroupCode(inviteCode);
    if (groupCode === undefined) return 'valid';
    return (await this.#options.getGroupInviteState?.(groupCode)) ?? 'invalid';
  }

  /** Throws RATE_LIMITED. Call this only after verification, so that nobody can use up another person's limit. */
  admitVerifiedEmail(email: string, inviteCode: string, origin: Origin): void {
    if (getRequirement(this.#options.rules, origin, inviteCode) === 'email')
      this.#mailboxLimiter.take(toMailboxKey(email));
  }

  /** Counts a new guest as a sign-up. Without spam protection, a whole venue can join from one address. */
  admitGuest(origin: Origin): void {
    const address = getPublicAddress(origin);
    if (address !== '' && this.#options.rules.spamProtection === 'on')
      this.#addressLimiter.take(address);
  }

  #validateEmail(
    { email: given = '', inviteCode }: SignUpRequest,
    origin: Origin,
  ): string | undefined {
    const { signupDomains: domains } = this.#options.rules;
    if (given === '' && domains.length === 0) {
      if (getRequirement(this.#options.rules, origin, inviteCode) === 'email')
        throw emailRequiredError();
      return undefined;
    }
    if (given !== '') {
      const email = checkEmail(given);
      if (hasAllowedDomain(email, domains)) return email;
    }
    throw wrongDomainError(domains);
  }
}

/** A server with a public address may be behind a proxy whose requests look local, so it trusts none. */
export function getSignupMode(
  { signup, publicUrl }: AdmissionRules,
  { isLocal }: Origin,
): SignupTerms['mode'] {
  if (signup !== 'local') return signup;
  const isPrivate = publicUrl === '' || isLoopbackHost(new URL(publicUrl).hostname);
  return isLocal === true && isPrivate ? 'open' : 'invite';
}

/** Returns what a new account needs, with a password or SSO. An invitation replaces the check, and must then be valid. */
export function getRequirement(
  rules: AdmissionRules,
  origin: Origin,
  inviteCode = '',
): SignupCheck | 'invitation' {
  const { signupCheck } = rules;
  return getSignupMode(rules, origin) !== 'open' || (signupCheck !== 'none' && inviteCode !== '')
    ? 'invitation'
    : signupCheck;
}

/**
 * Returns '' for a private IP address. These are exempt from limits, because they are used by tests, and by all users if
 * the server is behind a proxy that has not been configured.
 */
export function getPublicAddress(origin: Origin): string {
  const address = origin.address.replace(/\/64$/, '');
  return address !== '' && isPublic(address) ? address : '';
}

export function emailRequiredError(): ParleyError {
  return new ParleyError(
    'NOT_ADMITTED',
    'sign-up requires a verified email address or an invitation',
    { field: 'email' },
  );
}

export function wrongDomainError(domains: readonly string[]): ParleyError {
  const named = domains.join(' or ');
  return new ParleyError('NOT_ADMITTED', `sign-up requires an email address at ${named}`, {
    field: 'email',
    domains: domains.join(' '),
  });
}
