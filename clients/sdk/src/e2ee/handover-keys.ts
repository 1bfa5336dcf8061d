/**
 * Short-lived keys to which other devices encrypt new vault keys. A device's own key never changes, so it would open
 * every `keys/…` entry that the server ever stored, including vault keys that the device has since deleted.
 */
import { fromBase64, toBase64 } from '../media/bytes.ts';
import {
  buildSignedEntry,
  createDeviceKey,
  decryptHandover,
  type DeviceIdentity,
  type DeviceKey,
  parseDeviceId,
  readDeviceKey,
  verifySignedEntry,
} from './device-keys.ts';
import type { Account } from './group.ts';
import { listKeyEntries, SENT_KEYS } from './sent-keys.ts';
import type { Bytes, Suite } from './suite.ts';
import type { Vault, VaultEntry } from './vault.ts';

/** A device's state for forward secrecy. A reset of the account's keys discards it. */
export interface RenewalRecord {
  readonly accountKey: string;
  /** Newest first. */
  readonly handoverKeys: readonly DeviceKey[];
  /** The newest vault key when the newest handover key was created, and that time. */
  readonly keyNumber: number;
  readonly sinceMs: number;
  /** Vault keys with lower numbers have been deleted, and are not accepted again. */
  readonly oldestKey?: number;
  /** The newest vault key that the device's own key opens, along with the group states and key packages of that time. */
  readonly exposedKey?: number;
}

interface HandoverKeysOptions {
  readonly vault: Vault;
  readonly suite: Suite;
  nowMs(): number;
  getDevice(): DeviceIdentity;
  getDeviceKey(): DeviceKey;
  getRecord(): RenewalRecord | undefined;
  save(record: RenewalRecord): Promise<void>;
}

/** Earlier keys are needed only for handovers that were in flight when a key was replaced. */
const KEYS_MAX = 8;

export class HandoverKeys {
  readonly #options: HandoverKeysOptions;

  constructor(options: HandoverKeysOptions) {
    this.#options = options;
  }

  /** Publishes this device's handover key, and replaces it if it is older than the vault key or opens an older one. */
  async publish(
    account: Account,
    keyNumber: number,
    found: ReadonlyMap<string, VaultEntry>,
  ): Promise<void> {
    const { vault, suite } = this.#options;
    const device = this.#options.getDevice();
    const entry = found.get(formatHandoverName(device));
    const former = this.#options.getRecord();
    const held = former?.handoverKeys ?? [];
    const current = former?.keyNumber === keyNumber ? held[0] : undefined;
    // Another device can send keys that this device has already received, if it retries or this device was recovered.
    let opensOlderKey = false;
    for (const { sealed } of listKeyEntries(found, device.deviceId)) {
      const opened = current && (await decryptHandover(device, current, sealed, suite));
      opensOlderKey ||= opened?.vaultKeys.some(({ number }) => number < keyNumber) === true;
    }
    const key = current === undefined || opensOlderKey ? await createDeviceKey(suite) : current;
    if (key !== held[0])
      await this.#options.save({
        ...former,
        accountKey: toBase64(account.publicKey),
        handoverKeys: [key, ...held].slice(0, KEYS_MAX),
        keyNumber,
        sinceMs: this.#options.nowMs(),
      });
    const identity = bindTo(device, fromBase64(this.#options.getDeviceKey().publicKey));
    const isOwn = entry !== undefined && toBase64(readDeviceKey(entry.sealed)) === key.publicKey;
    if (isOwn && (await verifySignedEntry(identity, entry.sealed, account, suite))) return;
    const signed = await buildSignedEntry(identity, key, account, suite);
    await vault.put(formatHandoverName(device), signed, entry?.version ?? 0);
  }

  /**
   * Returns the `keys/…` entries of this device's former IDs. A device that signs in again after its session has ended
   * can get a new ID, and keys that were sent in the meantime wait under the former ID.
   */
  async readFormerEntries(): Promise<VaultEntry[]> {
    const { vault } = this.#options;
    const found: VaultEntry[] = [];
    for (const entry of await vault.list('device/')) {
      const deviceId = parseDeviceId(entry);
      const isFormer = this.#isOwn(entry) && deviceId !== this.#options.getDevice().deviceId;
      if (isFormer)
        found.push(...listKeyEntries(await vault.read(`keys/${deviceId}`, SENT_KEYS), deviceId));
    }
    return found;
  }

  /** Checks whether the device's own key opens this `keys/…` entry. After linking, that takes the code, which is deleted. */
  async recordExposure(entry: VaultEntry): Promise<void> {
    const device = { ...this.#options.getDevice(), deviceId: parseDeviceId(entry) };
    const key = this.#options.getDeviceKey();
    const opened = await decryptHandover(device, key, entry.sealed, this.#options.suite);
    const record = this.#options.getRecord();
    const keyNumber = opened?.vaultKeys[0]?.number ?? 0;
    if (record !== undefined && keyNumber > (record.exposedKey ?? 0))
      await this.#options.save({ ...record, exposedKey: keyNumber });
  }

  /**
   * Maps the IDs of the other devices in these signed entries to their handover keys, or else to their own keys. Omits
   * a former ID if it would expose the own key of a device that has a handover key.
   */
  async findRecipientKeys(
    account: Account,
    entries: readonly VaultEntry[],
  ): Promise<Map<string, Bytes>> {
    const { deviceId } = this.#options.getDevice();
    const others = entries.filter((each) => parseDeviceId(each) !== deviceId && !this.#isOwn(each));
    const keys = new Map<string, Bytes>();
    const protectedKeys = new Set<string>();
    for (const entry of others) {
      const key = await this.findHandoverKey(account, entry);
      if (key === undefined) continue;
      keys.set(parseDeviceId(entry), key);
      protectedKeys.add(toBase64(readDeviceKey(entry.sealed)));
    }
    for (const entry of others) {
      const key = readDeviceKey(entry.sealed);
      if (!protectedKeys.has(toBase64(key))) keys.set(parseDeviceId(entry), key);
    }
    return keys;
  }

  /** Returns undefined if the device in this signed entry has not published a valid key. */
  async findHandoverKey(account: Account, entry: VaultEntry): Promise<Bytes | undefined> {
    const { vault, suite } = this.#options;
    const device = { userId: account.userId, deviceId: parseDeviceId(entry) };
    const name = formatHandoverName(device);
    const offered = (await vault.read(name)).get(name)?.sealed;
    const identity = bindTo(device, readDeviceKey(entry.sealed));
    const isValid = offered && (await verifySignedEntry(identity, offered, account, suite));
    return offered && isValid ? readDeviceKey(offered) : undefined;
  }

  #isOwn({ sealed }: VaultEntry): boolean {
    return toBase64(readDeviceKey(sealed)) === this.#options.getDeviceKey().publicKey;
  }
}

export function formatHandoverName({ deviceId }: DeviceIdentity): string {
  return `handover/${deviceId}`;
}

/** The signature is then invalid in a `device/…` entry, and after the device has lost its storage. */
function bindTo(device: DeviceIdentity, deviceKey: Bytes): DeviceIdentity {
  return { ...device, code: `handover ${toBase64(deviceKey)}` };
}
