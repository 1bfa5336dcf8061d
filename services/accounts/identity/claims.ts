/** Invites imported users to claim their accounts, by link or by email, and tracks who has arrived. */
import { randomBytes } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Clock } from '../../../core/clock.ts';
import { ParleyError, toParleyError, fieldError } from '../../../core/errors.ts';
import type { UserId } from '../../../core/ids.ts';
import { hashClaimCode } from './accounts.ts';
import type { PgClaims, ClaimRecord, ClaimCode } from './adapters/pg-claims.ts';
import { parseUserId } from './new-ids.ts';
import { getEmailTemplates } from './sign-in/email-templates.ts';
import { checkEmail, type Mailer } from './sign-in/email.ts';
import { buildSignupLink } from './sign-in/redirects.ts';

interface ClaimsOptions {
  readonly store: PgClaims;
  readonly clock: Clock;
  readonly mailer: Mailer | undefined;
  readonly publicUrl: string;
  readonly passwordsOff?: boolean;
}

/** See `ListClaimsResponse` in claims.proto. */
interface ClaimSummary {
  readonly total: number;
  readonly arrived: number;
  readonly canMail: boolean;
  readonly passwordsOff: boolean;
  readonly publicUrl: string;
}

interface MailRequest {
  readonly userIds: readonly string[];
  readonly resend: boolean;
  readonly language: string;
  /** Lets the recipients recognize the sender. Empty if the workspace has no name. */
  readonly workspaceName: string;
}

/** See `MailedClaim` in claims.proto. */
type Outcome =
  | 'sent'
  | 'already_sent'
  | 'no_address'
  | 'not_invitable'
  | 'rejected'
  | 'unavailable';

const CODES_MAX = 500;
const MAILS_MAX = 20;
/** With one more SMTP session, a call stays below the console's deadline of 30 s. */
const MAILING_MS_MAX = 10_000;
const MAIL_INTERVAL_MS = 200;
const RESEND_MS_MIN = 60_000;

export class Claims {
  readonly #options: ClaimsOptions;
  /** Concurrent calls share the pace. */
  #nextMailMs = 0;

  constructor(options: ClaimsOptions) {
    this.#options = options;
  }

  async summarize(): Promise<ClaimSummary> {
    const { store, mailer, publicUrl, passwordsOff = false } = this.#options;
    return { ...(await store.count()), canMail: mailer !== undefined, passwordsOff, publicUrl };
  }

  list(after: string, limit: number): Promise<readonly ClaimRecord[]> {
    return this.#options.store.list(after === '' ? undefined : parseUserId(after, 'after'), limit);
  }

  /** A code is '' if the account has been claimed or cannot have a password. */
  async createCodes(userIds: readonly string[]): Promise<readonly string[]> {
    if (userIds.length > CODES_MAX) throw badCountError(`at most ${CODES_MAX}`);
    const codes: string[] = [];
    for (const userId of userIds.map((id) => parseUserId(id, 'userIds'))) {
      const code = this.#generateCode(userId);
      codes.push((await this.#options.store.addCode(code)) ? code.text : '');
    }
    return codes;
  }

  async mail(
    request: MailRequest,
  ): Promise<readonly { readonly userId: UserId; readonly outcome: Outcome }[]> {
    const { mailer, clock, passwordsOff } = this.#options;
    if (mailer === undefined)
      throw new ParleyError(
        'FEATURE_DISABLED',
        'email is not configured: set PARLEY_SMTP_URL, PARLEY_MAIL_FROM and PARLEY_PUBLIC_URL, or download the links instead',
      );
    if (passwordsOff === true)
      throw new ParleyError(
        'FEATURE_DISABLED',
        'the links would not work, because PARLEY_PASSWORDS is off: let users sign in with single sign-on instead',
      );
    const { length } = request.userIds;
    if (length === 0 || length > MAILS_MAX) throw badCountError(`1 to ${MAILS_MAX}`);
    const untilMs = clock.monotonicMs() + MAILING_MS_MAX;
    const results = [];
    for (const userId of request.userIds.map((id) => parseUserId(id, 'userIds'))) {
      const outcome = await this.#mailOne(mailer, userId, request);
      results.push({ userId, outcome });
      if (outcome === 'unavailable' || clock.monotonicMs() > untilMs) break;
    }
    return results;
  }

  async revoke(id: string): Promise<void> {
    const { userId } = await this.#requireUnclaimed(id);
    await this.#options.store.revoke(userId, this.#options.clock.nowMs());
  }

  /** Links that were sent to the previous address stop working. */
  async setEmail(id: string, given: string): Promise<void> {
    const email = given.trim() === '' ? '' : checkEmail(given);
    const claim = await this.#requireUnclaimed(id);
    if (email !== claim.email) await this.#options.store.setEmail(claim.userId, email);
  }

  async #mailOne(mailer: Mailer, userId: UserId, request: MailRequest): Promise<Outcome> {
    const { store, publicUrl } = this.#options;
    const claim = await store.find(userId);
    if (claim === undefined || claim.state === 'arrived') return 'not_invitable';
    if (claim.email === '') return 'no_address';
    await this.#waitForTurn();
    const code = this.#generateCode(userId);
    const to = await store.beginMail(code, request.resend ? code.timeMs - RESEND_MS_MIN : 0);
    if (to === undefined) return 'already_sent';
    const { username } = claim;
    const url = `${buildSignupLink(code.text, publicUrl)}&username=${encodeURIComponent(username)}`;
    const content = getEmailTemplates(request.language).claim(
      { username, url },
      new URL(publicUrl).host,
      request.workspaceName,
    );
    const outcome = await mailer.send({ to, ...content }).then(
      (): Outcome => 'sent',
      (thrown: unknown): Outcome =>
        toParleyError(thrown).reason === 'BAD_FIELD' ? 'rejected' : 'unavailable',
    );
    await store.endMail(code, outcome === 'sent' ? '' : outcome);
    return outcome;
  }

  async #waitForTurn(): Promise<void> {
    const nowMs = this.#options.clock.monotonicMs();
    const waitMs = Math.max(0, this.#nextMailMs - nowMs);
    if (waitMs > MAILING_MS_MAX / 2) {
      const message = 'too many invitations are being sent: wait for the other calls to finish';
      throw new ParleyError('RATE_LIMITED', message, {}, { retryAfterMs: Math.ceil(waitMs) });
    }
    this.#nextMailMs = nowMs + waitMs + MAIL_INTERVAL_MS;
    await sleep(waitMs);
  }

  #generateCode(userId: UserId): ClaimCode & { readonly text: string } {
    const text = randomBytes(12).toString('base64url').replace(/^-/, '_');
    const timeMs = this.#options.clock.nowMs();
    return { userId, text, codeHash: hashClaimCode(userId, text), timeMs };
  }

  async #requireUnclaimed(id: string): Promise<ClaimRecord> {
    const claim = await this.#options.store.find(parseUserId(id, 'userId'));
    if (claim !== undefined && claim.state !== 'arrived') return claim;
    throw fieldError(
      'userId',
      claim === undefined
        ? 'this account was not imported, is disabled or is a bot, so it has no invitation'
        : 'this account has already been claimed: if the wrong person claimed it, disable it',
    );
  }
}

function badCountError(range: string): ParleyError {
  return fieldError('userIds', `provide ${range} users`);
}
