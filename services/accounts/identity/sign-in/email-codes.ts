/** Verifies ownership of an email address by sending a code that the user must enter. */
import type { Clock } from '../../../../core/clock.ts';
import { ParleyError } from '../../../../core/errors.ts';
import { generateCode } from './codes.ts';
import { normalizeEmail, type Email, type Mailer } from './email.ts';
import { getEmailTemplates } from './email-templates.ts';
import type { Step, Steps } from './steps.ts';
import { WindowLimiter } from './window-limiter.ts';

interface EmailCodesOptions {
  readonly steps: Steps;
  /** Undefined if no mail server is configured. */
  readonly mailer: Mailer | undefined;
  readonly clock: Clock;
  /** The server name used in emails. */
  readonly host: string;
}

interface SendRequest {
  readonly email: string;
  readonly language: string;
  /** The requester: a network address or a user. */
  readonly by: string;
}

const HOUR_MS = 60 * 60_000;
/** These limits stop anyone from flooding a mailbox or using the server to send spam. */
const TO_ONE_MAX = 10;
const BY_ONE_MAX = 50;

export class EmailCodes {
  readonly #options: EmailCodesOptions;
  readonly #recipientLimiter: WindowLimiter;
  readonly #requesterLimiter: WindowLimiter;

  constructor(options: EmailCodesOptions) {
    this.#options = options;
    const rule = { windowMs: HOUR_MS, what: 'emails in one hour' };
    this.#recipientLimiter = new WindowLimiter(options.clock, { ...rule, max: TO_ONE_MAX });
    this.#requesterLimiter = new WindowLimiter(options.clock, { ...rule, max: BY_ONE_MAX });
  }

  get isOffered(): boolean {
    return this.#options.mailer !== undefined;
  }

  /** Sends a code and returns the ticket for the step in which the user enters it. */
  async send(request: SendRequest, stepOf: (code: string) => Step): Promise<string> {
    const { steps, host } = this.#options;
    const { email, language } = request;
    const code = generateCode();
    await this.deliver({ to: email, ...getEmailTemplates(language).code(code, host) }, request.by);
    return steps.begin(stepOf(code));
  }

  /** Rejects with FEATURE_DISABLED, RATE_LIMITED or any Mailer error. */
  async deliver(email: Email, by: string): Promise<void> {
    const { mailer } = this.#options;
    if (mailer === undefined)
      throw new ParleyError('FEATURE_DISABLED', 'this server is not configured to send email', {
        feature: 'email',
      });
    this.#requesterLimiter.take(by);
    this.#recipientLimiter.take(normalizeEmail(email.to));
    await mailer.send(email);
  }
}
