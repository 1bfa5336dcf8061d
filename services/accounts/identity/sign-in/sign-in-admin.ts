/** Operator actions for managing how users sign in. */
import type { Clock } from '../../../../core/clock.ts';
import { ParleyError, toParleyError, fieldError } from '../../../../core/errors.ts';
import type { UserId } from '../../../../core/ids.ts';
import { createSignupCode } from '../accounts.ts';
import type { PgAccounts } from '../adapters/pg-accounts.ts';
import type { PgFactors, FactorKind } from '../adapters/pg-factors.ts';
import type { PgSignIn } from '../adapters/pg-sign-in.ts';
import { checkEmail, type Mailer } from './email.ts';
import { getEmailTemplates } from './email-templates.ts';
import { buildSignupLink } from './redirects.ts';

interface SignInAdminOptions {
  readonly store: PgSignIn;
  readonly accounts: PgAccounts;
  readonly factors: PgFactors;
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
  /** The reason why the invite was not sent, or '' if it was sent. */
  readonly trouble: string;
}

/** The maximum number of invites per call. The limit exists because the call blocks on the mail server. */
const INVITES_MAX = 50;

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
  async mailInvites(emails: readonly string[], language: string): Promise<readonly MailedInvite[]> {
    const { mailer, publicUrl } = this.#options;
    if (mailer === undefined)
      throw new ParleyError('FEATURE_DISABLED', 'email is not configured: set PARLEY_SMTP_URL');
    if (emails.length === 0 || emails.length > INVITES_MAX)
      throw fieldError('emails', `provide 1 to ${INVITES_MAX} addresses`);
    // Validate all addresses before sending any email.
    const addresses = [...new Set(emails.map(checkEmail))];
    const host = new URL(publicUrl).host;
    const mailed: MailedInvite[] = [];
    for (const email of addresses) {
      const { accounts, clock } = this.#options;
      const code = await createSignupCode(accounts, clock, 1);
      const url = buildSignupLink(code, publicUrl);
      const problem = await mailer
        .send({ to: email, ...getEmailTemplates(language).invitation(url, host) })
        .then(
          () => '',
          (error: unknown) => toParleyError(error).message,
        );
      mailed.push({ email, trouble: problem });
    }
    return mailed;
  }
}
