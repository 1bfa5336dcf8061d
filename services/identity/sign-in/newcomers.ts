/** Restrictions on sign-up with a username and password, in addition to PARLEY_SIGNUP. */
import type { Clock } from '../../../core/clock.ts';
import { ParleyError } from '../../../core/errors.ts';
import type { Origin, SignUpRequest } from '../contract.ts';
import { isPublic } from '../../outside/public-address.ts';
import type { EmailCodes } from './email-codes.ts';
import { checkEmail, isOfDomains } from './email.ts';
import type { NewcomerStep } from './steps.ts';
import { Tally } from './tally.ts';

export interface NewcomerRules {
  /** New accounts need an email address in one of these domains. If empty, no address is required. */
  readonly signupDomains: readonly string[];
  readonly signupsPerHour: number;
}

interface NewcomersParts {
  readonly codes: EmailCodes;
  readonly clock: Clock;
  readonly rules: NewcomerRules;
}

const HOUR_MS = 60 * 60_000;

export class Newcomers {
  readonly #parts: NewcomersParts;
  readonly #perAddress: Tally;

  constructor(parts: NewcomersParts) {
    this.#parts = parts;
    const { clock, rules } = parts;
    const what = 'sign-ups from this address';
    this.#perAddress = new Tally(clock, { max: rules.signupsPerHour, windowMs: HOUR_MS, what });
  }

  /**
   * Resolves if the account can be created immediately. Rejects with EMAIL_CODE_REQUIRED if the user must first enter
   * the emailed code, and with NOT_ADMITTED or RATE_LIMITED if the sign-up is denied.
   */
  async admit(
    account: NewcomerStep['account'],
    request: SignUpRequest,
    origin: Origin,
  ): Promise<void> {
    // Private addresses are exempt, because tests use them and so do all users behind an unconfigured proxy.
    const address = origin.address.replace(/\/64$/, '');
    if (address !== '' && isPublic(address)) this.#perAddress.take(address);
    const email = this.#emailOf(request);
    if (email === undefined) return;
    const { inviteCode = '', language = '' } = request;
    const ticket = await this.#parts.codes.send(
      { email, language, by: origin.address },
      (code) => ({ is: 'newcomer', account, inviteCode, email, code }),
    );
    throw new ParleyError(
      'EMAIL_CODE_REQUIRED',
      'a verification code was sent to this address: submit it to create the account',
      { ticket, email },
    );
  }

  #emailOf({ email: given = '' }: SignUpRequest): string | undefined {
    const { signupDomains: domains } = this.#parts.rules;
    if (given === '' && domains.length === 0) return undefined;
    if (given !== '') {
      const email = checkEmail(given);
      if (isOfDomains(email, domains)) return email;
    }
    throw wrongDomain(domains);
  }
}

export function wrongDomain(domains: readonly string[]): ParleyError {
  const named = domains.join(' or ');
  return new ParleyError('NOT_ADMITTED', `sign-up requires an email address at ${named}`, {
    field: 'email',
    domains: domains.join(' '),
  });
}
