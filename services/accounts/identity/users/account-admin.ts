/** Lets the operator create accounts for other people and manage their storage quotas. */
import type { Clock } from '../../../../core/clock.ts';
import { fieldError } from '../../../../core/errors.ts';
import type { UserId } from '../../../../core/ids.ts';
import { buildAccountRow, usernameTaken } from './accounts.ts';
import type { PgAccounts } from './pg-accounts.ts';
import type { PgAdministration } from './pg-administration.ts';
import { rejectCommonPassword } from '../passwords/common-passwords.ts';
import { generatePassword } from '../passwords/generate-password.ts';
import type { AccountRow, PasswordHasher } from '../ports.ts';
import { checkName, checkPassword, checkUsername } from '../text-rules.ts';
import type { StorageUsage } from '../../../media/quota.ts';

interface AccountAdminDependencies {
  readonly accounts: PgAccounts;
  readonly store: PgAdministration;
  readonly passwords: Pick<PasswordHasher, 'hash'>;
  readonly clock: Clock;
}

interface AccountRequest {
  readonly username: string;
  readonly displayName: string;
  readonly hasPassword: boolean;
}

interface CreatedAccount {
  readonly userId: UserId;
  readonly username: string;
  /** Empty if the account has no password. */
  readonly password: string;
}

/** A comma followed by three digits is a decimal separator in some locales and a thousands separator in others, so it is not accepted. */
const SIZE = /^(\d+(?:\.\d+|,\d{1,2})?)\s*(?:([kmgt])(i?)b?|b)$/;
const UNITS = 'kmgt';
/** The same maximum as for the server-wide setting. */
const BYTES_MAX = 1e15;

export class AccountAdmin {
  readonly #deps: AccountAdminDependencies;

  constructor(deps: AccountAdminDependencies) {
    this.#deps = deps;
  }

  /** Creates an account regardless of PARLEY_SIGNUP. Rejects with USERNAME_TAKEN or BAD_TEXT. */
  async create(wanted: AccountRequest): Promise<CreatedAccount> {
    const { accounts, passwords, clock } = this.#deps;
    const username = checkUsername(wanted.username.trim().replace(/^@/, '').toLowerCase());
    const displayName = checkName(wanted.displayName.trim(), 'displayName');
    const password = wanted.hasPassword ? generatePassword() : '';
    const passwordHash = wanted.hasPassword ? await passwords.hash(password) : '';
    const row = buildAccountRow({ username, displayName, passwordHash }, clock.nowMs());
    if ((await accounts.insertAccount(row, undefined)) !== 'made') throw usernameTaken();
    return { userId: row.userId, username, password };
  }

  /** Validates a new account as sign-up does, without storing it. */
  async prepare(
    given: Readonly<Record<'username' | 'displayName' | 'password', string>>,
  ): Promise<AccountRow> {
    const { accounts, passwords, clock } = this.#deps;
    const username = checkUsername(given.username);
    const displayName = checkName(given.displayName, 'displayName');
    const password = checkPassword(given.password);
    rejectCommonPassword(password, { username });
    if ((await accounts.findByUsername(username)) !== undefined) throw usernameTaken();
    const passwordHash = await passwords.hash(password);
    return buildAccountRow({ username, displayName, passwordHash }, clock.nowMs());
  }

  getFileUsage(userId: UserId): Promise<StorageUsage> {
    return this.#deps.store.getStorageUsage(userId);
  }

  /** Existing files are kept, even if they exceed the new quota. */
  async setQuota(userId: UserId, size: string): Promise<void> {
    await this.#deps.store.setQuota(userId, parseQuota(size));
  }
}

/**
 * Returns undefined to use the server-wide default. A number without a unit is rejected, because someone who types `5`
 * almost certainly does not mean 5 bytes.
 */
export function parseQuota(size: string, field = 'size'): number | undefined {
  const text = size.trim().toLowerCase();
  if (text === 'default') return undefined;
  if (text === '0') return 0;
  const [, count = 'none', unit, binary] = SIZE.exec(text) ?? [];
  const power = unit === undefined ? 0 : UNITS.indexOf(unit) + 1;
  const bytes = Math.round(
    Number(count.replace(',', '.')) * (binary === 'i' ? 1024 : 1000) ** power,
  );
  if (bytes <= BYTES_MAX) return bytes;
  throw fieldError(
    field,
    'a quota must be a size with a unit, such as 500 MB or 1.5 GB (up to 1000 TB), 0, or default',
  );
}
