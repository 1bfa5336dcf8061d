/** Accounts that the operator makes for others, and the room that their files have. */
import type { Clock } from '../../core/clock.ts';
import { ParleyError } from '../../core/errors.ts';
import type { UserId } from '../../core/ids.ts';
import { newAccount } from './accounts.ts';
import type { AdministrationStore, FileUse } from './administration-store.ts';
import { newPassword } from './new-password.ts';
import type { AccountStore, Passwords } from './ports.ts';
import { checkName, checkUsername } from './text-rules.ts';

interface AccountOfficeParts {
  readonly accounts: AccountStore;
  readonly store: AdministrationStore;
  readonly passwords: Pick<Passwords, 'hash'>;
  readonly clock: Clock;
}

interface WantedAccount {
  readonly username: string;
  readonly displayName: string;
  readonly hasPassword: boolean;
}

interface MadeAccount {
  readonly userId: UserId;
  readonly username: string;
  /** '' = it has none. */
  readonly password: string;
}

/** Three digits behind a comma are a fraction to some and thousands to others, so they are neither here. */
const SIZE = /^(\d+(?:\.\d+|,\d{1,2})?)\s*(?:([kmgt])(i?)b?|b)$/;
const UNITS = 'kmgt';
/** As for the setting that holds for everybody. */
const BYTES_MAX = 1e15;

export class AccountOffice {
  readonly #parts: AccountOfficeParts;

  constructor(parts: AccountOfficeParts) {
    this.#parts = parts;
  }

  /** Whatever PARLEY_SIGNUP says. Refuses with USERNAME_TAKEN and BAD_TEXT. */
  async create(wanted: WantedAccount): Promise<MadeAccount> {
    const { accounts, passwords, clock } = this.#parts;
    const username = checkUsername(wanted.username.trim().replace(/^@/, '').toLowerCase());
    const displayName = checkName(wanted.displayName.trim(), 'displayName');
    const password = wanted.hasPassword ? newPassword() : '';
    const passwordHash = wanted.hasPassword ? await passwords.hash(password) : '';
    const row = newAccount({ username, displayName, passwordHash }, clock.nowMs());
    if ((await accounts.insertAccount(row, undefined)) !== 'made')
      throw new ParleyError('USERNAME_TAKEN', 'this user name belongs to somebody else');
    return { userId: row.userId, username, password };
  }

  fileUse(userId: UserId): Promise<FileUse> {
    return this.#parts.store.fileUse(userId);
  }

  /** Files that are there stay, also above the new quota. */
  async setQuota(userId: UserId, size: string): Promise<void> {
    await this.#parts.store.setQuota(userId, bytesIn(size));
  }
}

/** Undefined = what holds for everybody. A number without a unit is refused: nobody means 5 bytes by `5`. */
function bytesIn(size: string): number | undefined {
  const text = size.trim().toLowerCase();
  if (text === 'default') return undefined;
  if (text === '0') return 0;
  const [, count = 'none', unit, binary] = SIZE.exec(text) ?? [];
  const power = unit === undefined ? 0 : UNITS.indexOf(unit) + 1;
  const bytes = Math.round(
    Number(count.replace(',', '.')) * (binary === 'i' ? 1024 : 1000) ** power,
  );
  if (bytes <= BYTES_MAX) return bytes;
  throw new ParleyError(
    'BAD_FIELD',
    'a quota is a size with its unit, as in 500 MB or 1.5 GB, up to 1000 TB; or 0, or default',
    { field: 'size' },
  );
}
