/** Sends the account's secrets to its other devices. */
import { VAULT_ENTRY_BYTES_MAX } from '../../../../core/portable/vault-entry.ts';
import { fromBase64 } from '../media/bytes.ts';
import { ClientError } from '../protocol/errors.ts';
import {
  type DeviceIdentity,
  type DeviceKey,
  encryptHandover,
  type Handover,
  parseDeviceId,
  readDeviceKey,
  type Secrets,
  toAccount,
} from './device-keys.ts';
import type { HandoverKeys } from './handover-keys.ts';
import { encodeSentKeys, SENT_KEYS } from './sent-keys.ts';
import type { Bytes, Suite } from './suite.ts';
import type { Vault, VaultEntry } from './vault.ts';
import { ignoreConflict, ignorePermanent, replaceEntry, retry } from './vault-retries.ts';

interface KeySenderOptions {
  readonly vault: Vault;
  readonly suite: Suite;
  readonly handover: HandoverKeys;
  getDevice(): DeviceIdentity;
  getDeviceKey(): DeviceKey;
  getSecrets(): Secrets;
  buildHandover(secrets: Secrets): Handover;
  /** Returns the entries of the devices that may receive new keys. */
  listRecipients(): Promise<VaultEntry[]>;
  listSignedIn(): Promise<readonly string[]>;
  addRecipient(deviceId: string): Promise<void>;
  /** Accepts the keys that other devices have sent, and returns `sent-keys` and this device's `keys/…` entry. */
  receiveKeys(): Promise<ReadonlyMap<string, VaultEntry>>;
}

/** The copies of all devices must fit one entry, however old the account is. The `keys/…` entries hold the rest. */
const COPIED_MAX = 12;

export class KeySender {
  readonly #options: KeySenderOptions;

  constructor(options: KeySenderOptions) {
    this.#options = options;
  }

  /** Adds this device's vault keys to `sent-keys`. Returns the secrets that it sent, and each recipient's public key. */
  async #writeSentKeys(
    keyKind: 'handover' | 'device',
  ): Promise<{ secrets: Secrets; keys: ReadonlyMap<string, Bytes> }> {
    const own = this.#options.getDevice();
    const version = (await this.#options.receiveKeys()).get(SENT_KEYS)?.version ?? 0;
    // Keys that arrive later may exclude a device in this list.
    const secrets = this.#options.getSecrets();
    const entries = await this.#options.listRecipients();
    const keys =
      keyKind === 'handover'
        ? await this.#options.handover.findRecipientKeys(toAccount(own.userId, secrets), entries)
        : new Map(entries.map((entry) => [parseDeviceId(entry), entry.sealed]));
    keys.delete(own.deviceId);
    const copies = new Map<string, Bytes>();
    const { revoked = [], retiredRecovery = [] } = this.#options.buildHandover(secrets);
    const recent: Partial<Handover> = {
      vaultKeys: secrets.vaultKeys.slice(0, COPIED_MAX),
      revoked: revoked.slice(-COPIED_MAX),
      retiredRecovery: retiredRecovery.slice(-COPIED_MAX),
      encrypted: [],
    };
    for (const [deviceId, key] of keys)
      copies.set(deviceId, await this.#encryptKeys({ ...own, deviceId }, key, secrets, recent));
    // A full vault or a long list of devices must not block a rotation.
    const put = async (entry: ReadonlyMap<string, Bytes>): Promise<boolean> => {
      const bytes = encodeSentKeys(entry);
      if (bytes.length > VAULT_ENTRY_BYTES_MAX) return false;
      const putting = this.#options.vault.put(SENT_KEYS, bytes, version);
      return (await putting.catch(ignorePermanent)) !== undefined;
    };
    let isWritten = copies.size > 0 && (await put(copies));
    if (!isWritten && copies.size > 0) {
      // Cleared browsers accumulate. A device that signs in again still finds the keys in its `keys/…` entry.
      const signedIn = new Set(await this.#options.listSignedIn());
      const needed = new Map([...copies].filter(([deviceId]) => signedIn.has(deviceId)));
      isWritten = needed.size > 0 && needed.size < copies.size && (await put(needed));
    }
    // A removed device may have written the former copies, or be able to open one.
    if (!isWritten && version > 0) await put(new Map());
    return { secrets, keys };
  }

  /**
   * A device without a `sent-keys` copy has only its `keys/…` entry, which concurrent senders overwrite. Each sender
   * therefore checks for further keys last, and sends those too.
   */
  sendToAll(keyKind: 'handover' | 'device' = 'handover'): Promise<void> {
    const own = this.#options.getDevice();
    return retry(async () => {
      const { secrets, keys } = await retry(() => this.#writeSentKeys(keyKind));
      for (const [deviceId, key] of keys) await this.send({ ...own, deviceId }, key, secrets);
      const version = (await this.#options.receiveKeys()).get(`keys/${own.deviceId}`)?.version ?? 0;
      if (this.#options.getSecrets().vaultKeys.length > secrets.vaultKeys.length)
        throw new ClientError('VERSION_CONFLICT', 'another device is changing the keys');
      if (keyKind === 'handover') return;
      // A device whose storage has failed needs this entry after a restart. The version protects a key that just arrived.
      const ownKey = fromBase64(this.#options.getDeviceKey().publicKey);
      const sealed = await this.#encryptKeys(own, ownKey, secrets);
      await this.#options.vault.put(`keys/${own.deviceId}`, sealed, version);
    });
  }

  /** Never replaces a `keys/…` entry, which may hold newer keys, and never encrypts to a device's own key. */
  async sendToMissed(secrets: Secrets): Promise<void> {
    const own = this.#options.getDevice();
    const served = new Set((await this.#options.vault.list('keys/')).map(parseDeviceId));
    for (const entry of await this.#options.listRecipients()) {
      const device = { ...own, deviceId: parseDeviceId(entry) };
      if (device.deviceId === own.deviceId || served.has(device.deviceId)) continue;
      const key = await this.#options.handover.findHandoverKey(
        toAccount(own.userId, secrets),
        entry,
      );
      if (key === undefined) continue;
      const sealed = await this.#encryptKeys(device, key, secrets);
      await this.#options.vault.put(`keys/${device.deviceId}`, sealed, 0).catch(ignoreConflict);
    }
  }

  async send(device: DeviceIdentity, entry: Bytes, secrets: Secrets): Promise<void> {
    await replaceEntry(
      this.#options.vault,
      `keys/${device.deviceId}`,
      await this.#encryptKeys(device, entry, secrets),
    );
  }

  /** Also records the device as a recipient. */
  async #encryptKeys(
    device: DeviceIdentity,
    entry: Bytes,
    secrets: Secrets,
    change: Partial<Handover> = {},
  ): Promise<Bytes> {
    await this.#options.addRecipient(device.deviceId);
    const handover = { ...this.#options.buildHandover(secrets), ...change };
    return encryptHandover(device, readDeviceKey(entry), handover, this.#options.suite);
  }
}
