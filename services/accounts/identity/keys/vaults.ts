/**
 * Vaults hold data that is shared by an account's devices and that the server cannot decrypt. Writes are conditional on
 * the entry's version, so that devices do not overwrite each other's changes. When a device is removed, its entries are
 * removed too.
 */
import { badField } from '../../../../api/validation/field-errors.ts';
import type { Clock } from '../../../../core/clock.ts';
import { ParleyError } from '../../../../core/errors.ts';
import {
  VAULT_NAME_PATTERN,
  VAULT_PREFIX_PATTERN,
  VAULT_ENTRY_BYTES_MAX,
  VAULT_NAMES_MAX,
} from '../../../../core/rules/field-limits.ts';
import type { DeviceId } from '../../../../core/ids.ts';
import { PACKAGES, usesOlderKey } from '../../../../core/portable/vault-entry.ts';
import type { PgDevices } from '../sessions/pg-devices.ts';
import type { PgVaults } from './pg-vaults.ts';
import type { Caller } from '../contract.ts';
import type { GetVaultRequest, VaultEntry, VaultPage } from './key-types.ts';
import { checkSize } from './key-rules.ts';
import { parseDeviceId } from '../new-ids.ts';

interface VaultsOptions {
  readonly store: PgVaults;
  readonly devices: Pick<PgDevices, 'findDevice'>;
  readonly clock: Clock;
  /** The limit for all of an account's entries combined. */
  readonly limits: { readonly vaultBytesMax: number };
}

const OF_DEVICE = /^(?:device|keys|capable|handover)\/(.*)$/;
const PAGE_MAX = 200;
const PAGE_BYTES_MAX: number = 384 * 1024;

export class Vaults {
  readonly #options: VaultsOptions;

  constructor(options: VaultsOptions) {
    this.#options = options;
  }

  /** Returns the entry's new version, or 0 if it was deleted. */
  async put(caller: Caller, entry: VaultEntry): Promise<{ readonly version: number }> {
    const { store, limits, clock } = this.#options;
    const { vaultBytesMax: bytesMax } = limits;
    const { name, sealed, version } = entry;
    checkName(name, 'name');
    if (version < 0) throw badField('version', 'is negative');
    checkSize(sealed, VAULT_ENTRY_BYTES_MAX, 'sealed');
    const deviceId = await this.#findDevice(caller, name);
    if (name === PACKAGES) await this.#checkKeyIsCurrent(caller, entry);
    const put = {
      userId: caller.userId,
      name,
      sealed,
      version,
      deviceId,
      bytesMax,
      nowMs: clock.nowMs(),
    };
    const written = await store.putEntry(put);
    if (written !== undefined) return { version: sealed.length === 0 ? 0 : written };
    const found = await store.diagnosePut(put);
    // This is a retry of a call whose response was lost.
    if (found.isWritten) return { version: found.version };
    if (found.version === version && !found.hasRoom)
      throw new ParleyError('QUOTA_EXCEEDED', `a vault can hold at most ${bytesMax} bytes`);
    throw new ParleyError('VERSION_CONFLICT', 'the entry was changed concurrently: read it again', {
      version: found.version,
    });
  }

  async get(caller: Caller, request: GetVaultRequest): Promise<VaultPage> {
    const { names, prefix, pageToken } = request;
    if (names.length > VAULT_NAMES_MAX)
      throw badField('names', `must have at most ${VAULT_NAMES_MAX} entries`);
    for (const [i, name] of names.entries()) checkName(name, `names[${i}]`);
    if (!VAULT_PREFIX_PATTERN.test(prefix)) throw badField('prefix', 'is not a valid name prefix');
    if (names.length > 0 && prefix !== '')
      throw badField('prefix', 'cannot be combined with names');
    if (!VAULT_PREFIX_PATTERN.test(pageToken))
      throw new ParleyError('BAD_PAGE_TOKEN', 'this page token is not valid for this list');
    const { entries, hasMore } = await this.#options.store.listEntries({
      userId: caller.userId,
      names,
      prefix,
      after: pageToken,
      limit: PAGE_MAX,
      bytesMax: PAGE_BYTES_MAX,
    });
    return { entries, nextPageToken: hasMore ? (entries.at(-1)?.name ?? '') : '' };
  }

  /**
   * Overwriting `packages` after another device has encrypted it with a newer key would destroy the private keys of
   * published key packages. If the entry changes after this check, the write fails anyway.
   */
  async #checkKeyIsCurrent(caller: Caller, { name, sealed }: VaultEntry): Promise<void> {
    const [stored] = (await this.get(caller, { names: [name], prefix: '', pageToken: '' })).entries;
    if (stored === undefined || !usesOlderKey(sealed, stored.sealed)) return;
    throw new ParleyError(
      'VERSION_CONFLICT',
      'another device has changed the keys: read the new keys, and encrypt the entry with them',
      { version: stored.version },
    );
  }

  /** Returns the device that the name refers to. The device must belong to the caller. */
  async #findDevice({ userId }: Caller, name: string): Promise<DeviceId | undefined> {
    const [, id] = OF_DEVICE.exec(name) ?? [];
    if (id === undefined) return undefined;
    const deviceId = parseDeviceId(id, 'name');
    if ((await this.#options.devices.findDevice(userId, deviceId)) !== undefined) return deviceId;
    throw new ParleyError('DEVICE_UNKNOWN', 'you have no device with this id');
  }
}

function checkName(name: string, field: string): void {
  if (!VAULT_NAME_PATTERN.test(name))
    throw badField(field, 'must have 1 to 100 characters from a-z A-Z 0-9 . _ / -');
}
