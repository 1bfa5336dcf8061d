/**
 * Deletes everything that could open an expired message: first its secret, then the key packages that lead to that
 * secret, and last the vault keys that open earlier copies of both. Each step is safe to interrupt and to repeat.
 */
import type { ConversationId } from '../protocol/contract.ts';
import { getReason, isPermanentError } from '../protocol/errors.ts';
import type { AccountKeys } from './account-keys.ts';
import type { ConversationKeys } from './conversation-keys.ts';
import type { DeviceStore } from './device-store.ts';
import type { E2eeClient } from './e2ee-interface.ts';
import { ExpiredSecrets } from './expired-secrets.ts';
import { rotateKeys } from './key-holders.ts';
import { DAY_MS, WAITING_ENTRY_BYTES } from './key-upkeep.ts';
import type { MessageCipher } from './message-cipher.ts';
import type { StoredPackage } from './own-packages.ts';
import { listEncrypted, type Renewals } from './renewals.ts';
import { type Call, Vault } from './vault.ts';
import type { VerifiedMarks } from './verified-marks.ts';

interface ForwardSecrecyOptions {
  readonly client: E2eeClient;
  readonly shelf: DeviceStore;
  readonly seal: MessageCipher;
  readonly account: AccountKeys;
  readonly renewals: Renewals;
  readonly verified: VerifiedMarks;
  getKeys(id: ConversationId): ConversationKeys;
}

interface Progress {
  readonly sweptAtMs?: number;
  /** True if something was deleted that `exposedKey` does not account for yet. */
  readonly hasDeleted?: boolean;
  /** Vault keys up to this number open entries that contain deleted data. */
  readonly exposedKey?: number;
  /** When the renewal of this vault key was first postponed for a device that is being linked. */
  readonly postponed?: { readonly keyNumber: number; readonly atMs: number };
  /** The references of used key packages that must be deleted. One of them may be the last-resort package. */
  readonly used?: readonly string[];
  /** Used packages that the server has not handed out since this time. */
  readonly withdrawn?: { readonly refs: readonly string[]; readonly atMs: number } | undefined;
}

const PROGRESS = ['forward-secrecy'] as const;
const PACKAGES_COPY = ['packages'] as const;
const SWEEP_MS: number = DAY_MS / 2;
const RENEWAL_MS: number = 7 * DAY_MS;
/** Lets requests that use a replaced key finish. It is less than a day, for devices that connect daily. */
const GRACE_MS: number = 20 * 3_600_000;
const RING_PREFIX = 'c/';

export class ForwardSecrecy {
  readonly secrets: ExpiredSecrets;
  readonly #options: ForwardSecrecyOptions;
  readonly #call: Call = (...args) => this.#options.client.call(...args);
  readonly #vault = new Vault(this.#call);
  #progress: Progress = {};
  #isRunning = false;

  constructor(options: ForwardSecrecyOptions) {
    this.#options = options;
    this.secrets = new ExpiredSecrets({
      ...options,
      onDelete: (packages) => {
        const used = [...new Set([...(this.#progress.used ?? []), ...packages])];
        return this.#save({ hasDeleted: true, used });
      },
    });
  }

  /** Call this after each check of the account's keys. */
  async run(): Promise<void> {
    const { account, shelf: store } = this.#options;
    if (this.#isRunning || account.account === undefined) return;
    this.#isRunning = true;
    try {
      // The keys are gone even if the setting has since been turned off.
      if (account.renewal.isRestored) await this.#repairVault();
      else if (account.renewal.isUnfinished) await account.renewal.finish();
      if (!account.renewal.isEnabled) return;
      this.#progress = (await store.read<Progress>(...PROGRESS)) ?? {};
      const isSweepDue = this.#hasPassed(SWEEP_MS, this.#progress.sweptAtMs);
      if (isSweepDue || account.renewal.pendingSinceMs !== undefined)
        await account.renewal.sendToMissedDevices().catch((error: unknown) => {
          // A full vault must not stop the deletions.
          if (!isPermanentError(error)) throw error;
        });
      if (isSweepDue) await this.#sweep();
      const { pendingSinceMs } = account.renewal;
      if (pendingSinceMs === undefined) await this.#renewIfDue();
      else if (this.#hasPassed(GRACE_MS, pendingSinceMs)) await this.#deleteOldKeys();
    } finally {
      this.#isRunning = false;
    }
  }

  async #sweep(): Promise<void> {
    const { account, client } = this.#options;
    const { withdrawn } = this.#progress;
    const isWithdrawn = withdrawn !== undefined && this.#hasPassed(GRACE_MS, withdrawn.atMs);
    let isComplete = true;
    for (const id of await listEncrypted(client))
      await this.secrets.sweep(id).catch((error: unknown) => {
        if (getReason(error) !== 'NOT_A_MEMBER') isComplete = false;
      });
    // A last-resort package may also have added the account to a conversation that this device could not check.
    if (isWithdrawn && isComplete) {
      await this.#save({ hasDeleted: true });
      await account.renewal.deletePackages(withdrawn.refs);
      await this.#save({ withdrawn: undefined });
    }
    const { used = [], hasDeleted } = this.#progress;
    if (used.length > 0) {
      await account.renewal.replaceLastPackage();
      const refs = [...new Set([...(this.#progress.withdrawn?.refs ?? []), ...used])];
      await this.#save({ used: [], withdrawn: { refs, atMs: client.host.nowMs() } });
    }
    await this.#save({
      ...(hasDeleted && { exposedKey: account.keyNumber, hasDeleted: !isComplete }),
      sweptAtMs: client.host.nowMs(),
    });
  }

  async #renewIfDue(): Promise<void> {
    const { account, client } = this.#options;
    const { renewal } = account;
    if ((this.#progress.exposedKey ?? 0) < renewal.oldestKeyNumber) return;
    const claim = await renewal.readClaim();
    // Only a rotation replaces the key packages and group states that the device's own key has exposed. Other devices
    // do not know of the exposure, and could take every weekly turn.
    const isExposed = (renewal.record?.exposedKey ?? 0) >= account.rotatedKeyNumber;
    // The device that made the claim may have closed before it created the key.
    const waitMs = isExposed || claim.keyNumber > account.keyNumber ? GRACE_MS : RENEWAL_MS;
    if (!this.#hasPassed(waitMs, claim.timeMs) || !(await renewal.canRenew())) return;
    if (await this.#waitsForLink()) return;
    const keyNumber = account.keyNumber + (isExposed ? 2 : 1);
    const version = await renewal.writeClaim({ ...claim, keyNumber, timeMs: client.host.nowMs() });
    // An approval that started since the first check may not have seen the claim.
    if (await this.#waitsForLink()) {
      await renewal.writeClaim({ ...claim, version });
      return;
    }
    // Each check retries the rotation's commits.
    if (isExposed)
      await this.#options.verified.keepThrough(() =>
        rotateKeys(this.#options, 'always').catch(() => undefined),
      );
    await renewal.renew(keyNumber, account.rotatedKeyNumber);
  }

  /** A device receives new keys only after it has been linked. An abandoned request must not block renewals. */
  async #waitsForLink(): Promise<boolean> {
    const { account, client } = this.#options;
    const devices = await this.#vault.list('device/');
    if (devices.every(({ sealed }) => sealed.length !== WAITING_ENTRY_BYTES)) return false;
    const { keyNumber } = account;
    if (this.#progress.postponed?.keyNumber !== keyNumber)
      await this.#save({ postponed: { keyNumber, atMs: client.host.nowMs() } });
    return !this.#hasPassed(GRACE_MS, this.#progress.postponed?.atMs);
  }

  async #deleteOldKeys(): Promise<void> {
    const { account, shelf: store } = this.#options;
    const { keyNumber } = account;
    if (await this.#syncRings()) {
      await store.write([PACKAGES_COPY, await account.renewal.copyPackages()]);
      await account.renewal.deleteKeysBefore(keyNumber);
    }
  }

  /** A restored vault is encrypted with deleted keys, so the device replaces it with its own copies. */
  async #repairVault(): Promise<void> {
    const { account, shelf: store } = this.#options;
    await this.#syncRings();
    await account.renewal.republish((await store.read<StoredPackage[]>(...PACKAGES_COPY)) ?? []);
  }

  /**
   * Copies every conversation's keys to this device, and encrypts them with the newest vault key. Returns false if the
   * server rejected one of them.
   */
  async #syncRings(): Promise<boolean> {
    const { account } = this.#options;
    let isComplete = true;
    for (const [name, keyNumber] of await this.#vault.listKeyNumbers(RING_PREFIX)) {
      const { chain } = this.#options.getKeys(name.slice(RING_PREFIX.length));
      await chain.syncVault(keyNumber < account.keyNumber).catch((error: unknown) => {
        if (!isPermanentError(error)) throw error;
        isComplete = false;
      });
    }
    return isComplete;
  }

  /** Also true if the clock was set back, which would otherwise postpone the work indefinitely. */
  #hasPassed(durationMs: number, sinceMs = 0): boolean {
    return Math.abs(this.#options.client.host.nowMs() - sinceMs) >= durationMs;
  }

  async #save(change: Progress): Promise<void> {
    const progress = { ...this.#progress, ...change };
    await this.#options.shelf.write([PROGRESS, progress]);
    this.#progress = progress;
  }
}
