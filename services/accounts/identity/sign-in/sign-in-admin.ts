/** Operator actions for managing how users sign in. */
import { setTimeout as sleep } from 'node:timers/promises';
import type { Clock } from '../../../../core/clock.ts';
import { ParleyError, fieldError } from '../../../../core/errors.ts';
import type { UserId } from '../../../../core/ids.ts';
import { generateSignupCode, hashInviteCode } from '../accounts.ts';
import type { PgAccounts } from '../adapters/pg-accounts.ts';
import type { MailWording } from '../adapters/pg-claims.ts';
import type { PgFactors, FactorKind } from '../adapters/pg-factors.ts';
import {
  QUEUED_INVITES_MAX,
  type InviteEmail,
  type PgInviteQueue,
} from '../adapters/pg-invite-queue.ts';
import type { PgSignIn } from '../adapters/pg-sign-in.ts';
import { parseAddressList } from './address-list.ts';
import { trySend, type MailError, type Mailer } from './email.ts';
import { getEmailTemplates } from './email-templates.ts';
import { buildSignupLink } from './redirects.ts';

interface SignInAdminOptions {
  readonly store: PgSignIn;
  readonly accounts: PgAccounts;
  readonly factors: PgFactors;
  readonly inviteQueue: PgInviteQueue;
  readonly requireUpgrade: () => Promise<void>;
  readonly clock: Clock;
  readonly mailer: Mailer | undefined;
  readonly publicUrl: string;
}

/** A user's sign-in methods. */
export interface UserSignInMethods {
  /** Empty if the account does not have an email address. */
  readonly email: string;
  readonly hasPassword: boolean;
  /** True if the account is linked to the SSO provider. */
  readonly hasProvider: boolean;
  readonly factors: readonly FactorKind[];
}

export interface MailedInvite {
  readonly email: string;
  /** The reason why the invite was not sent, or '' if it was sent or queued. */
  readonly trouble: string;
}

/** The maximum number of invites per call. The limit exists because the call blocks on the mail server. */
const INVITES_MAX = 50;
/** With one more email, a call stays below the console's deadline of 30 s. */
const PARTIAL_MS = 10_000;
const THROTTLE_WAITS_MS = [2_000, 4_000];
const ALREADY_IMPORTED =
  'an imported account has this address: use its own invitation, or create a link for a second account';
const QUEUE_FULL = `${QUEUED_INVITES_MAX} invitations are waiting to be sent: try again later, or revoke some`;

export class SignInAdminService {
  readonly #options: SignInAdminOptions;

  constructor(options: SignInAdminOptions) {
    this.#options = options;
  }

  async getMethods(userId: UserId): Promise<UserSignInMethods> {
    const { store, accounts, factors } = this.#options;
    const [row] = await accounts.findAccounts([userId]);
    return {
      email: (await store.findEmail(userId)) ?? '',
      hasPassword: row !== undefined && row.passwordHash !== '',
      hasProvider: await store.hasProviderAccount(userId),
      factors: (await factors.listFactors(userId)).map(({ proof }) => proof.kind),
    };
  }

  /** Returns the number of factors removed. */
  async removeFactors(userId: UserId): Promise<number> {
    const { factors } = this.#options;
    const known = await factors.listFactors(userId);
    for (const { factorId } of known) await factors.removeFactor(userId, factorId);
    await factors.setRecoveryCodes(userId, []);
    return known.length;
  }

  /** Returns false if the account was not linked to the SSO provider. */
  unlink(userId: UserId): Promise<boolean> {
    return this.#options.store.unlinkProviderAccounts(userId);
  }

  /** Emails each address a sign-up link that can be used to create one account. */
  async mailInvites(request: {
    readonly emails: readonly string[];
    readonly language: string;
    readonly allowPartial: boolean;
    readonly queue?: boolean;
    readonly workspaceName?: string;
  }): Promise<{
    readonly invites: readonly MailedInvite[];
    readonly remaining: readonly string[];
  }> {
    const { clock, store, inviteQueue, requireUpgrade } = this.#options;
    const mailer = this.#requireMailer();
    if (request.queue === true) await requireUpgrade();
    const addresses = parseAddressList(request.emails.join('\n'));
    if (addresses.length === 0 || addresses.length > INVITES_MAX)
      throw fieldError('emails', `provide 1 to ${INVITES_MAX} addresses`);
    const untilMs = request.allowPartial ? clock.monotonicMs() + PARTIAL_MS : Infinity;
    const invites: MailedInvite[] = [];
    for (const email of addresses) {
      if ((await store.imported.findByEmail(email)).length > 0) {
        invites.push({ email, trouble: ALREADY_IMPORTED });
        continue;
      }
      const invite = this.#buildInvite(email, request);
      if (request.queue === true) {
        const isQueued = await inviteQueue.enqueue(invite, clock.nowMs());
        invites.push({ email, trouble: isQueued ? '' : QUEUE_FULL });
        continue;
      }
      const error = await this.#mailInvite(mailer, invite);
      invites.push({ email, trouble: error ? `${error.message} (${error.explanation})` : '' });
      if (clock.monotonicMs() > untilMs) break;
    }
    return { invites, remaining: addresses.slice(invites.length) };
  }

  /** Returns undefined if no queued email is due. */
  async mailNext(): Promise<'sent' | MailError | undefined> {
    const { inviteQueue } = this.#options;
    const next = await inviteQueue.takeQueued();
    if (next === undefined) return undefined;
    const error = await trySend(this.#requireMailer(), next.email);
    await inviteQueue.endMail(next.codeHash, error);
    return error ?? 'sent';
  }

  #requireMailer(): Mailer {
    const { mailer } = this.#options;
    if (mailer !== undefined) return mailer;
    throw new ParleyError('FEATURE_DISABLED', 'email is not configured: set PARLEY_SMTP_URL');
  }

  #buildInvite(
    to: string,
    { language = '', workspaceName = '' }: Partial<MailWording>,
  ): InviteEmail {
    const { publicUrl } = this.#options;
    const code = generateSignupCode(to);
    const url = `${buildSignupLink(code, publicUrl)}&email=${encodeURIComponent(to)}`;
    const content = getEmailTemplates(language).invitation(
      url,
      new URL(publicUrl).host,
      workspaceName,
    );
    return { codeHash: hashInviteCode(code), email: { to, ...content } };
  }

  async #mailInvite(
    mailer: Mailer,
    { codeHash, email }: InviteEmail,
  ): Promise<MailError | undefined> {
    const { accounts, clock } = this.#options;
    await accounts.insertSignupCode(codeHash, 1, clock.nowMs());
    let error = await trySend(mailer, email);
    for (const waitMs of THROTTLE_WAITS_MS) {
      if (error?.failure !== 'throttled') break;
      await sleep(waitMs);
      error = await trySend(mailer, email);
    }
    if (error !== undefined) await accounts.deleteSignupCode(codeHash);
    return error;
  }
}
