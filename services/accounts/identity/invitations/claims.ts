/** Invites imported users to claim their accounts, by link or by email, and tracks who has arrived. */
import { setTimeout as sleep } from 'node:timers/promises';
import type { Clock } from '../../../../core/clock.ts';
import { ParleyError, fieldError } from '../../../../core/errors.ts';
import type { UserId } from '../../../../core/ids.ts';
import { hashClaimCode } from '../users/accounts.ts';
import {
  CLAIM_TTL_MS,
  type PgClaims,
  type ClaimRecord,
  type ClaimCode,
  type ClaimCounts,
  type QueueOptions,
} from './pg-claims.ts';
import type { InviteEmail } from './pg-invite-queue.ts';
import { generateClaimCode } from './claim-codes.ts';
import type { Invitations, MailWording } from './invitations.ts';
import { parseUserId } from '../new-ids.ts';
import { getEmailTemplates, type InviteSender } from '../sign-in/email-templates.ts';
import { checkEmail, MailError, type Mailer } from '../sign-in/email.ts';
import { buildSignupLink } from '../sign-in/redirects.ts';

export interface ClaimsOptions {
  readonly store: PgClaims;
  readonly invitations: Invitations;
  readonly clock: Clock;
  readonly mailer: Mailer | undefined;
  readonly publicUrl: string;
  readonly passwordsOff?: boolean;
  /** PARLEY_OIDC_LINK, or '' without single sign-on. */
  readonly ssoLink?: string;
}

/** See `ListClaimsResponse` in claims.proto. */
interface ClaimSummary extends ClaimCounts {
  readonly newcomers: readonly string[];
  readonly ssoLink: string;
  readonly canMail: boolean;
  readonly passwordsOff: boolean;
  readonly publicUrl: string;
}

interface MailRequest extends MailWording {
  readonly userIds: readonly string[];
  readonly resend: boolean;
}

/** See `MailedClaim` in claims.proto. */
type Outcome =
  'sent' | 'already_sent' | 'no_address' | 'not_invitable' | 'rejected' | 'unavailable';

const USERS_MAX = 500;
const MAILS_MAX = 20;
/** With one more SMTP session, a call stays below the console's deadline of 30 s. */
const MAILING_MS_MAX = 10_000;
export const MAIL_INTERVAL_MS = 200;
const RESEND_MS_MIN = 60_000;

export class Claims {
  readonly #options: ClaimsOptions;
  /** Concurrent calls share the pace. */
  #nextMailMs = 0;

  constructor(options: ClaimsOptions) {
    this.#options = options;
  }

  async summarize(): Promise<ClaimSummary> {
    const { store, mailer, publicUrl, passwordsOff = false, ssoLink = '' } = this.#options;
    return {
      ...(await store.count()),
      newcomers: await store.listNewcomers(),
      canMail: mailer !== undefined,
      passwordsOff,
      publicUrl,
      ssoLink,
    };
  }

  list(after: string, limit: number): Promise<readonly ClaimRecord[]> {
    return this.#options.store.list(after === '' ? undefined : parseUserId(after, 'after'), limit);
  }

  /** A code is '' if the account has been claimed or cannot have a password. */
  async createCodes(userIds: readonly string[], creatorId?: UserId): Promise<readonly string[]> {
    const codes: string[] = [];
    for (const userId of parseUserIds(userIds)) {
      const code = this.#generateCode(userId, creatorId);
      codes.push((await this.#options.store.addCode(code)) ? code.text : '');
    }
    return codes;
  }

  async mail(
    request: MailRequest,
  ): Promise<readonly { readonly userId: UserId; readonly outcome: Outcome }[]> {
    const { clock, invitations } = this.#options;
    invitations.requireMailer();
    const { length } = request.userIds;
    if (length === 0 || length > MAILS_MAX) throw badCountError(`1 to ${MAILS_MAX}`);
    const untilMs = clock.monotonicMs() + MAILING_MS_MAX;
    const results = [];
    for (const userId of parseUserIds(request.userIds)) {
      await this.#waitForTurn();
      const result = await this.#mailOne(userId, request);
      const outcome = result instanceof MailError ? result.outcome : result;
      results.push({ userId, outcome });
      if (outcome === 'unavailable' || clock.monotonicMs() > untilMs) break;
    }
    return results;
  }

  /** Returns the number of emails that were queued. */
  async queue(request: MailRequest): Promise<number> {
    const { invitations } = this.#options;
    invitations.requireMailer();
    const userIds = new Set(parseUserIds(request.userIds));
    const sender = await invitations.describeSender(request);
    const options = { mailedBeforeMs: this.#getMailedBeforeMs(request), isLeased: false };
    let count = 0;
    for (const userId of userIds)
      if (await this.#enqueue(userId, request, sender, options)) count++;
    return count;
  }

  /** Moves one email from the separate queue of version 0.5.0 to the invitation queue. */
  async adoptOldEntry(): Promise<void> {
    const { store, invitations, clock } = this.#options;
    const entry = await store.takeOldEntry();
    if (entry === undefined) return;
    invitations.requireMailer();
    const options = { mailedBeforeMs: clock.nowMs(), isLeased: false };
    await this.#enqueue(entry.userId, entry, await invitations.describeSender(entry), options);
  }

  /** Records that each address belongs to its user. Returns the number of confirmed addresses. */
  async confirm(ids: readonly string[]): Promise<number> {
    const userIds = parseUserIds(ids);
    return this.#options.store.confirm(userIds);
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

  async #mailOne(userId: UserId, request: MailRequest): Promise<Outcome | MailError> {
    const { store, invitations } = this.#options;
    const claim = await store.find(userId);
    if (claim === undefined || claim.state === 'arrived') return 'not_invitable';
    if (claim.email === '') return 'no_address';
    const sender = await invitations.describeSender(request);
    const options = { mailedBeforeMs: this.#getMailedBeforeMs(request), isLeased: true };
    const invite = await this.#enqueue(userId, request, sender, options);
    return invite ? invitations.send(invite, { retries: claim.queued }) : 'already_sent';
  }

  async #enqueue(
    userId: UserId,
    { language, creatorId }: MailWording,
    sender: InviteSender,
    options: QueueOptions,
  ): Promise<InviteEmail | undefined> {
    const { store, publicUrl } = this.#options;
    const recipient = await store.findRecipient(userId);
    if (recipient === undefined) return undefined;
    const { username, email: to } = recipient;
    const code = this.#generateCode(userId, creatorId);
    const url = `${buildSignupLink(code.text, publicUrl)}&username=${encodeURIComponent(username)}`;
    const expiry = new Date(code.timeMs + CLAIM_TTL_MS);
    const content = getEmailTemplates(language).claim({ username, url }, sender, expiry);
    const invite = { ...code, email: { to, ...content } };
    return (await store.enqueue(invite, recipient, options)) ? invite : undefined;
  }

  #getMailedBeforeMs({ resend }: MailRequest): number {
    return resend ? this.#options.clock.nowMs() - RESEND_MS_MIN : 0;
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

  #generateCode(
    userId: UserId,
    creatorId: UserId | undefined,
  ): ClaimCode & { readonly text: string } {
    const text = generateClaimCode(userId);
    const timeMs = this.#options.clock.nowMs();
    return { userId, text, codeHash: hashClaimCode(userId, text), timeMs, creatorId };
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

function parseUserIds(ids: readonly string[]): readonly UserId[] {
  if (ids.length > USERS_MAX) throw badCountError(`at most ${USERS_MAX}`);
  return ids.map((id) => parseUserId(id, 'userIds'));
}

function badCountError(range: string): ParleyError {
  return fieldError('userIds', `provide ${range} users`);
}
