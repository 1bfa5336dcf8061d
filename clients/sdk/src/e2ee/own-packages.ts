/**
 * The key packages that other users need to add this account to their groups. The private keys are stored in the vault
 * before the packages are uploaded, so that every device can join any group that the account is added to.
 */
import type { HostPort } from '../host.ts';
import { fromBase64, toBase64 } from '../media/bytes.ts';
import { getReason } from '../protocol/errors.ts';
import { encodeJson } from './device-keys.ts';
import type { Account, Groups, PackageKeys } from './group.ts';
import { arePackagesLow } from './key-upkeep.ts';
import type { Bytes } from './suite.ts';
import {
  type Call,
  decryptEntry,
  encryptEntry,
  type Vault,
  type VaultEntry,
  type VaultKey,
} from './vault.ts';

export const PACKAGES = 'packages';
const DAY_MS = 86_400_000;
/** How long a key package can be claimed for. Each device creates new packages well before they expire. */
const GOOD_MS: number = 2 * 365 * DAY_MS;
/** By the time a package is dropped, all devices know about the claim that used it. */
const KEPT_MAX = 300;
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
}

type StoredPackage = readonly [ref: string, initKey: string, leafKey: string, keyNumber: number];

export class OwnPackages {
  readonly #options: OwnPackagesOptions;
  #packages: readonly OwnPackage[] = [];
  /** The version of the vault entry that the packages were read from. */
  #version = 0;

  constructor(options: OwnPackagesOptions) {
    this.#options = options;
  }

  get held(): readonly OwnPackage[] {
    return this.#packages;
  }

  isLow(left: number): boolean {
    return arePackagesLow(left, this.#options.packagesMax);
  }

  async take(entry: VaultEntry | undefined, keys: readonly VaultKey[]): Promise<void> {
    if (entry === undefined || entry.version === this.#version) return;
    const open = await decryptEntry(entry, keys);
    if (open === undefined) return;
    this.#version = entry.version;
    const kept = JSON.parse(new TextDecoder().decode(open)) as readonly StoredPackage[];
    this.#packages = kept.map(([ref, initKey, leafKey, keyNumber]) => ({
      ref: fromBase64(ref),
      initKey: fromBase64(initKey),
      leafKey: fromBase64(leafKey),
      keyNumber,
    }));
  }

  /** `all` creates enough packages to displace all existing ones. `reset` creates packages for a new account key. */
  async generate(
    account: Account,
    keys: readonly VaultKey[],
    which: 'more' | 'all' | 'reset',
  ): Promise<void> {
    const { groups, host, call, packagesMax } = this.#options;
    const count = which === 'all' ? packagesMax : Math.ceil(packagesMax / 3);
    const [newest] = keys;
    if (newest === undefined) return;
    const endTimeMs = Math.max(host.nowMs(), Date.now()) + GOOD_MS;
    const made: { open: Bytes; keys: PackageKeys }[] = [];
    for (let i = 0; i <= count; i++) made.push(await groups.createPackage(account, endTimeMs));
    const own = made.map((each) => ({ ...each.keys, keyNumber: newest.number }));
    await this.#save(own, keys, which === 'reset' ? undefined : toBase64(account.publicKey));
    const [last, ...packages] = made.map(({ open }) => toBase64(open));
    await call('Keys.Put', {
      accountKey: toBase64(account.publicKey),
      packages,
      lastPackage: last,
      ...(which === 'reset' ? { replace: true } : {}),
    });
  }

  /** If `accountKey` is given, overwrites the packages of another key only while `accountKey` is the published one. */
  async #save(
    made: readonly OwnPackage[],
    keys: readonly VaultKey[],
    accountKey: string | undefined,
  ): Promise<void> {
    const { vault, call } = this.#options;
    for (let tries = 1; ; tries++) {
      const entry = (await vault.read(PACKAGES)).get(PACKAGES);
      await this.take(entry, keys);
      const isForeign = entry !== undefined && entry.version !== this.#version;
      if (isForeign && accountKey !== undefined) await call('Keys.Put', { accountKey });
      const held = [...this.#packages, ...made].slice(-KEPT_MAX);
      const kept = held.map(({ ref, initKey, leafKey, keyNumber }): StoredPackage => {
        return [toBase64(ref), toBase64(initKey), toBase64(leafKey), keyNumber];
      });
      const sealed = await encryptEntry(PACKAGES, encodeJson(kept), keys[0] as VaultKey);
      try {
        this.#version = await vault.put(PACKAGES, sealed, entry?.version ?? 0);
        this.#packages = held;
        return;
      } catch (error) {
        if (getReason(error) !== 'VERSION_CONFLICT' || tries === TRIES_MAX) throw error;
      }
    }
  }
}
