/**
 * Keeps the recovery key working through key rotations. The key receives new secrets only if every device that could
 * know it receives them too. Otherwise it is retired, and the state reports that until the user replaces it.
 */
import type { UserId } from '../protocol/contract.ts';
import { getReason } from '../protocol/errors.ts';
import { badCodeError, createRecoveryCode } from './codes.ts';
import { encodeJson, type Handover } from './device-keys.ts';
import type { EncryptionState } from './e2ee-interface.ts';
import type { EncryptedSet } from './encrypted-set.ts';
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
  RECOVERY,
  type RecoveryRecipient,
} from './recovery-entry.ts';
import type { Suite } from './suite.ts';
import { decryptEntry, encryptEntry, readKeyNumber, type Vault, type VaultEntry } from './vault.ts';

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
  /** The IDs of former keys, which never receive secrets again, even if the server restores their entries. */
  readonly retired?: readonly string[] | undefined;
}

export interface RecoveryRecord extends SharedRecovery {
  /** The ID in the latest `recovery` entry that this device has seen. */
  readonly seen?: string | undefined;
  /** The public keys of the codes that this device displayed or received. */
  readonly own?: readonly string[];
}

export type RecoveryState = Pick<EncryptionState, 'hasRecovery' | 'recoveryProblem'>;

interface RecoveryKeysOptions {
  readonly vault: Vault;
  readonly suite: Suite;
  readonly encrypted: EncryptedSet;
  me(): UserId;
  getDeviceKey(): string;
  getRecord(): RecoveryRecord;
  save(record: RecoveryRecord): Promise<void>;
  buildHandover(): Handover;
  /** Returns the public keys of the devices that receive new secrets, including this one. */
  listRecipients(): Promise<readonly string[]>;
}

type Entries = ReadonlyMap<string, VaultEntry>;

export const RECOVERY_KEY = 'recovery-key';
const RETIRED_MAX = 100;
const OWN_MAX = 10;
const KNOWN_BY_MAX = 20;
/** Replaces a `knownBy` that has grown too long. It matches no device, so the next rotation retires the key. */
const TOO_MANY = 'many';
const TRIES_MAX = 5;

export class RecoveryKeys {
  readonly #options: RecoveryKeysOptions;

  constructor(options: RecoveryKeysOptions) {
    this.#options = options;
  }

  /**
   * True if the key names this device, which has never seen the code. Another device planted it, and may have received
   * secrets through it, so the keys must be rotated.
   */
  get isPlanted(): boolean {
    const { key, own = [] } = this.#options.getRecord();
    if (key === undefined || own.includes(key.publicKey)) return false;
    return key.knownBy.includes(this.#options.getDeviceKey());
  }

  /** Returns the new code. Call `update` afterwards. */
  async create(): Promise<string> {
    const { vault, suite } = this.#options;
    const code = { code: createRecoveryCode(), userId: this.#options.me() };
    const { publicKey, binding } = await deriveRecipient(code, suite);
    const handover = this.#options.buildHandover();
    const encrypted = [...(handover.encrypted ?? []), deriveUsageMarker({ publicKey, binding })];
    const sealed = await encryptWithCode(code, { ...handover, encrypted });
    const former = (await vault.read(RECOVERY)).get(RECOVERY);
    const version = await vault.put(RECOVERY, sealed, former?.version ?? 0);
    const key = {
      id: readRecoveryId(sealed),
      publicKey,
      binding,
      accountKey: handover.publicKey,
      coverage: getCoverage(handover.vaultKeys),
      knownBy: [this.#options.getDeviceKey()],
    };
    await this.observe(new Map([[RECOVERY, { name: RECOVERY, version, sealed }]]));
    await this.#save({ key, own: this.#listOwnWith(publicKey) });
    return code.code;
  }

  /** Returns the account's secrets. The next `update` tells the other devices that this one knows the code. */
  async open(typed: string): Promise<Handover> {
    const { vault, suite } = this.#options;
    const code = { code: typed, userId: this.#options.me() };
    const recipient = await deriveRecipient(code, suite);
    const entry = (await vault.read(RECOVERY)).get(RECOVERY);
    const handover = entry && (await decryptWithCode(code, entry.sealed, suite));
    if (handover === undefined) throw badCodeError('is incorrect');
    await this.#save({ own: this.#listOwnWith(recipient.publicKey) });
    const marker = deriveUsageMarker(recipient);
    return { ...handover, encrypted: (handover.encrypted ?? []).filter((id) => id !== marker) };
  }

  retire(ids: readonly string[]): Promise<void> {
    const { key, retired = [] } = this.#options.getRecord();
    const all = [...new Set([...retired, ...ids])].slice(-RETIRED_MAX);
    return this.#save({ retired: all, key: key && all.includes(key.id) ? undefined : key });
  }

  /** Notes which key the vault holds. This needs no secrets, so a locked device calls it instead of `update`. */
  async observe(found: Entries): Promise<void> {
    const entry = found.get(RECOVERY);
    const id = entry && readRecoveryId(entry.sealed);
    const { seen, key } = this.#options.getRecord();
    await this.retire([seen, key?.id].flatMap((each) => (each && each !== id ? [each] : [])));
    await this.#save({ seen: id });
  }

  /** Merges the vault's record with this device's, and gives the key any secrets that it lacks. */
  async update(mode: 'check' | 'rotation', given?: Entries): Promise<Entries> {
    for (let tries = 1; ; tries++) {
      const read = tries === 1 ? given : undefined;
      const found = new Map(
        read ?? (await this.#options.vault.read(RECOVERY, RECOVERY_KEY, PACKAGES)),
      );
      try {
        await this.observe(found);
        const shared = await this.#merge(found.get(RECOVERY_KEY));
        await this.#updateEntry(found, mode);
        await this.#publish(found.get(RECOVERY_KEY), shared, mode);
        return found;
      } catch (error) {
        if (getReason(error) !== 'VERSION_CONFLICT' || tries === TRIES_MAX) throw error;
      }
    }
  }

  getState(found: Entries, isLocked: boolean): RecoveryState {
    const { key, retired = [] } = this.#options.getRecord();
    const [entry, packages] = [found.get(RECOVERY), found.get(PACKAGES)];
    const [newest = Infinity] = (entry && readCoverage(entry.sealed)) ?? [];
    const isValid =
      entry !== undefined &&
      !retired.includes(readRecoveryId(entry.sealed)) &&
      newest >= (packages ? readKeyNumber(packages.sealed) : 0);
    const isLegacy = key === undefined && newest === Infinity && !isLocked;
    if (isValid) return { hasRecovery: true, ...(isLegacy && { recoveryProblem: 'legacy' }) };
    const hadKey = entry !== undefined || retired.length > 0 || found.has(RECOVERY_KEY);
    return { hasRecovery: false, ...(hadKey && { recoveryProblem: 'invalidated' }) };
  }

  /** Returns the vault's record, or undefined if this device cannot decrypt it. */
  async #merge(entry: VaultEntry | undefined): Promise<SharedRecovery | undefined> {
    const { vaultKeys, publicKey: accountKey } = this.#options.buildHandover();
    const open = entry && (await decryptEntry(entry, vaultKeys));
    const shared = open && (JSON.parse(new TextDecoder().decode(open)) as SharedRecovery);
    const { key: held, seen, own = [] } = this.#options.getRecord();
    const offered = seen !== undefined && shared?.key?.id === seen ? shared.key : undefined;
    // A removed device can write with an older vault key, so such a record can restrict a key but not introduce one.
    const isNewest = entry !== undefined && readKeyNumber(entry.sealed) === vaultKeys[0]?.number;
    const isTrusted = isNewest || own.includes(offered?.publicKey ?? '');
    const key = held ?? (isTrusted ? offered : undefined);
    const retired = [...(shared?.retired ?? [])];
    if (key !== undefined) {
      const self = own.includes(key.publicKey) ? [this.#options.getDeviceKey()] : [];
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
    const { key } = this.#options.getRecord();
    const handover = this.#options.buildHandover();
    if (mode === 'check') {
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

  async #maySurvive(key: RecoveryKey): Promise<boolean> {
    const { encrypted } = this.#options;
    await encrypted.share();
    if (this.isPlanted || encrypted.has(deriveUsageMarker(key))) return false;
    const recipients = await this.#options.listRecipients();
    return key.knownBy.length > 0 && key.knownBy.every((each) => recipients.includes(each));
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

  #listOwnWith(publicKey: string): string[] {
    const { own = [] } = this.#options.getRecord();
    return [...own.filter((each) => each !== publicKey), publicKey].slice(-OWN_MAX);
  }

  async #save(change: RecoveryRecord): Promise<void> {
    const before = { retired: [], ...this.#options.getRecord() };
    const record = { ...before, ...change };
    if (JSON.stringify(record) !== JSON.stringify(before)) await this.#options.save(record);
  }
}
