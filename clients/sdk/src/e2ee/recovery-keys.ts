/**
 * Keeps the recovery key working through key rotations. A stolen device can plant a key of its own, so a key receives new
 * secrets only if a remaining device has seen its code. Otherwise it is retired, and the state reports that until the user
 * replaces it.
 */
import { toBase64 } from '../media/bytes.ts';
import type { DeviceId, UserId } from '../protocol/contract.ts';
import { getReason } from '../protocol/errors.ts';
import { badCodeError, createRecoveryCode } from './codes.ts';
import { encodeJson, type Handover, parseDeviceId, readDeviceKey } from './device-keys.ts';
import type { EncryptionState } from './e2ee-interface.ts';
import { RECOVERY, RECOVERY_KEY } from './key-upkeep.ts';
import { PACKAGES } from './own-packages.ts';
import {
  decryptWithCode,
  deriveRecipient,
  deriveUsageMarker,
  encryptForRecipient,
  encryptWithCode,
  getCoverage,
  type KeyCoverage,
  readCoverage,
  readRecoveryId,
  type RecoveryRecipient,
} from './recovery-entry.ts';
import type { Bytes, Suite } from './suite.ts';
import {
  decryptEntry,
  encryptEntry,
  listKeysSinceRotation,
  readKeyNumber,
  type Vault,
  type VaultEntry,
} from './vault.ts';

interface RecoveryKey extends RecoveryRecipient {
  readonly id: string;
  readonly accountKey: string;
  /** The vault keys that the first entry held. */
  readonly coverage: KeyCoverage;
  /** The public keys of the devices that displayed or received the code. A password reset changes only their IDs. */
  readonly knownBy: readonly string[];
}

/** The content of the `recovery-key` entry. */
interface SharedRecovery {
  readonly key?: RecoveryKey | undefined;
  /** The IDs and public keys of former keys, which never receive secrets again, even if the server restores their entries. */
  readonly retired?: readonly string[] | undefined;
}

interface OwnKey {
  /** Removed when the key is retired, because a stolen device can push an ID out of the `retired` list. */
  readonly id?: string;
  readonly publicKey: string;
}

export interface RecoveryRecord extends SharedRecovery {
  /** The ID in the latest `recovery` entry that this device has seen. */
  readonly seen?: string | undefined;
  /** The keys whose codes this device displayed or received. */
  readonly own?: readonly OwnKey[];
  /** The IDs of keys that this device may have stored in the vault without displaying their codes. */
  readonly pending?: readonly string[];
  /** The ID of a key that this device replaced after the key had received the secrets of a rotation. */
  readonly exposed?: string | undefined;
}

export type RecoveryState = Pick<EncryptionState, 'hasRecovery' | 'recoveryProblem'>;

interface RecoveryKeysOptions {
  readonly vault: Vault;
  readonly suite: Suite;
  me(): UserId;
  getDeviceKey(): string;
  getRecord(): RecoveryRecord;
  save(record: RecoveryRecord): Promise<void>;
  buildHandover(): Handover;
  /** Returns the entries of the devices that may receive new secrets. */
  listRecipients(): Promise<readonly VaultEntry[]>;
}

type Entries = ReadonlyMap<string, VaultEntry>;

const RETIRED_MAX = 100;
const OWN_MAX = 10;
const KNOWN_BY_MAX = 20;
/** Replaces a `knownBy` that has grown too long. It matches no device, so only a device's own record keeps the key. */
const TOO_MANY = 'many';
const TRIES_MAX = 5;

export class RecoveryKeys {
  readonly #options: RecoveryKeysOptions;
  #creatingId: string | undefined;

  constructor(options: RecoveryKeysOptions) {
    this.#options = options;
  }

  /** True if a key that someone else may know has received the current secrets. */
  get needsRotation(): boolean {
    const { key, exposed, retired = [] } = this.#options.getRecord();
    if (key !== undefined && !this.#isOwn(key)) return this.#isPlanted(key);
    return exposed !== undefined && retired.includes(exposed);
  }

  /**
   * Stores a new key, calls `confirm` and returns the code. If any step fails, nobody has the code, so the next check
   * retires the key.
   */
  async create(confirm: () => Promise<void>): Promise<string> {
    const { vault, suite } = this.#options;
    const code = { code: createRecoveryCode(), userId: this.#options.me() };
    const { publicKey, binding } = await deriveRecipient(code, suite);
    const handover = this.#options.buildHandover();
    const sealed = await encryptWithCode(code, handover);
    const former = await this.readEntry();
    const id = readRecoveryId(sealed);
    const key = this.#describeOwnKey(id, { publicKey, binding }, handover);
    const { pending = [] } = this.#options.getRecord();
    const exposed = former && readCoverage(former.sealed) && readRecoveryId(former.sealed);
    await this.#save({ pending: [...pending, id].slice(-OWN_MAX), ...(exposed && { exposed }) });
    this.#creatingId = id;
    try {
      const version = await vault.put(RECOVERY, sealed, former?.version ?? 0);
      await this.observe(new Map([[RECOVERY, { name: RECOVERY, version, sealed }]]));
      await this.#save({ key, own: this.#listOwnWith({ id, publicKey }) });
      await confirm();
      await this.#save({ pending });
      return code.code;
    } finally {
      this.#creatingId = undefined;
    }
  }

  async readEntry(): Promise<VaultEntry | undefined> {
    return (await this.#options.vault.read(RECOVERY)).get(RECOVERY);
  }

  /** Returns the account's secrets. The next `update` tells the other devices that this one knows the code. */
  async open(typed: string, entry: VaultEntry | undefined): Promise<Handover> {
    const { suite } = this.#options;
    const code = { code: typed, userId: this.#options.me() };
    const recipient = await deriveRecipient(code, suite);
    const handover = entry && (await decryptWithCode(code, entry.sealed, suite));
    if (entry === undefined || handover === undefined) throw badCodeError('is incorrect');
    const own = { id: readRecoveryId(entry.sealed), publicKey: recipient.publicKey };
    await this.#save({ own: this.#listOwnWith(own) });
    const marker = deriveUsageMarker(recipient);
    return { ...handover, encrypted: (handover.encrypted ?? []).filter((id) => id !== marker) };
  }

  /**
   * Like `open`, but takes no secrets from the entry. Call this on a device with keys, between two calls of `update`.
   * The code also completes a key whose record is missing, as with SDKs up to 0.5.0.
   */
  async vouch(typed: string, entry: VaultEntry | undefined): Promise<void> {
    const handover = await this.open(typed, entry);
    const { key, seen, retired = [] } = this.#options.getRecord();
    const code = { code: typed, userId: this.#options.me() };
    const { publicKey, binding } = await deriveRecipient(code, this.#options.suite);
    const id = entry && readRecoveryId(entry.sealed);
    if (id === undefined || id !== seen || retired.includes(id)) return;
    if (retired.includes(publicKey)) return this.retire([id]);
    const known = key ?? this.#describeOwnKey(id, { publicKey, binding }, handover);
    await this.#save({ key: { ...known, publicKey, binding } });
  }

  /** The writer of an entry chooses its ID, so this also retires the public key, if this device knows it. */
  retire(names: readonly string[]): Promise<void> {
    const { key, retired = [], own } = this.#options.getRecord();
    const all = new Set([...retired, ...names]);
    for (const { id, publicKey } of [...(own ?? []), ...(key ? [key] : [])])
      if (id !== undefined && (all.has(id) || all.has(publicKey))) all.add(publicKey).add(id);
    const forgetId = (each: OwnKey): OwnKey =>
      all.has(each.publicKey) ? { publicKey: each.publicKey } : each;
    return this.#save({
      retired: [...all].slice(-RETIRED_MAX),
      key: key && all.has(key.id) ? undefined : key,
      ...(own && { own: own.map(forgetId) }),
    });
  }

  /** Notes which key the vault holds. This needs no secrets, so a locked device calls it instead of `update`. */
  async observe(found: Entries): Promise<void> {
    const entry = found.get(RECOVERY);
    const id = entry && readRecoveryId(entry.sealed);
    const { seen, key, pending = [], exposed } = this.#options.getRecord();
    const replaced = [seen, key?.id].flatMap((each) => (each && each !== id ? [each] : []));
    const neverDisplayed = pending.filter((each) => each === id && each !== this.#creatingId);
    await this.retire([...replaced, ...neverDisplayed]);
    const isStillInUse = exposed === id && this.#creatingId === undefined;
    await this.#save({ seen: id, ...(isStillInUse && { exposed: undefined }) });
  }

  /**
   * Merges the vault's record with this device's, and gives the key any secrets that it lacks. `renewal` is a check that
   * does not publish the record, because a device that lacks the new vault key could then not record a new recovery key.
   */
  async update(reason: 'check' | 'rotation' | 'renewal', given?: Entries): Promise<Entries> {
    const mode = reason === 'renewal' ? 'check' : reason;
    for (let tries = 1; ; tries++) {
      const read = tries === 1 ? given : undefined;
      const found = new Map(
        read ?? (await this.#options.vault.read(RECOVERY, RECOVERY_KEY, PACKAGES)),
      );
      try {
        await this.observe(found);
        const shared = await this.#merge(found.get(RECOVERY_KEY));
        await this.#updateEntry(found, mode);
        if (reason !== 'renewal') await this.#publish(found.get(RECOVERY_KEY), shared, mode);
        if (reason === 'rotation') await this.#save({ exposed: undefined });
        return found;
      } catch (error) {
        if (getReason(error) !== 'VERSION_CONFLICT' || tries === TRIES_MAX) throw error;
      }
    }
  }

  /** False if a rotation that excludes these devices would retire the recovery key. Call this after `update`. */
  async survivesRotation(removed: readonly DeviceId[] | 'others' = []): Promise<boolean> {
    const { key, seen, retired = [] } = this.#options.getRecord();
    if (seen === undefined || retired.includes(seen)) return true;
    return key !== undefined && this.#maySurvive(key, removed);
  }

  getState(found: Entries, isLocked: boolean): RecoveryState {
    const { key, retired = [] } = this.#options.getRecord();
    const [entry, packages] = [found.get(RECOVERY), found.get(PACKAGES)];
    const [newest = Infinity] = (entry && readCoverage(entry.sealed)) ?? key?.coverage ?? [];
    const isValid =
      entry !== undefined &&
      !retired.includes(readRecoveryId(entry.sealed)) &&
      newest >= (packages ? readKeyNumber(packages.sealed) : 0);
    const isLegacy = key === undefined && newest === Infinity && !isLocked;
    if (isValid) return { hasRecovery: true, ...(isLegacy && { recoveryProblem: 'legacy' }) };
    const hadKey = entry !== undefined || retired.length > 0 || found.has(RECOVERY_KEY);
    return { hasRecovery: false, ...(hadKey && { recoveryProblem: 'invalidated' }) };
  }

  /** Returns the vault's record, or undefined if this device cannot read it. */
  async #merge(entry: VaultEntry | undefined): Promise<SharedRecovery | undefined> {
    const { vaultKeys, publicKey: accountKey } = this.#options.buildHandover();
    const open = entry && (await decryptEntry(entry, vaultKeys));
    const shared = open && parseShared(open);
    const { key: held, seen, own = [], retired: former = [] } = this.#options.getRecord();
    const offered = seen !== undefined && shared?.key?.id === seen ? shared.key : undefined;
    // A removed device can write with a key from before the rotation, so such a record can restrict a key but not introduce one.
    const isCurrent =
      entry !== undefined &&
      (await decryptEntry(entry, listKeysSinceRotation(vaultKeys))) !== undefined;
    const isTrusted = isCurrent || (offered !== undefined && this.#isOwn(offered));
    const key = held ?? (isTrusted ? offered : undefined);
    const retired = [...(shared?.retired ?? [])];
    if (offered !== undefined && former.includes(offered.publicKey)) retired.push(offered.id);
    if (key !== undefined) {
      // A device that knows the code knows it under any ID.
      const knowsCode = own.some(({ publicKey }) => publicKey === key.publicKey);
      const self = knowsCode ? [this.#options.getDeviceKey()] : [];
      const knownBy = [...new Set([...key.knownBy, ...(offered?.knownBy ?? []), ...self])].sort();
      const isTooLong = knownBy.length > KNOWN_BY_MAX || knownBy.includes(TOO_MANY);
      const isContested = offered !== undefined && offered.publicKey !== key.publicKey;
      if (isContested || key.accountKey !== accountKey) retired.push(key.id);
      await this.#save({ key: { ...key, knownBy: isTooLong ? [TOO_MANY] : knownBy } });
    }
    await this.retire(retired);
    return shared;
  }

  async #updateEntry(found: Map<string, VaultEntry>, mode: 'check' | 'rotation'): Promise<void> {
    const { vault, suite } = this.#options;
    const entry = found.get(RECOVERY);
    if (entry === undefined) return;
    const { key, retired = [] } = this.#options.getRecord();
    const handover = this.#options.buildHandover();
    if (mode === 'check' && !retired.includes(readRecoveryId(entry.sealed))) {
      if (key === undefined) return;
      const [newest, count] = readCoverage(entry.sealed) ?? key.coverage;
      const [ownNewest, ownCount] = getCoverage(handover.vaultKeys);
      if (newest > ownNewest || (newest === ownNewest && count >= ownCount)) return;
    }
    if (key !== undefined && (await this.#maySurvive(key))) {
      const recipient = { ...key, userId: this.#options.me() };
      const sealed = await encryptForRecipient(recipient, handover, suite);
      const version = await vault.put(RECOVERY, sealed, entry.version);
      found.set(RECOVERY, { ...entry, sealed, version });
    } else {
      await this.retire([readRecoveryId(entry.sealed)]);
      await vault.put(RECOVERY, undefined, entry.version);
      found.delete(RECOVERY);
    }
  }

  async #maySurvive(
    key: RecoveryKey,
    removed: readonly DeviceId[] | 'others' = [],
  ): Promise<boolean> {
    if (this.#isOwn(key)) return true;
    if (removed === 'others' || this.#isPlanted(key)) return false;
    const entries = await this.#options.listRecipients();
    const listKeys = (some: readonly VaultEntry[]): string[] =>
      some.map(({ sealed }) => toBase64(readDeviceKey(sealed)));
    // The server also removes a device's other IDs.
    const leaving = listKeys(entries.filter((entry) => removed.includes(parseDeviceId(entry))));
    return listKeys(entries).some((each) => key.knownBy.includes(each) && !leaving.includes(each));
  }

  async #publish(
    entry: VaultEntry | undefined,
    shared: SharedRecovery | undefined,
    mode: 'check' | 'rotation',
  ): Promise<void> {
    const { key, retired = [] } = this.#options.getRecord();
    const [newest] = this.#options.buildHandover().vaultKeys;
    if (newest === undefined || (key === undefined && retired.length === 0)) return;
    const isOlder = entry === undefined || readKeyNumber(entry.sealed) < newest.number;
    // A record that this device cannot decrypt belongs to a rotation that is still in progress.
    const isComplete =
      shared === undefined ||
      (JSON.stringify(key) === JSON.stringify(shared.key) &&
        retired.every((id) => shared.retired?.includes(id)));
    if (mode === 'check' && !isOlder && isComplete) return;
    const sealed = await encryptEntry(RECOVERY_KEY, encodeJson({ key, retired }), newest);
    await this.#options.vault.put(RECOVERY_KEY, sealed, entry?.version ?? 0);
  }

  #isOwn(key: RecoveryKey): boolean {
    const { own = [] } = this.#options.getRecord();
    return own.some(({ id, publicKey }) => id === key.id && publicKey === key.publicKey);
  }

  /** True if the key names this device, which has never seen the code. */
  #isPlanted(key: RecoveryKey): boolean {
    return !this.#isOwn(key) && key.knownBy.includes(this.#options.getDeviceKey());
  }

  #describeOwnKey(id: string, recipient: RecoveryRecipient, handover: Handover): RecoveryKey {
    return {
      id,
      ...recipient,
      accountKey: handover.publicKey,
      coverage: getCoverage(handover.vaultKeys),
      knownBy: [this.#options.getDeviceKey()],
    };
  }

  #listOwnWith(key: OwnKey): OwnKey[] {
    const { own = [] } = this.#options.getRecord();
    return [...own.filter(({ publicKey }) => publicKey !== key.publicKey), key].slice(-OWN_MAX);
  }

  async #save(change: RecoveryRecord): Promise<void> {
    const before = { retired: [], ...this.#options.getRecord() };
    const record = { ...before, ...change };
    if (JSON.stringify(record) !== JSON.stringify(before)) await this.#options.save(record);
  }
}

/** Returns undefined for a malformed record, which a stolen device could otherwise use to block the rotation. */
function parseShared(bytes: Bytes): SharedRecovery | undefined {
  try {
    const { key, retired = [] } = JSON.parse(new TextDecoder().decode(bytes)) as SharedRecovery;
    const texts = key === undefined ? [] : [key.id, key.publicKey, key.binding, key.accountKey];
    const isValid =
      [texts, retired, key ? key.knownBy : []].every((list) =>
        list.every((each) => typeof each === 'string'),
      ) &&
      (key === undefined || key.coverage.every((each) => Number.isInteger(each)));
    return isValid ? { key, retired } : undefined;
  } catch {
    return undefined;
  }
}
