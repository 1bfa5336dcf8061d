/** Signs devices out. */
import type { Devices } from '../../account-interface.ts';
import type { EndToEnd } from '../../e2ee/e2ee-interface.ts';
import type { Device, Session } from '../../protocol/contract.ts';

interface RevokeOptions {
  readonly devices: Devices;
  /** All of the account's sessions. */
  readonly sessions: readonly Session[];
  readonly ended: readonly Session[];
}

export async function revokeSessions({ devices, ended }: RevokeOptions): Promise<void> {
  await Promise.all(ended.map(({ sessionId }) => devices.revoke(sessionId)));
}

/**
 * Removes the sessions' devices, because a device that is merely signed out would still receive the account's future
 * keys. Returns the IDs of the removed devices. Rejects only if every removal fails.
 */
export async function removeDevices({
  devices,
  sessions,
  ended,
}: RevokeOptions): Promise<readonly string[]> {
  const here = sessions.find(({ current }) => current === true)?.deviceId;
  const others = new Set(ended.map(({ deviceId }) => deviceId).filter((id) => id !== here));
  // For older sessions on this device, end the session but don't remove the device.
  const older = ended.filter(({ deviceId }) => deviceId === here);
  await revokeSessions({ devices, sessions, ended: older });
  const removals = await Promise.allSettled([...others].map((id) => removeDevice(devices, id)));
  const removed = [...others].filter((_, i) => removals[i]?.status === 'fulfilled');
  const failed = removals.find((each) => each.status === 'rejected');
  if (failed !== undefined && removed.length === 0) throw failed.reason;
  return removed;
}

/** If the server no longer recognizes a key holder, treat it as removed. */
async function removeDevice(devices: Devices, id: string): Promise<void> {
  try {
    await devices.remove(id);
  } catch (error) {
    if ((error as { reason?: unknown }).reason !== 'DEVICE_UNKNOWN') throw error;
  }
}

export async function listSessions(
  devices: Devices,
  endToEnd: EndToEnd | undefined,
): Promise<readonly Session[]> {
  const sessions = await devices.sessions();
  const holders = (await endToEnd?.keyHolders()) ?? [];
  return withKeyHolders(sessions, holders, holders.length > 0 ? await devices.list() : []);
}

/** Adds an entry (with no session ID) for each device that holds keys but is not signed in. */
export function withKeyHolders(
  sessions: readonly Session[],
  holders: readonly string[],
  devices: readonly Device[],
): readonly Session[] {
  const signedOut = holders.filter((id) => sessions.every(({ deviceId }) => deviceId !== id));
  const entries = signedOut.map((deviceId) => {
    const { name = '', platform = '' } = devices.find((each) => each.deviceId === deviceId) ?? {};
    return { sessionId: '', deviceId, deviceName: name, platform };
  });
  return [...sessions, ...entries];
}
