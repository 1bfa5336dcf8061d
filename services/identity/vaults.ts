/**
 * Vaults hold data that is shared by an account's devices and that the server cannot decrypt. Writes are conditional on
 * the entry's version, so that devices do not overwrite each other's changes. When a device is removed, its entries are
 * removed too.
 */
import { ParleyError } from '../../core/errors.ts';
import type { DeviceId } from '../../core/ids.ts';
import type { Caller } from './contract.ts';
import type { GetVaultRequest, VaultEntry, VaultPage } from './key-types.ts';
import { badFieldError, checkSize } from './key-rules.ts';
import type { VaultStore } from './key-stores.ts';
import { parseDeviceId } from './new-ids.ts';
import type { DeviceStore } from './ports.ts';

interface VaultsOptions {
  readonly store: VaultStore;
  readonly devices: Pick<DeviceStore, 'findDevice'>;
  /** The limit for all of an account's entries combined. */
  readonly limits: { readonly vaultBytesMax: number };
}

const NAME = /^[a-zA-Z0-9._/-]{1,100}$/;
const PREFIX = /^[a-zA-Z0-9._/-]{0,100}$/;
const OF_DEVICE = /^(?:device|keys)\/(.*)$/;
/**
 * Binary data grows by a third when encoded in JSON. With this limit, an entry still fits in a frame and in a request
 * on every transport.
 */
const ENTRY_BYTES_MAX: number = 190 * 1024;
const NAMES_MAX = 50;
const PAGE_MAX = 200;
const PAGE_BYTES_MAX: number = 384 * 1024;

export class Vaults {
  readonly #options: VaultsOptions;

  constructor(options: VaultsOptions) {
    this.#options = options;
  }

  /** Returns the entry's new version, or 0 if it was deleted. */
  async put(caller: Caller, entry: VaultEntry): Promise<{ readonly version: number }> {
    const { store, limits } = this.#options;
    const { vaultBytesMax: bytesMax } = limits;
    const { name, sealed, version } = entry;
    checkName(name, 'name');
    if (version < 0) throw badFieldError('version', 'is negative');
    checkSize(sealed, ENTRY_BYTES_MAX, 'sealed');
    const deviceId = await this.#findDevice(caller, name);
    const put = { userId: caller.userId, name, sealed, version, deviceId, bytesMax };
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
    if (names.length > NAMES_MAX)
      throw badFieldError('names', `must have at most ${NAMES_MAX} entries`);
    for (const [i, name] of names.entries()) checkName(name, `names[${i}]`);
    if (!PREFIX.test(prefix)) throw badFieldError('prefix', 'is not a valid name prefix');
    if (names.length > 0 && prefix !== '')
      throw badFieldError('prefix', 'cannot be combined with names');
    if (!PREFIX.test(pageToken))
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
  if (!NAME.test(name))
    throw badFieldError(field, 'must have 1 to 100 characters from a-z A-Z 0-9 . _ / -');
}
