/**
 * Sends a password reset link to the account's email address. Neither the response nor its timing reveals whether the
 * account exists.
 */
import { ParleyError } from '../../../core/errors.ts';
import type { UserId } from '../../../core/ids.ts';
import type { AccountActs } from '../account-acts.ts';
import type { Accounts } from '../accounts.ts';
import { rejectCommonPassword } from '../common-passwords.ts';
import type { DeviceInput, Origin, SignedIn } from '../contract.ts';
import type { AccountRow, AccountStore } from '../ports.ts';
import type { EmailCodes } from './email-codes.ts';
import { type ResetLink, textsIn } from './email-texts.ts';
import type { SignInStore } from './sign-in-store.ts';
import type { Steps } from './steps.ts';

interface ForgottenPasswordsParts {
  readonly accounts: Accounts;
  readonly acts: Pick<AccountActs, 'resetPassword'>;
  readonly store: SignInStore;
  readonly accountStore: AccountStore;
  readonly steps: Steps;
  readonly codes: EmailCodes;
  readonly background: (name: string, work: () => Promise<void>) => void;
  readonly host: string;
  readonly publicUrl: string;
}

export interface ForgottenRequest {
  /** A username or an email address. */
  readonly account: string;
  readonly language: string;
}

export interface ResetRequest {
  readonly ticket: string;
  readonly newPassword: string;
  readonly device?: DeviceInput;
}

const LINK_MS = 60 * 60_000;
/** A user with several accounts receives a link for each account. */
const ACCOUNTS_MAX = 5;

export class ForgottenPasswords {
  readonly #parts: ForgottenPasswordsParts;

  constructor(parts: ForgottenPasswordsParts) {
    this.#parts = parts;
  }

  ask(request: ForgottenRequest, origin: Origin): void {
    this.#parts.accounts.mustTakePasswords();
    this.#parts.background('sending a password reset link', () => this.#send(request, origin));
  }

  /** Revokes all sessions. Reusing the link fails with STEP_EXPIRED. */
  async reset(request: ResetRequest, origin: Origin): Promise<SignedIn> {
    const { accounts, steps, store, acts } = this.#parts;
    const passwordHash = await accounts.hashed(request.newPassword);
    const step = await steps.try(request.ticket, ['forgotten']);
    const { username } = await accounts.account(step.userId);
    rejectCommonPassword(request.newPassword, { field: 'newPassword', username });
    await steps.done(request.ticket);
    const email = (await store.findEmail(step.userId)) ?? '';
    // The address may have been changed because someone else has access to the old mailbox.
    if (email !== step.email)
      throw new ParleyError(
        'STEP_EXPIRED',
        'the email address has changed since this link was sent: request a new link',
      );
    const row = await accounts.resetPassword(step, passwordHash);
    acts.resetPassword(row.userId, origin);
    return accounts.signInWithPassword(row, request.device);
  }

  async #send({ account, language }: ForgottenRequest, { address }: Origin): Promise<void> {
    const { store, codes, host } = this.#parts;
    const name = account.trim();
    const isEmail = name.includes('@');
    const userIds = isEmail ? await store.usersWithEmail(name, ACCOUNTS_MAX) : [];
    const rows = isEmail ? await this.#accountsOf(userIds) : await this.#named(name);
    // The lookup ignores case, but addresses that differ in case may be different mailboxes (RFC 5321 §2.4).
    const linksByEmail = new Map<string, ResetLink[]>();
    for (const row of rows) {
      const to = await store.findEmail(row.userId);
      if (to !== undefined)
        linksByEmail.set(to, [...(linksByEmail.get(to) ?? []), await this.#linkFor(row, to)]);
    }
    await Promise.all(
      [...linksByEmail].map(([to, links]) =>
        codes.deliver({ to, ...textsIn(language).reset(links, host) }, address),
      ),
    );
  }

  async #linkFor(
    { userId, username, passwordHash }: AccountRow,
    email: string,
  ): Promise<ResetLink> {
    const { steps, publicUrl } = this.#parts;
    const ticket = await steps.begin({ is: 'forgotten', userId, email, passwordHash }, LINK_MS);
    // The ticket goes in the URL fragment, so that it does not appear in any request log.
    return { username, url: `${new URL('/new-password', publicUrl).href}#${ticket}` };
  }

  async #named(username: string): Promise<readonly AccountRow[]> {
    const row = await this.#parts.accountStore.findByUsername(username.toLowerCase());
    return row === undefined ? [] : [row].filter(hasPassword);
  }

  async #accountsOf(userIds: readonly UserId[]): Promise<readonly AccountRow[]> {
    return (await this.#parts.accountStore.findAccounts(userIds)).filter(hasPassword);
  }
}

/** An account that signs in through SSO has no password to reset. */
function hasPassword({ passwordHash, isSuspended }: AccountRow): boolean {
  return passwordHash !== '' && !isSuspended;
}
