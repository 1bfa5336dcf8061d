/**
 * Manages the keys of this user's account. The account's first device creates the keys, which are then passed from
 * device to device. This device either has the keys (`ready`) or is waiting to be linked (`locked`).
 */
import { fromBase64, toBase64 } from '../media/bytes.ts';
import type { UserId } from '../protocol/contract.ts';
import { ClientError } from '../protocol/errors.ts';
import type { Cell } from '../store.ts';
import { addVaultKey, createSecrets } from './account-secrets.ts';
import { badCodeError, createLinkCode, parseLinkCode } from './codes.ts';
import {
  toAccount,
  type DeviceIdentity,
  parseDeviceId,
  readDeviceKey,
  type Handover,
  verifySignedEntry,
  verifyPendingEntry,
  mergeKeys,
  createDeviceKey,
  decryptHandover,
  type Secrets,
  buildPendingEntry,
  buildSignedEntry,
} from './device-keys.ts';
import type { DeviceRecord } from './device-record.ts';
import type { DeviceStore } from './device-store.ts';
import type { E2eeClient, EncryptionState } from './e2ee-interface.ts';
import type { EncryptedSet } from './encrypted-set.ts';
import type { Account, Groups } from './group.ts';
import { formatHandoverName, HandoverKeys } from './handover-keys.ts';
import { KeySender } from './key-sender.ts';
import {
  RECORD,
  RECOVERY,
  RECOVERY_KEY,
  RENEW_MS,
  RENEWAL,
  ROTATE,
  UNUSED,
  UNUSED_KEPT_MS,
} from './key-upkeep.ts';
import {
  decodePackage,
  lacksVaultKey,
  type OwnPackage,
  OwnPackages,
  type PackageBatch,
  PACKAGES,
  readVaultNumber,
} from './own-packages.ts';
import { RecoveryActions } from './recovery-actions.ts';
import { readRecoveryId } from './recovery-entry.ts';
import type { PublishedKey } from './published-key.ts';
import { RecoveryKeys } from './recovery-keys.ts';
import { listEncrypted } from './renewals.ts';
import type { Bytes, Suite } from './suite.ts';
import { listKeyEntries, SENT_KEYS } from './sent-keys.ts';
import { listSignedInDevices } from './signed-in-devices.ts';
import { SerialQueue } from './serial-queue.ts';
import {
  getRotatedKeyNumber,
  listKeysSinceRotation,
  readKeyNumber,
  decryptEntry,
  encryptEntry,
  Vault,
  type VaultEntry,
  type VaultKey,
} from './vault.ts';
import { VaultKeyRenewal } from './vault-key-renewal.ts';
import { ignoreConflict, ignorePermanent, replaceEntry, retry } from './vault-retries.ts';

interface AccountKeysOptions {
  readonly client: E2eeClient;
  readonly groups: Groups;
  readonly shelf: DeviceStore;
  readonly state: Cell<EncryptionState>;
  readonly packagesMax: number;
  readonly encrypted: EncryptedSet;
  readonly replaceUnusedKeys?: boolean | undefined;
}

const REVOKED_MAX = 1_000;
const TRIES_MAX = 5;

export class AccountKeys {
  readonly renewal: VaultKeyRenewal;
  readonly recoveryActions: RecoveryActions;
  readonly #options: AccountKeysOptions;
  readonly #vault: Vault;
  readonly #packages: OwnPackages;
  readonly #recovery: RecoveryKeys;
  readonly #handover: HandoverKeys;
  readonly #sender: KeySender;
  readonly #queue = new SerialQueue();
  readonly #saves = new SerialQueue();
  #record: DeviceRecord | undefined;
  #isLocked = false;
  #isChecked = false;
  #isRotationDue = false;

  constructor(options: AccountKeysOptions) {
    this.#options = options;
    const { client, groups, packagesMax } = options;
    const call: typeof client.call = (...args) => client.call(...args);
    this.#vault = new Vault(call);
    this.#packages = new OwnPackages({
      call,
      vault: this.#vault,
      groups,
      host: client.host,
      packagesMax,
      getKeys: () => this.#vaultKeys,
      receiveKeys: () => this.#receiveKeys(),
    });
    this.#handover = new HandoverKeys({
      vault: this.#vault,
      suite: groups.suite,
      nowMs: () => client.host.nowMs(),
      getDevice: () => this.#getDevice(),
      getDeviceKey: () => this.#getRecord().deviceKey,
      getRecord: () => this.renewal.record,
      save: (renewal) => this.#save({ renewal }),
    });
    this.#sender = new KeySender({
      vault: this.#vault,
      suite: groups.suite,
      handover: this.#handover,
      getDevice: () => this.#getDevice(),
      getDeviceKey: () => this.#getRecord().deviceKey,
      getSecrets: () => this.#getSecrets(),
      buildHandover: (secrets) => this.#buildHandover(secrets),
      listRecipients: () => this.#listRecipients(),
      listSignedIn: () => listSignedInDevices(client),
      addRecipient: (id) => this.#save({ recipients: [...new Set([...this.recipients, id])] }),
      receiveKeys: () => this.#receiveKeys(),
    });
    this.#recovery = new RecoveryKeys({
      vault: this.#vault,
      suite: groups.suite,
      me: () => client.me(),
      getDeviceKey: () => this.#getRecord().deviceKey.publicKey,
      getRecord: () => this.#record?.recovery ?? {},
      save: (recovery) => this.#save({ recovery }),
      buildHandover: () => this.#buildHandover(this.#getSecrets()),
      listRecipients: () => this.#listRecipients(),
    });
    this.recoveryActions = new RecoveryActions({
      recovery: this.#recovery,
      queue: this.#queue,
      check: () => this.#check(),
      beginUse: () => this.beginUse(),
      requireUnlocked: () => this.#requireUnlocked(),
      isLocked: () => this.#isLocked,
      isRenewalEnabled: () => this.renewal.isEnabled,
      hasRecovery: () => options.state.get().hasRecovery,
      reportValid: () => this.#setState({ hasRecovery: true, recoveryProblem: undefined }),
    });
    this.renewal = new VaultKeyRenewal({
      client,
      vault: this.#vault,
      packages: this.#packages,
      recovery: this.#recovery,
      getRecord: () => this.#record,
      save: (change) => this.#save(change),
      isRotationDue: () => this.isRotationDue,
      withKeys: (action) =>
        this.#queue.run(() => this.#check().then(() => action(this.#requireUnlocked()))),
      check: () => this.#check(),
      distribute: () => this.#distribute(),
      sendKeysToAll: () => this.#sender.sendToAll(),
      sendKeysToMissed: (secrets) => this.#sender.sendToMissed(secrets),
    });
  }

  /** Undefined while this device is locked. */
  get account(): Account | undefined {
    const secrets = this.#isLocked ? undefined : this.#record?.secrets;
    return secrets === undefined ? undefined : toAccount(this.#options.client.me(), secrets);
  }

  get packages(): readonly OwnPackage[] {
    return [...this.#packages.held, ...(this.#firstPackages?.privateKeys.map(decodePackage) ?? [])];
  }

  /** Undefined if this device has received other keys since it created the packages. */
  get #firstPackages(): PackageBatch | undefined {
    const { firstPackages, secrets } = this.#record ?? {};
    return firstPackages?.request.accountKey === secrets?.publicKey ? firstPackages : undefined;
  }

  /** Whether a key package was created before the account rotated its keys. */
  isOutdated({ keyNumber }: OwnPackage): boolean {
    return keyNumber < this.rotatedKeyNumber;
  }

  /** The number of the newest vault key, or 0 if there is none. */
  get keyNumber(): number {
    return this.#record?.secrets?.vaultKeys[0]?.number ?? 0;
  }

  /** The number of the newest vault key that excluded a device. Scheduled keys need no new commits or key packages. */
  get rotatedKeyNumber(): number {
    return getRotatedKeyNumber(this.#vaultKeys);
  }

  /** The vault keys that no removed device has. */
  get keysSinceRotation(): readonly VaultKey[] {
    return listKeysSinceRotation(this.#vaultKeys);
  }

  get #vaultKeys(): Secrets['vaultKeys'] {
    return this.#record?.secrets?.vaultKeys ?? [];
  }

  /** The newest vault key. Undefined while this device is locked. */
  get vaultKey(): Secrets['vaultKeys'][number] | undefined {
    return this.#isLocked ? undefined : this.#record?.secrets?.vaultKeys[0];
  }

  get isRotationDue(): boolean {
    return (this.#isRotationDue || this.#recovery.needsRotation) && !this.#isLocked;
  }

  get revoked(): readonly string[] {
    return this.#record?.revoked ?? [];
  }

  get recipients(): readonly string[] {
    return this.#record?.recipients ?? [];
  }

  async revoke(deviceIds: readonly string[]): Promise<void> {
    const revoked = [...new Set([...this.revoked, ...deviceIds])];
    if (revoked.length > this.revoked.length)
      await this.#save({ revoked: revoked.slice(-REVOKED_MAX) });
  }

  decrypt(entry: VaultEntry): Promise<Bytes | undefined> {
    return decryptEntry(entry, this.#record?.secrets?.vaultKeys ?? []);
  }

  /** Loads the state stored on this device. Works offline. */
  async load(): Promise<void> {
    const { shelf: store, groups } = this.#options;
    this.#record ??= await store.read<DeviceRecord>(...RECORD);
    if (this.#record === undefined)
      await this.#save({ deviceKey: await createDeviceKey(groups.suite) });
    if (this.account !== undefined) this.#setState({ phase: 'ready' });
  }

  /** Reconciles local state with the server, and finishes any work that was interrupted by a crash. */
  check(): Promise<void> {
    return this.#queue.run(() => this.#check());
  }

  /** Resolves once the local view of the account's keys is up to date. */
  ensureChecked(): Promise<void> {
    return this.#queue.run(async () => {
      if (!this.#isChecked) await this.#check();
    });
  }

  /** Locks this device if another one has reset the keys. Unlike `check`, it usually takes one request. */
  async checkForReset(): Promise<void> {
    const own = (await this.fetchPublished([])).get(this.#options.client.me());
    if (own !== undefined && own.accountKey !== this.#record?.secrets?.publicKey)
      await this.check();
  }

  /** Returns the users' published keys, and whether each user is ready for encryption. */
  async fetchPublished(users: readonly UserId[]): Promise<ReadonlyMap<UserId, PublishedKey>> {
    const request = users.length === 0 ? {} : { userIds: users };
    const answer = await this.#options.client.call('Keys.Get', request);
    return new Map(answer.accounts.map((each) => [each.userId, each]));
  }

  /**
   * Reads a vault entry that the account's devices share, along with the newest keys and, if requested, the key
   * packages. Rejects if another device has rotated the keys and this device does not have the new ones yet.
   */
  async read(
    name: string,
    withPackages: boolean,
  ): Promise<{ readonly version: number; readonly bytes?: Bytes }> {
    if (this.#mayBeReplaced) {
      await this.beginUse();
      this.#requireUnlocked();
    }
    const own = this.#entryName('keys');
    const found = await this.#vault.read(name, own, SENT_KEYS, ...(withPackages ? [PACKAGES] : []));
    const { secrets } = this.#record ?? {};
    const entry = found.get(name);
    const open = async (): Promise<{ bytes: Bytes | undefined; lacksKey: boolean }> => {
      const packages = await this.#packages.take(found.get(PACKAGES));
      const bytes = entry && (await this.decrypt(entry));
      return { bytes, lacksKey: !packages || (entry !== undefined && !bytes) };
    };
    const [sent, copy] = listKeyEntries(found, this.#getDevice().deviceId);
    await this.#adopt(sent);
    const first = await open();
    // The copy usually holds the same keys, and decrypting it is expensive.
    const { bytes } = first.lacksKey && copy ? await this.#adopt(copy).then(open) : first;
    // Notify the server that this device has the keys.
    if (this.#record?.secrets !== secrets) this.check().catch(() => undefined);
    if (entry === undefined) return { version: 0 };
    if (bytes !== undefined) return { version: entry.version, bytes };
    const number = readKeyNumber(entry.sealed);
    if (number > this.keyNumber)
      throw new ClientError('VERSION_CONFLICT', 'another device is changing the keys');
    // If this device has missed the key of a concurrent rotation, the check locks it before it overwrites the entry.
    if (number >= this.renewal.oldestKeyNumber) {
      await this.check();
      this.#requireUnlocked();
      const late = await this.decrypt(entry);
      if (late !== undefined) return { version: entry.version, bytes: late };
    }
    // The account's keys have been reset since this entry was written.
    return { version: entry.version };
  }

  async write(name: string, bytes: Bytes, version: number): Promise<number> {
    // The other devices must receive a new key before anything is encrypted with it.
    if (this.#record?.isChanging) await this.check();
    const [newest] = this.#requireUnlocked().vaultKeys;
    if (newest === undefined) throw lockedError();
    return this.#vault.put(name, await encryptEntry(name, bytes, newest), version);
  }

  /**
   * A device that changes the keys writes `recovery` and then lists the devices. This device signs its entry and then
   * reads `recovery` again, so it receives a concurrent key in at least one of the two ways.
   */
  recover(code: string): Promise<void> {
    return this.#queue.run(async () => {
      let entry = await this.#recovery.readEntry();
      let handover: Handover | undefined = await this.#recovery.open(code, entry);
      for (let tries = 0; handover !== undefined && tries < TRIES_MAX; tries++) {
        const secrets = await this.#receive(handover);
        // An outdated entry must not take newer keys from a device that has them.
        const held = this.#record?.secrets;
        const more = held?.privateKey === secrets.privateKey ? held.vaultKeys : [];
        const vaultKeys = mergeKeys(secrets.vaultKeys, more);
        await this.#save({ secrets: { ...secrets, vaultKeys }, code: undefined, isUnused: false });
        await this.#check();
        const opened = entry;
        entry = await retry(() => this.#recovery.readEntry());
        if (entry?.version === opened?.version) break;
        // The recovery key may have been replaced or retired since.
        handover = await this.#recovery.open(code, entry).catch(ignorePermanent);
      }
      if (this.#isLocked) throw badCodeError('unlocks only keys that have been replaced');
      // The rotation after a password reset would otherwise retire a key that has no record.
      if (this.#record?.recovery?.key === undefined)
        await this.#recovery.vouch(code, entry).catch(ignorePermanent);
    });
  }

  /** Returns the code that another device uses to link this one. */
  async show(scanned?: string): Promise<string> {
    const { deviceKey, code: kept = createLinkCode() } = this.#getRecord();
    const code = scanned === undefined ? kept : parseLinkCode(scanned);
    await this.#save({ code });
    const name = this.#entryName('device');
    const entry = (await this.#vault.read(name)).get(name);
    const shown = await buildPendingEntry({ ...this.#getDevice(), code }, deviceKey, this.#suite);
    if (entry === undefined || toBase64(entry.sealed) !== toBase64(shown))
      await this.#vault.put(name, shown, entry?.version ?? 0);
    return code;
  }

  async approve(typed: string): Promise<void> {
    const code = parseLinkCode(typed);
    // Check first, so that the new device receives the latest keys if another device has rotated them in the meantime.
    await this.check();
    await this.beginUse();
    this.#requireUnlocked();
    for (const entry of await this.#vault.list('device/')) {
      const device = { ...this.#getDevice(), deviceId: parseDeviceId(entry), code };
      if (!(await verifyPendingEntry(device, entry.sealed, this.#suite))) continue;
      await this.renewal.waitForClaimedKey();
      return this.#sender.send(device, entry.sealed, this.#requireUnlocked());
    }
    throw badCodeError('matches none of your devices');
  }

  /** Creates a new account key and vault. The new keys cannot decrypt anything that was encrypted for the old ones. */
  beginAnew(when: 'always' | 'if-locked'): Promise<void> {
    return this.#queue.run(async () => {
      if (when === 'if-locked' && !this.#isLocked) return;
      const former = await this.#vault.read(PACKAGES, RECOVERY, RECOVERY_KEY);
      const recovery = former.get(RECOVERY);
      if (recovery !== undefined) await this.#recovery.retire([readRecoveryId(recovery.sealed)]);
      const numbers = [...former.values()].map(({ sealed }) => readKeyNumber(sealed));
      const secrets = await createSecrets(this.#options, Math.max(0, ...numbers) + 1);
      const account = toAccount(this.#options.client.me(), secrets);
      await this.#save({ secrets, code: undefined, recipients: [] });
      await this.#packages.generate(account, 'reset');
      await retry(() => this.#recovery.update('rotation'));
      await this.#finishRotation();
      await this.#check();
    });
  }

  /** Lets the account's other devices replace the keys, if the keys protect nothing and only this device has them. */
  offerUnused(): Promise<void> {
    return this.#queue.run(async () => {
      const { account } = this;
      if (account === undefined || !this.#mayBeReplaced) return;
      const entry = (await this.#vault.read(UNUSED)).get(UNUSED);
      const { publicKey } = this.#getSecrets();
      if (entry !== undefined && toBase64(entry.sealed) === publicKey) return;
      if ((await this.#isShared(account)) || (await this.#hasHistory())) return this.#beginUse();
      await this.#save({ isUnused: true });
      await this.#vault.put(UNUSED, fromBase64(publicKey), entry?.version ?? 0);
    });
  }

  /** Unlocks this device by replacing keys that another device offered. The vault changes only after the server agrees. */
  replaceUnused(when: 'always' | 'if-due'): Promise<void> {
    return this.#queue.run(async () => {
      const { client } = this.#options;
      const { secrets: former, isUnused } = this.#getRecord();
      if (!this.#isLocked || isUnused === false) return;
      const own = (await this.fetchPublished([])).get(client.me());
      const isRecent = client.host.nowMs() - (own?.sinceTimeMs ?? 0) < UNUSED_KEPT_MS;
      const isDue = former === undefined || !(isRecent || client.host.isHidden?.());
      if (own === undefined || (when === 'if-due' && !isDue)) return;
      const found = await this.#vault.read(UNUSED, PACKAGES);
      const [offered, packages] = [found.get(UNUSED), found.get(PACKAGES)];
      if (!offered || toBase64(offered.sealed) !== own.accountKey || (await this.#hasHistory()))
        return;
      const keys = await this.#createKeys((packages ? readKeyNumber(packages.sealed) : 1) + 1);
      await this.#save({ ...keys, isUnused: true, isChanging: false, recipients: [] });
      if (client.hasStorageFailed?.()) return;
      await client
        .call('Keys.Put', { ...keys.firstPackages.request, replaceUnusedKey: own.accountKey })
        .catch(ignoreConflict);
      await this.#check();
    });
  }

  /** Call this before anything depends on the keys. Afterwards, either no device can replace them or this one is locked. */
  async beginUse(): Promise<void> {
    if (this.#mayBeReplaced) await this.#queue.run(() => this.#beginUse());
  }

  get #mayBeReplaced(): boolean {
    return (
      this.vaultKey !== undefined &&
      (this.#record?.isUnused ?? this.#options.replaceUnusedKeys === true)
    );
  }

  async #beginUse(): Promise<void> {
    if (this.#record?.isUnused === true) {
      const entry = (await this.#vault.read(UNUSED)).get(UNUSED);
      if (entry !== undefined && toBase64(entry.sealed) === this.#getSecrets().publicKey)
        await this.#vault.put(UNUSED, undefined, entry.version).catch(ignoreConflict);
      await this.#check();
    }
    if (!this.#isLocked) await this.#save({ isUnused: false });
  }

  async #hasHistory(): Promise<boolean> {
    const { client, encrypted, state } = this.#options;
    // The server's list may be incomplete, so the account's own records count too.
    await encrypted.share();
    if (state.get().hasRecovery || encrypted.recent.length > 0) return true;
    return (await listEncrypted(client)).length > 0;
  }

  /** Whether another device was linked with these keys. */
  async #isShared(account: Account): Promise<boolean> {
    const { userId, deviceId } = this.#getDevice();
    for (const entry of await this.#vault.list('device/')) {
      const device = { userId, deviceId: parseDeviceId(entry) };
      if (device.deviceId === deviceId) continue;
      if (await verifySignedEntry(device, entry.sealed, account, this.#suite)) return true;
    }
    return this.recipients.some((id) => id !== deviceId);
  }

  /** Creates new key packages and a new vault key for the remaining devices. `alone` means that this is the only device left. */
  changeKeys(when: 'always' | 'if-due' | 'alone'): Promise<void> {
    return this.#queue.run(async () => {
      await this.#check();
      if (when === 'if-due' && !this.isRotationDue) return;
      const secrets = addVaultKey(this.#requireUnlocked());
      await this.#save({
        secrets,
        createdKey: secrets.vaultKeys[0],
        isChanging: true,
        isRenewing: undefined,
        isAlone: when === 'alone',
        recipients: [],
      });
      await this.#distribute();
    });
  }

  async #check(): Promise<void> {
    // Loading again would report `ready` after an interrupted setup, before others can encrypt for this account.
    if (this.#record === undefined) await this.load();
    const { client } = this.#options;
    const isOffered = client.isOffered();
    if (isOffered === false) this.#setState({ phase: 'off' });
    if (isOffered !== true) return;
    const own = (await this.fetchPublished([])).get(client.me()) ?? (await this.#setUp());
    const [keys, device] = [this.#entryName('keys'), this.#entryName('device')];
    const capable = this.#entryName('capable');
    const names = [keys, device, capable, SENT_KEYS, RECOVERY, RECOVERY_KEY, PACKAGES, ROTATE];
    const handover = formatHandoverName(this.#getDevice());
    const usesRenewals = this.renewal.isEnabled || this.renewal.record !== undefined;
    if (usesRenewals) names.push(handover, RENEWAL);
    let found: ReadonlyMap<string, VaultEntry> = await this.#vault.read(...names);
    // Tells the server that this device can be linked, so that it is no reason to start chats in plaintext.
    if (!client.isOptional() && !found.has(capable))
      await this.#vault.put(capable, Uint8Array.of(1), 0).catch(ignorePermanent);
    this.#isRotationDue = found.has(ROTATE);
    const vaultNumber = readVaultNumber(found);
    const { code } = this.#getRecord();
    const sent = listKeyEntries(found, client.deviceId());
    for (const entry of sent) await this.#adopt(entry, (given) => this.#canUnlock(found, given));
    const mayHaveNewId =
      this.#record?.secrets?.publicKey === own.accountKey &&
      (vaultNumber > this.keyNumber || (usesRenewals && !found.has(handover)));
    const former = mayHaveNewId ? await this.#handover.readFormerEntries() : [];
    for (const entry of former) await this.#adopt(entry);
    const secrets = this.#record?.secrets;
    // Another device rotated the keys and did not share them with this device.
    // The first packages of a new account key may still have to replace an entry with the same number.
    const isLeftOut =
      this.#firstPackages === undefined
        ? await lacksVaultKey(found, this.#vaultKeys)
        : vaultNumber > this.keyNumber;
    this.#isLocked = secrets?.publicKey !== own.accountKey || isLeftOut;
    this.renewal.observe(found);
    // A device that was left out publishes its key too, so that it receives the next vault key.
    if (secrets?.publicKey === own.accountKey && this.renewal.isEnabled) {
      const account = toAccount(client.me(), secrets);
      const publishing = this.#handover.publish(account, this.keyNumber, found);
      await publishing.catch(ignorePermanent);
      if (isLeftOut) await this.#requestMissedKey(found).catch(ignorePermanent);
      for (const entry of [...sent, ...former]) await this.#handover.recordExposure(entry);
    }
    // Sign before updating the recovery key, because a device that finds none of `knownBy` listed retires it.
    if (!this.#isLocked && !this.renewal.isRestored) {
      await this.#signDevice(found.get(device));
      if (code !== undefined) await this.#confirmLink(code);
    }
    // The recovery key of a restored vault must keep its old vault keys until the entries have been replaced.
    if (this.#isLocked || this.renewal.isRestored) await this.#recovery.observe(found);
    else {
      const isChanging = this.#record?.isChanging === true;
      if (isChanging) await this.#distribute();
      const updating = this.#recovery.update('check', isChanging ? undefined : found);
      found = (await updating.catch(ignorePermanent)) ?? found;
      await this.#publish(own.packages ?? 0);
    }
    this.#setState({
      phase: this.#isLocked ? 'locked' : 'ready',
      recoveryProblem: undefined,
      ...this.#recovery.getState(found, this.#isLocked),
    });
    this.#isChecked = true;
  }

  async #canUnlock(
    found: ReadonlyMap<string, VaultEntry>,
    keys: readonly VaultKey[],
  ): Promise<boolean> {
    if (this.renewal.lacksOnlyScheduledKey(found, keys[0]?.number ?? 0)) return true;
    return !(await lacksVaultKey(found, keys));
  }

  /**
   * A rotation writes `packages` and then lists the devices. This device has signed its entry and now reads `packages`. If
   * the rotation may have missed it, it waits for approval again, so that no device counts it as a key holder.
   */
  async #confirmLink(code: string): Promise<void> {
    const found = await retry(() => this.#vault.read(PACKAGES, ROTATE, RENEWAL));
    if (await this.#canUnlock(found, this.#vaultKeys)) return this.#save({ code: undefined });
    this.#isLocked = true;
    await retry(() => this.show(code));
  }

  /** A device that was approved just before a renewal signs its entry and deletes its used `keys/…` entry. */
  async #requestMissedKey(found: ReadonlyMap<string, VaultEntry>): Promise<void> {
    // The server deletes this entry when it removes the device.
    const used = found.get(this.#entryName('keys'));
    const isLinking = this.#getRecord().code !== undefined;
    if (used === undefined || isLinking) return;
    if (!this.renewal.lacksOnlyScheduledKey(found, this.keyNumber)) return;
    await this.#signDevice(found.get(this.#entryName('device')));
    await this.#vault.put(used.name, undefined, used.version).catch(ignoreConflict);
  }

  /** Sets up the account's first device. If two devices do this at the same time, the server accepts only one device's keys. */
  async #setUp(): Promise<PublishedKey> {
    const { client } = this.#options;
    if (this.#record?.secrets === undefined) await this.#save(await this.#createKeys(1));
    await client
      .call(
        'Keys.Put',
        this.#firstPackages?.request ?? { accountKey: this.#getSecrets().publicKey },
      )
      .catch(ignoreConflict);
    const own = (await this.fetchPublished([])).get(client.me());
    if (own === undefined)
      throw new ClientError('BACKEND_UNAVAILABLE', 'the keys are not published yet');
    return own;
  }

  /**
   * Accepts keys that another device encrypted for this device. They must either extend the keys that this device
   * already has, or be the account's keys, authenticated by the code that this device displayed. The server could also
   * encrypt data for this device, but it does not know the existing keys or the code.
   *
   * An approval uses up the code only if `canUnlock` accepts its vault keys, so the user can enter the code again.
   */
  async #adopt(
    entry: VaultEntry | undefined,
    canUnlock?: (keys: readonly VaultKey[]) => Promise<boolean>,
  ): Promise<void> {
    if (entry === undefined) return;
    const { deviceKey, secrets, code } = this.#getRecord();
    const open = (device: DeviceIdentity): Promise<Handover | undefined> =>
      decryptHandover(device, deviceKey, entry.sealed, this.#suite);
    const recipient = { ...this.#getDevice(), deviceId: parseDeviceId(entry) };
    let more = await open(recipient);
    for (const key of this.renewal.record?.handoverKeys ?? [])
      more ??= await decryptHandover(recipient, key, entry.sealed, this.#suite);
    if (more !== undefined && more.privateKey === secrets?.privateKey) {
      const received = (await this.#receive(more)).vaultKeys;
      // Keys may have been created, deleted or reset while the entry was being decrypted.
      return this.#update(({ secrets: held }) => {
        if (held?.privateKey !== secrets.privateKey) return undefined;
        const { oldestKey = 0 } = this.renewal.record ?? {};
        const usable = received.filter(({ number }) => number >= oldestKey);
        const vaultKeys = mergeKeys(usable, held.vaultKeys);
        const isExtended = vaultKeys.length > held.vaultKeys.length;
        return isExtended ? { secrets: { ...held, vaultKeys }, recipients: [] } : undefined;
      });
    }
    const given = code === undefined ? undefined : await open({ ...this.#getDevice(), code });
    if (given === undefined || (await canUnlock?.(given.vaultKeys)) === false) return;
    await this.#save({ secrets: await this.#receive(given), code: undefined, isUnused: false });
  }

  #buildHandover(secrets: Secrets): Handover {
    const { revoked } = this;
    const retiredRecovery = this.#record?.recovery?.retired ?? [];
    return { ...secrets, revoked, retiredRecovery, encrypted: this.#options.encrypted.recent };
  }

  async #receive(handover: Handover): Promise<Secrets> {
    const { revoked = [], encrypted = [], retiredRecovery = [], ...secrets } = handover;
    for (const id of encrypted) this.#options.encrypted.add(id);
    await this.revoke(revoked);
    await this.#recovery.retire(retiredRecovery);
    return secrets;
  }

  /**
   * Distributes the new keys to the recovery key and the other devices before anything is encrypted with them. Runs
   * again after a crash.
   */
  async #distribute(): Promise<void> {
    const { userId } = this.#getDevice();
    // The recovery key's secrets include the IDs that the listing revokes.
    const listed = (await this.#listRecipients()).map(parseDeviceId);
    // A renewal excludes no device, so it must not retire a recovery key that is being created.
    const mode = this.#record?.isRenewing ? 'renewal' : 'rotation';
    const found = await retry(() => this.#recovery.update(mode));
    this.#setState({ recoveryProblem: undefined, ...this.#recovery.getState(found, false) });
    const keyKind = this.renewal.isEnabled ? 'handover' : 'device';
    await this.#sender.sendToAll(keyKind);
    if (await this.#supersedeConcurrentKeys()) return this.#distribute();
    const secrets = this.#getSecrets();
    if (this.#record?.isRenewing === true) {
      // A device may have created a recovery key before it received the new vault key.
      await retry(() => this.#recovery.update('check'));
      await this.#packages.store(secrets.publicKey);
      return this.#save({ isChanging: false, isRenewing: undefined });
    }
    await this.#packages.generate(toAccount(userId, secrets), 'all');
    // Until `packages` had the new key, a device could finish linking with the old one.
    const recipients = (await this.#listRecipients()).map(parseDeviceId);
    if (recipients.some((id) => !listed.includes(id))) await this.#sender.sendToAll(keyKind);
    await this.#finishRotation();
    await this.#save({ isChanging: false });
  }

  /**
   * Another device may have sent its key to the device that this rotation removes, so a newer key must replace both.
   * Once is enough, because later senders learn of the removal from `sent-keys`. Returns true if it created that key.
   */
  async #supersedeConcurrentKeys(): Promise<boolean> {
    const { createdKey: created } = this.#getRecord();
    if (created === undefined) return false;
    // A scheduled key already loses a tie.
    const isContested = this.#vaultKeys.some(
      ({ number, key, renews }) =>
        key !== created.key && number >= created.number + (renews === undefined ? 0 : 1),
    );
    await this.#update(() => ({
      createdKey: undefined,
      ...(isContested && { secrets: addVaultKey(this.#getSecrets()), recipients: [] }),
    }));
    return isContested;
  }

  /** Accepts the keys that other devices have sent, and returns the entries that it read. */
  async #receiveKeys(): Promise<ReadonlyMap<string, VaultEntry>> {
    const found = await this.#vault.read(this.#entryName('keys'), SENT_KEYS);
    for (const entry of listKeyEntries(found, this.#getDevice().deviceId)) await this.#adopt(entry);
    return found;
  }

  /** Returns the entries of the devices that may receive new keys. */
  async #listRecipients(): Promise<VaultEntry[]> {
    const { userId, deviceId } = this.#getDevice();
    const account = toAccount(userId, this.#getSecrets());
    const { isChanging, isAlone, deviceKey } = this.#getRecord();
    const recipients: VaultEntry[] = [];
    for (const entry of await this.#vault.list('device/')) {
      const device = { userId, deviceId: parseDeviceId(entry) };
      if (device.deviceId !== deviceId && isChanging && isAlone)
        await this.revoke([device.deviceId]);
      if (this.revoked.includes(device.deviceId)) continue;
      // A removed device has the account key, so it can sign its own key under this device's ID.
      const isOwnKey = toBase64(readDeviceKey(entry.sealed)) === deviceKey.publicKey;
      if (device.deviceId === deviceId && !isOwnKey) continue;
      if (await verifySignedEntry(device, entry.sealed, account, this.#suite))
        recipients.push(entry);
    }
    return recipients;
  }

  async #finishRotation(): Promise<void> {
    await replaceEntry(this.#vault, ROTATE, undefined);
    this.#isRotationDue = false;
  }

  async #signDevice(entry: VaultEntry | undefined): Promise<void> {
    const account = toAccount(this.#options.client.me(), this.#getSecrets());
    const { deviceKey } = this.#getRecord();
    // Safari's Ed25519 signatures are randomized, so verify the stored signature instead of comparing it.
    const isOwn =
      entry !== undefined && toBase64(readDeviceKey(entry.sealed)) === deviceKey.publicKey;
    if (isOwn && (await verifySignedEntry(this.#getDevice(), entry.sealed, account, this.#suite)))
      return;
    const signed = await buildSignedEntry(this.#getDevice(), deviceKey, account, this.#suite);
    await this.#vault.put(this.#entryName('device'), signed, entry?.version ?? 0);
  }

  /** Publishes the keys, so that other users can find this device's key packages and know that it can decrypt their messages. */
  async #publish(left: number): Promise<void> {
    const { publicKey } = this.#getSecrets();
    const first = this.#firstPackages;
    if (first !== undefined)
      await this.#packages.store(publicKey, {
        added: first.privateKeys,
        newAccountKey: 'published',
      });
    if (this.#record?.firstPackages !== undefined) await this.#save({ firstPackages: undefined });
    const nowMs = this.#options.client.host.nowMs();
    const name = `${publicKey} ${this.rotatedKeyNumber}`;
    const published = this.#record?.told;
    const isPublished = published?.name === name && Math.abs(nowMs - published.timeMs) < RENEW_MS;
    if (isPublished && !this.#packages.isLow(left)) return;
    const account = toAccount(this.#options.client.me(), this.#getSecrets());
    if (this.#packages.isLow(left) || published?.name === name)
      await this.#packages.generate(account, 'more');
    else await this.#options.client.call('Keys.Put', { accountKey: publicKey });
    await this.#save({ told: { name, timeMs: nowMs } });
  }

  /** An account key without key packages would block every sender if this device closed after publishing it. */
  async #createKeys(number: number): Promise<{ secrets: Secrets; firstPackages: PackageBatch }> {
    const secrets = await createSecrets(this.#options, number);
    const account = toAccount(this.#options.client.me(), secrets);
    return { secrets, firstPackages: await this.#packages.createBatch(account, number) };
  }

  #save(change: Partial<DeviceRecord>): Promise<void> {
    return this.#update(() => change);
  }

  /** Concurrent updates must not overwrite each other's fields, so each one sees the result of the last. */
  async #update(
    getChange: (record: Partial<DeviceRecord>) => Partial<DeviceRecord> | undefined,
  ): Promise<void> {
    await this.#saves.run(async () => {
      const change = getChange(this.#record ?? {});
      if (change === undefined) return;
      const record = { ...this.#record, ...change } as DeviceRecord;
      await this.#options.shelf.write([RECORD, record]);
      this.#record = record;
    });
  }

  #getRecord(): DeviceRecord {
    if (this.#record === undefined) throw lockedError();
    return this.#record;
  }

  #getSecrets(): Secrets {
    const { secrets } = this.#getRecord();
    if (secrets === undefined) throw lockedError();
    return secrets;
  }

  /**
   * Call this after `check`, because this device's keys will be out of date if another device has rotated or reset the
   * account's keys.
   */
  #requireUnlocked(): Secrets {
    if (this.#isLocked) throw lockedError();
    return this.#getSecrets();
  }

  get #suite(): Suite {
    return this.#options.groups.suite;
  }

  #getDevice(): DeviceIdentity {
    const { client } = this.#options;
    return { userId: client.me(), deviceId: client.deviceId() };
  }

  #entryName(kind: 'device' | 'keys' | 'capable'): string {
    return `${kind}/${this.#options.client.deviceId()}`;
  }

  #setState(change: Partial<EncryptionState>): void {
    const { state } = this.#options;
    const before = state.get();
    const { recoveryProblem, ...next } = { ...before, ...change };
    const isSame =
      next.phase === before.phase &&
      next.hasRecovery === before.hasRecovery &&
      recoveryProblem === before.recoveryProblem;
    if (!isSame) state.set({ ...next, ...(recoveryProblem && { recoveryProblem }) });
  }
}

export function lockedError(): ClientError {
  return new ClientError('FEATURE_DISABLED', 'this device has no account keys yet');
}
