/**
 * Revokes other devices' access to end-to-end encryption after a password change or reset. The server cannot rotate the
 * keys itself, so it removes the devices that hold them and leaves a rotation request in the vault for the next device
 * that has keys.
 */
import { hex } from '../../../../core/bytes.ts';
import { decodeId, type DeviceId, type UserId } from '../../../../core/ids.ts';
import type { PgDevices } from '../sessions/pg-devices.ts';
import type { PgVaults } from './pg-vaults.ts';

export interface KeyRotationStores {
  readonly vaults: PgVaults;
  readonly devices: Pick<PgDevices, 'removeDevice'>;
}

const ROTATE = 'rotate';
const KEY_BYTES = 32;
const PAGE = { limit: 200, bytesMax: Number.MAX_SAFE_INTEGER } as const;

/** Call this after revoking the sessions. It is idempotent, and does nothing for an account without keys. */
export async function removeKeyHolders(
  { vaults, devices }: KeyRotationStores,
  userId: UserId,
  keptDeviceId?: DeviceId,
): Promise<void> {
  const holders = await listDeviceKeys(vaults, userId);
  if (holders.size === 0) return;
  // Using version 0 means that an existing request is left unchanged. The quota is bypassed so that a full vault cannot
  // block the request.
  const request = { name: ROTATE, sealed: Uint8Array.of(1), version: 0, deviceId: undefined };
  const requestRotation = (): Promise<unknown> =>
    vaults.putEntry({ userId, ...request, bytesMax: Number.MAX_SAFE_INTEGER, nowMs: 0 });
  // The first request ensures that rotation happens even after a crash. The second covers the case where a device
  // rotated the keys before all other devices were removed.
  await requestRotation();
  for (const deviceId of holders.keys())
    if (isDeviceId(deviceId) && deviceId !== keptDeviceId)
      await devices.removeDevice(userId, deviceId);
  await requestRotation();
}

/** Returns the other IDs under which this device has published its key. A device can get a new ID when it signs in again. */
export async function listOtherIds(
  vaults: PgVaults,
  userId: UserId,
  deviceId: DeviceId,
): Promise<readonly DeviceId[]> {
  const keys = await listDeviceKeys(vaults, userId);
  const own = keys.get(deviceId);
  return [...keys.keys()]
    .filter(isDeviceId)
    .filter((id) => id !== deviceId && keys.get(id) === own);
}

/** Maps the ID in each `device/…` entry to the public key that the entry starts with. */
async function listDeviceKeys(vaults: PgVaults, userId: UserId): Promise<Map<string, string>> {
  const keys = new Map<string, string>();
  for (let after = '', hasMore = true; hasMore;) {
    const page = await vaults.listEntries({ userId, names: [], prefix: 'device/', after, ...PAGE });
    for (const { name, sealed } of page.entries)
      keys.set(name.slice('device/'.length), hex(sealed.subarray(0, KEY_BYTES)));
    after = page.entries.at(-1)?.name ?? '';
    hasMore = page.hasMore;
  }
  return keys;
}

function isDeviceId(text: string): text is DeviceId {
  return decodeId('dev', text) !== undefined;
}
