/**
 * Revokes other devices' access to end-to-end encryption after a password change or reset. The server cannot rotate the
 * keys itself, so it removes the devices that hold them and leaves a rotation request in the vault for the next device
 * that has keys.
 */
import { decodeId, type DeviceId, type UserId } from '../../../core/ids.ts';
import type { PgDevices } from './adapters/pg-devices.ts';
import type { PgVaults } from './adapters/pg-vaults.ts';

export interface KeyRotationStores {
  readonly vaults: PgVaults;
  readonly devices: Pick<PgDevices, 'removeDevice'>;
}

const ROTATE = 'rotate';
const PAGE = { limit: 200, bytesMax: Number.MAX_SAFE_INTEGER } as const;

/** Call this after revoking the sessions. It is idempotent, and does nothing for an account without keys. */
export async function removeKeyHolders(
  { vaults, devices }: KeyRotationStores,
  userId: UserId,
  keptDeviceId?: DeviceId,
): Promise<void> {
  const names = new Set<string>();
  for (let after = '', hasMore = true; hasMore; ) {
    const page = await vaults.listEntries({ userId, names: [], prefix: 'device/', after, ...PAGE });
    for (const { name } of page.entries) names.add(name);
    after = page.entries.at(-1)?.name ?? '';
    hasMore = page.hasMore;
  }
  if (names.size === 0) return;
  // Using version 0 means that an existing request is left unchanged. The quota is bypassed so that a full vault cannot
  // block the request.
  const request = { name: ROTATE, sealed: Uint8Array.of(1), version: 0, deviceId: undefined };
  const requestRotation = (): Promise<unknown> =>
    vaults.putEntry({ userId, ...request, bytesMax: Number.MAX_SAFE_INTEGER });
  // The first request ensures that rotation happens even after a crash. The second covers the case where a device
  // rotated the keys before all other devices were removed.
  await requestRotation();
  for (const name of names) {
    const deviceId = name.slice('device/'.length);
    if (isDeviceId(deviceId) && deviceId !== keptDeviceId)
      await devices.removeDevice(userId, deviceId);
  }
  await requestRotation();
}

function isDeviceId(text: string): text is DeviceId {
  return decodeId('dev', text) !== undefined;
}
