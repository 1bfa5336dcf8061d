/**
 * Replaces the vault key for the same devices, and deletes the old keys. Unlike a rotation, a renewal causes no commits,
 * keeps the key packages and never retires the recovery key. `forward-secrecy.ts` decides when each step runs.
 */
import { toBase64 } from '../media/bytes.ts';
import { isPermanentError } from '../protocol/errors.ts';
import type { DeviceRecord } from './device-record.ts';
import { encodeJson, type Secrets, toAccount } from './device-keys.ts';
import type { E2eeClient } from './e2ee-interface.ts';
import type { RenewalRecord } from './handover-keys.ts';
import { RECOVERY_KEY, RENEWAL, ROTATE } from './key-upkeep.ts';
import { encodePackage, type OwnPackages, PACKAGES, type StoredPackage } from './own-packages.ts';
import type { RecoveryKeys } from './recovery-keys.ts';
import { randomBytes } from './suite.ts';
import {
  decryptEntry,
  readKeyNumber,
  type Vault,
  type VaultEntry,
  type VaultKey,
} from './vault.ts';

interface VaultKeyRenewalOptions {
  readonly client: E2eeClient;
  readonly vault: Vault;
  readonly packages: OwnPackages;
  readonly recovery: RecoveryKeys;
  getRecord(): DeviceRecord | undefined;
  save(change: Partial<DeviceRecord>): Promise<void>;
  isRotationDue(): boolean;
  /** Checks the account's keys, and runs the action while no other key change can run. Rejects on a locked device. */
  withKeys<T>(action: (secrets: Secrets) => Promise<T>): Promise<T>;
  /** These four require `withKeys`. */
  distribute(): Promise<void>;
  check(): Promise<void>;
  sendKeysToAll(): Promise<void>;
  sendKeysToMissed(secrets: Secrets): Promise<void>;
}

/**
 * The `renewal` entry. A device writes it before it creates a scheduled key, so two devices do not renew at once, and a
 * vault without it must have been restored from a backup.
 */
interface RenewalClaim {
  readonly keyNumber: number;
  readonly timeMs: number;
  readonly version: number;
}

const KEY_BYTES = 32;
const POLL_MS = 500;
const POLLS_MAX = 20;

export class VaultKeyRenewal {
  readonly #options: VaultKeyRenewalOptions;
  #isRestored = false;
  #isUnfinished = false;

  constructor(options: VaultKeyRenewalOptions) {
    this.#options = options;
  }

  /** A device that cannot store new keys must not give up its old ones. */
  get isEnabled(): boolean {
    const { client } = this.#options;
    return client.hasForwardSecrecy?.() === true && client.hasStorageFailed?.() !== true;
  }

  /** Undefined if forward secrecy has never been on for the current account key. */
  get record(): RenewalRecord | undefined {
    const { renewal, secrets } = this.#options.getRecord() ?? {};
    return renewal?.accountKey === secrets?.publicKey ? renewal : undefined;
  }

  get oldestKeyNumber(): number {
    return this.#keys.at(-1)?.number ?? Infinity;
  }

  /** Set if `deleteKeysBefore` is pending. It is the time at which this device learned of the newest key. */
  get pendingSinceMs(): number | undefined {
    const { record } = this;
    const newest = this.#newestKeyNumber;
    const isDone =
      record?.oldestKey === newest &&
      this.oldestKeyNumber === newest &&
      record.handoverKeys.length === 1;
    return isDone || this.#scheduledKeyNumber === 0 ? undefined : record?.sinceMs;
  }

  /** True if the vault predates a scheduled key or the deletion of a key. */
  get isRestored(): boolean {
    return this.#isRestored;
  }

  /** True if the device that created the newest scheduled key has not sent it to all devices yet. */
  get isUnfinished(): boolean {
    return this.#isUnfinished;
  }

  observe(found: ReadonlyMap<string, VaultEntry>): void {
    const packages = found.get(PACKAGES);
    const number = packages === undefined ? Infinity : readKeyNumber(packages.sealed);
    const claimed = parseClaim(found.get(RENEWAL)).keyNumber;
    const { record } = this;
    this.#isRestored =
      record !== undefined &&
      (number < (record.oldestKey ?? 0) || Math.max(number, claimed) < this.#scheduledKeyNumber);
    this.#isUnfinished = record !== undefined && number < this.#scheduledKeyNumber;
  }

  async readClaim(): Promise<RenewalClaim> {
    return parseClaim((await this.#options.vault.read(RENEWAL)).get(RENEWAL));
  }

  /** Returns the new version. Rejects with VERSION_CONFLICT if another device has replaced `version`. */
  writeClaim({ keyNumber, timeMs, version }: RenewalClaim): Promise<number> {
    return this.#options.vault.put(RENEWAL, encodeJson([keyNumber, Math.floor(timeMs)]), version);
  }

  /**
   * Call this after finding a device that waits to be linked. A renewal that is claimed later is postponed for that
   * device. The wait is bounded, because the device that made the claim may have closed.
   */
  async waitForClaimedKey(): Promise<void> {
    if (!this.isEnabled) return;
    const { host } = this.#options.client;
    for (let polls = 0; polls < POLLS_MAX; polls++) {
      try {
        const { keyNumber } = await this.readClaim();
        if (await this.#options.withKeys(async () => keyNumber <= this.#newestKeyNumber)) return;
      } catch (error) {
        // On a lossy connection, a wait that restarts after every failed request would rarely end.
        if (isPermanentError(error)) throw error;
      }
      await new Promise<void>((resolve) => void host.after(POLL_MS, resolve));
    }
  }

  /** Whether the vault uses the key after `keyNumber`, and that key was claimed for a renewal. */
  lacksOnlyScheduledKey(found: ReadonlyMap<string, VaultEntry>, keyNumber: number): boolean {
    const packages = found.get(PACKAGES);
    if (packages === undefined || found.has(ROTATE)) return false;
    const next = keyNumber + 1;
    return (
      readKeyNumber(packages.sealed) === next && parseClaim(found.get(RENEWAL)).keyNumber === next
    );
  }

  /** Sends a scheduled key to the devices that signed their entries after it was distributed. */
  async sendToMissedDevices(): Promise<void> {
    if (this.#keys[0]?.renews === undefined) return;
    await this.#options.withKeys(async (secrets) => {
      const isScheduled = this.#keys[0]?.renews !== undefined;
      if (!isScheduled || this.#isRestored || this.#options.isRotationDue()) return;
      // A recipient that already has the key would have to replace a handover key that opens older keys.
      const vaultKeys = this.#keys.filter(({ number }) => number === this.#newestKeyNumber);
      await this.#options.sendKeysToMissed({ ...secrets, vaultKeys });
    });
  }

  canRenew(): Promise<boolean> {
    return this.#options.withKeys(() => this.#canRenew());
  }

  /** Does nothing if the keys have changed since the number was claimed. */
  renew(number: number, renews: number): Promise<void> {
    const options = this.#options;
    return options.withKeys(async (secrets) => {
      if (secrets.vaultKeys[0]?.number !== number - 1 || !(await this.#canRenew())) return;
      const key = { number, key: toBase64(randomBytes(KEY_BYTES)), renews };
      const change = { isChanging: true, isRenewing: true, isAlone: false };
      await options.save({ secrets: { ...secrets, vaultKeys: [key, ...this.#keys] }, ...change });
      await options.distribute();
      // Replaces the handover key to which the new vault key was just encrypted.
      await options.check();
    });
  }

  /** The device that created the key may never connect again, and devices without the key cannot read the vault. */
  finish(): Promise<void> {
    return this.#options.withKeys(async ({ publicKey }) => {
      if (!this.#isUnfinished || this.#isRestored || this.#options.isRotationDue()) return;
      await this.#options.sendKeysToAll();
      await this.#options.packages.store(publicKey);
    });
  }

  /** Call this once every conversation's entry is encrypted with the vault key `number`. */
  deleteKeysBefore(number: number): Promise<void> {
    return this.#options.withKeys(async (secrets) => {
      const found = await this.#options.vault.read(PACKAGES, RECOVERY_KEY);
      // An entry from before a key reset is unreadable anyway.
      const oldKeys = this.#keys.filter((key) => key.number < number);
      for (const entry of found.values()) if (await decryptEntry(entry, oldKeys)) return;
      const { record } = this;
      if (record?.keyNumber !== number || this.#keys[0]?.number !== number || this.#isRestored)
        return;
      await this.#options.save({
        secrets: { ...secrets, vaultKeys: this.#keys.filter((key) => key.number >= number) },
        renewal: { ...record, oldestKey: number, handoverKeys: record.handoverKeys.slice(0, 1) },
      });
    });
  }

  /** Gives the current keys to a restored vault's devices and recovery key. `copy` comes from `copyPackages`. */
  republish(copy: readonly StoredPackage[]): Promise<void> {
    const { client, packages, recovery } = this.#options;
    return this.#options.withKeys(async (secrets) => {
      // A rotation would retire the recovery key, because its record is unreadable.
      await recovery.update('check');
      await this.#options.sendKeysToAll();
      const { version } = await this.readClaim();
      const held = new Set((await this.#readPackages()).map(([ref]) => ref));
      const missing = copy.filter(([ref]) => !held.has(ref));
      // The server would otherwise hand out packages again that have been used and deleted.
      await packages.generate(toAccount(client.me(), secrets), 'all', missing);
      await this.writeClaim({ keyNumber: this.#newestKeyNumber, timeMs: 0, version });
      await this.#options.check();
    });
  }

  copyPackages(): Promise<StoredPackage[]> {
    return this.#options.withKeys(() => this.#readPackages());
  }

  replaceLastPackage(): Promise<void> {
    const { client, packages } = this.#options;
    return this.#options.withKeys((secrets) =>
      packages.generate(toAccount(client.me(), secrets), 'last'),
    );
  }

  deletePackages(refs: readonly string[]): Promise<void> {
    return this.#options.withKeys(({ publicKey }) =>
      this.#options.packages.store(publicKey, { deleted: refs }),
    );
  }

  get #keys(): readonly VaultKey[] {
    return this.#options.getRecord()?.secrets?.vaultKeys ?? [];
  }

  get #newestKeyNumber(): number {
    return this.#keys[0]?.number ?? 0;
  }

  get #scheduledKeyNumber(): number {
    return this.#keys.find(({ renews }) => renews !== undefined)?.number ?? 0;
  }

  async #canRenew(): Promise<boolean> {
    if (this.#isRestored || this.#options.isRotationDue()) return false;
    return this.#options.recovery.survivesRotation();
  }

  async #readPackages(): Promise<StoredPackage[]> {
    const { vault, packages } = this.#options;
    await packages.take((await vault.read(PACKAGES)).get(PACKAGES));
    return packages.held.map(encodePackage);
  }
}

/** Returns zeros for a missing or malformed entry. */
function parseClaim(entry: VaultEntry | undefined): RenewalClaim {
  const text = new TextDecoder().decode(entry?.sealed ?? new Uint8Array());
  const [, keyNumber = 0, timeMs = 0] = /^\[(\d+),(\d+)\]$/.exec(text) ?? [];
  return { keyNumber: Number(keyNumber), timeMs: Number(timeMs), version: entry?.version ?? 0 };
}
