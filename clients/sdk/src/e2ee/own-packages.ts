/**
 * The key packages that other users need to add this account to their groups. The private keys are stored in the vault
 * before the packages are uploaded, so that every device can join any group that the account is added to. The exception
 * is `DeviceRecord.firstPackages`.
 */
import { PACKAGES } from '../../../../core/portable/vault-entry.ts';
import type { HostPort } from '../host.ts';
import { fromBase64, toBase64 } from '../media/bytes.ts';
import { ClientError, getReason } from '../protocol/errors.ts';
import { encodeJson } from './device-keys.ts';
import type { Account, Groups, PackageKeys } from './group.ts';
import { arePackagesLow, DAY_MS } from './key-upkeep.ts';
import type { Bytes } from './suite.ts';
import {
  type Call,
  decryptEntry,
  encryptEntry,
  getRotatedKeyNumber,
  readKeyNumber,
  type Vault,
  type VaultEntry,
  type VaultKey,
} from './vault.ts';
import { ignoreConflict } from './vault-retries.ts';

export { PACKAGES };

/** How long a key package can be claimed for. Each device creates new packages well before they expire. */
const GOOD_MS: number = 2 * 365 * DAY_MS;
/** By the time a package is dropped, all devices know about the claim that used it. */
const OUTDATED_MAX = 300;
/** SDKs up to 0.6.0 read only one page, which must fit all packages and the account's other large entries. */
const CURRENT_MAX = 400;
/** The server ignores a repeated package for a day after it was claimed. */
const REUSE_MS = 3_600_000;
const TRIES_MAX = 5;

export interface OwnPackage extends PackageKeys {
  /**
   * The number of the vault key that was current when the package was created. Any device that has been removed since
   * then still has access to the package.
   */
  readonly keyNumber: number;
}

interface OwnPackagesOptions {
  readonly call: Call;
  readonly vault: Vault;
  readonly groups: Groups;
  readonly host: HostPort;
  /** The number of packages that the server keeps. */
  readonly packagesMax: number;
  /** Sorted newest first. */
  getKeys(): readonly VaultKey[];
  /** Accepts the vault keys that other devices have sent. */
  receiveKeys(): Promise<unknown>;
}

interface PackagesChange {
  readonly added?: readonly StoredPackage[];
  /** Base64 references. */
  readonly deleted?: readonly string[];
  /** Set for the first packages of an account key, before or after it is published. They replace those of the former key. */
  readonly newAccountKey?: 'unpublished' | 'published';
}

export type StoredPackage = readonly [
  ref: string,
  initKey: string,
  leafKey: string,
  keyNumber: number,
];

export interface PackageBatch {
  /** The fields of `Keys.Put`. */
  readonly request: {
    readonly accountKey: string;
    readonly packages: readonly string[];
    readonly lastPackage: string;
  };
  readonly privateKeys: readonly StoredPackage[];
}

export class OwnPackages {
  readonly #options: OwnPackagesOptions;
  #packages: readonly OwnPackage[] = [];
  /** The version of the vault entry that the packages were read from. */
  #version = 0;
  /** The batch of a failed attempt. A new batch for each retry would displace the keys of published packages. */
  #unpublished: { purpose: string; timeMs: number; batch: PackageBatch } | undefined;

  constructor(options: OwnPackagesOptions) {
    this.#options = options;
  }

  get held(): readonly OwnPackage[] {
    return this.#packages;
  }

  isLow(left: number): boolean {
    return arePackagesLow(left, this.#options.packagesMax);
  }

  /** Returns the entry's packages, or undefined if this device cannot decrypt them. */
  async take(entry: VaultEntry | undefined): Promise<readonly OwnPackage[] | undefined> {
    if (entry === undefined || entry.version === this.#version) return this.#packages;
    const open = await decryptEntry(entry, this.#options.getKeys());
    if (open === undefined) return undefined;
    this.#version = entry.version;
    const kept = JSON.parse(new TextDecoder().decode(open)) as readonly StoredPackage[];
    this.#packages = kept.map(decodePackage);
    return this.#packages;
  }

  /**
   * `all` creates enough packages to displace all existing ones. `reset` creates packages for a new account key. `last`
   * replaces only the last-resort package. The private keys in `restored` are stored too.
   */
  async generate(
    account: Account,
    which: 'more' | 'all' | 'reset' | 'last',
    restored: readonly StoredPackage[] = [],
  ): Promise<void> {
    const [newest] = this.#options.getKeys();
    if (newest === undefined) return;
    const count = which === 'all' ? this.#options.packagesMax : which === 'last' ? 0 : undefined;
    const purpose = `${which} ${newest.number} ${toBase64(account.publicKey)}`;
    const timeMs = this.#options.host.nowMs();
    const failed = this.#unpublished;
    const attempt =
      failed?.purpose === purpose && Math.abs(timeMs - failed.timeMs) < REUSE_MS
        ? failed
        : { purpose, timeMs, batch: await this.createBatch(account, newest.number, count) };
    // A last-resort package that may have been handed out is no replacement.
    this.#unpublished = which === 'last' ? undefined : attempt;
    const { request, privateKeys } = attempt.batch;
    await this.store(request.accountKey, {
      added: [...restored, ...privateKeys],
      ...(which === 'reset' && { newAccountKey: 'unpublished' }),
    });
    await this.#options.call('Keys.Put', {
      ...request,
      ...(which === 'reset' ? { replace: true } : {}),
    });
    this.#unpublished = undefined;
    // In the meantime, a concurrent reset may have overwritten the entry, or other batches may have displaced this one.
    const stored = await this.take((await this.#options.vault.read(PACKAGES)).get(PACKAGES));
    const refs = new Set(stored?.map(({ ref }) => toBase64(ref)));
    if (privateKeys.every(([ref]) => refs.has(ref))) return;
    await this.store(request.accountKey, {
      added: privateKeys,
      ...(which === 'reset' && { newAccountKey: 'published' }),
    }).catch(ignoreConflict);
  }

  async createBatch(
    account: Account,
    keyNumber: number,
    count: number = Math.ceil(this.#options.packagesMax / 3),
  ): Promise<PackageBatch> {
    const { groups, host } = this.#options;
    const endTimeMs = Math.max(host.nowMs(), Date.now()) + GOOD_MS;
    const made: { open: Bytes; keys: PackageKeys }[] = [];
    for (let i = 0; i <= count; i++) made.push(await groups.createPackage(account, endTimeMs));
    const [lastPackage = '', ...packages] = made.map(({ open }) => toBase64(open));
    return {
      request: { accountKey: toBase64(account.publicKey), packages, lastPackage },
      privateKeys: made.map(({ keys }) => encodePackage({ ...keys, keyNumber })),
    };
  }

  /**
   * Applies a change to the vault's current packages. The entry holds the only copy of published private keys, so this
   * rejects with VERSION_CONFLICT if it is unreadable, unless an older vault key or a replaced account key wrote it.
   */
  async store(
    accountKey: string,
    { added = [], deleted = [], newAccountKey }: PackagesChange = {},
  ): Promise<void> {
    const { vault, call } = this.#options;
    const getNewest = (): VaultKey => this.#options.getKeys()[0] as VaultKey;
    for (let tries = 1; ; tries++) {
      const found = await vault.read(PACKAGES);
      const entry = found.get(PACKAGES);
      let stored = await this.take(entry);
      if (stored === undefined && newAccountKey !== 'unpublished') {
        await this.#options.receiveKeys();
        stored = await this.take(entry);
      }
      if (stored === undefined && newAccountKey !== 'unpublished') {
        const replaceable = getNewest().number - (newAccountKey === 'published' ? 0 : 1);
        if (readVaultNumber(found) > replaceable)
          throw new ClientError('VERSION_CONFLICT', 'another device is changing the keys');
        // Fails if another device has replaced the account key.
        await call('Keys.Put', { accountKey });
      }
      const replaced = new Set([...deleted, ...added.map(([ref]) => ref)]);
      const former = (stored ?? this.#packages).map(encodePackage);
      const kept = dropOldest(
        [...former.filter(([ref]) => !replaced.has(ref)), ...added],
        getRotatedKeyNumber(this.#options.getKeys()),
      );
      const sealed = await encryptEntry(PACKAGES, encodeJson(kept), getNewest());
      try {
        this.#version = await vault.put(PACKAGES, sealed, entry?.version ?? 0);
        this.#packages = kept.map(decodePackage);
        return;
      } catch (error) {
        if (getReason(error) !== 'VERSION_CONFLICT' || tries === TRIES_MAX) throw error;
      }
    }
  }
}

/** The server hands out the outdated packages until a rotation succeeds, so its failed attempts must not displace them. */
function dropOldest(packages: readonly StoredPackage[], rotatedKeyNumber: number): StoredPackage[] {
  const isOutdated = ([, , , keyNumber]: StoredPackage): boolean => keyNumber < rotatedKeyNumber;
  return [
    ...packages.filter(isOutdated).slice(-OUTDATED_MAX),
    ...packages.filter((each) => !isOutdated(each)).slice(-CURRENT_MAX),
  ];
}

/** Returns the number of the vault key that encrypts `packages`, or 0 if there is no such entry. */
export function readVaultNumber(found: ReadonlyMap<string, VaultEntry>): number {
  const packages = found.get(PACKAGES);
  return packages === undefined ? 0 : readKeyNumber(packages.sealed);
}

/** Whether `packages` is encrypted with a vault key that is missing from `keys` and not older than the newest of them. */
export async function lacksVaultKey(
  found: ReadonlyMap<string, VaultEntry>,
  keys: readonly VaultKey[],
): Promise<boolean> {
  const packages = found.get(PACKAGES);
  if (packages === undefined || readVaultNumber(found) < (keys[0]?.number ?? 1)) return false;
  return (await decryptEntry(packages, keys)) === undefined;
}

export function encodePackage({ ref, initKey, leafKey, keyNumber }: OwnPackage): StoredPackage {
  return [toBase64(ref), toBase64(initKey), toBase64(leafKey), keyNumber];
}

export function decodePackage([ref, initKey, leafKey, keyNumber]: StoredPackage): OwnPackage {
  return {
    ref: fromBase64(ref),
    initKey: fromBase64(initKey),
    leafKey: fromBase64(leafKey),
    keyNumber,
  };
}
