/** The user's actions on the recovery key. Each runs in the account's queue, and checks the vault around its change. */
import type { DeviceId } from '../protocol/contract.ts';
import { ClientError } from '../protocol/errors.ts';
import { badCodeError } from './codes.ts';
import type { RecoveryKeys } from './recovery-keys.ts';
import type { SerialQueue } from './serial-queue.ts';

interface RecoveryActionsOptions {
  readonly recovery: RecoveryKeys;
  readonly queue: SerialQueue;
  /** Reconciles local state with the server. Call it only inside the queue. */
  check(): Promise<void>;
  beginUse(): Promise<void>;
  requireUnlocked(): unknown;
  isLocked(): boolean;
  isRenewalEnabled(): boolean;
  hasRecovery(): boolean;
  reportValid(): void;
}

export class RecoveryActions {
  readonly #account: RecoveryActionsOptions;

  constructor(options: RecoveryActionsOptions) {
    this.#account = options;
  }

  async create(): Promise<string> {
    const account = this.#account;
    await account.queue.run(() => account.check());
    await account.beginUse();
    return account.queue.run(async () => {
      account.requireUnlocked();
      return account.recovery.create(async () => {
        // The key has already replaced the former one, so a failed check must not hide its code.
        try {
          await account.check();
          // A concurrent renewal sees the record that the first check published, or this check sees its vault key.
          if (account.isRenewalEnabled()) await account.check();
        } catch {
          account.reportValid();
        }
        if (account.isLocked() || !account.hasRecovery())
          throw new ClientError('VERSION_CONFLICT', 'another device changed the keys: try again');
      });
    });
  }

  confirm(code: string): Promise<void> {
    const account = this.#account;
    const { recovery } = account;
    return account.queue.run(async () => {
      await account.check();
      account.requireUnlocked();
      await recovery.vouch(code, await recovery.readEntry());
      await account.check();
      if (!account.hasRecovery() || !(await recovery.survivesRotation('others')))
        throw badCodeError('belongs to a recovery key that has been replaced');
    });
  }

  wouldInvalidate(removed: readonly DeviceId[] | 'others'): Promise<boolean> {
    const account = this.#account;
    return account.queue.run(async () => {
      await account.check();
      if (!account.hasRecovery()) return false;
      // A locked device does not know which device will rotate the keys.
      return account.isLocked() || !(await account.recovery.survivesRotation(removed));
    });
  }
}
