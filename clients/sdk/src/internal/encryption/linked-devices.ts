/** Lists the user's other devices that were linked. Any of them may have lost its keys without notifying the server. */
import type { Devices } from '../../account-interface.ts';
import type { EndToEnd } from '../../e2ee/e2ee-interface.ts';

export interface LinkedDevice {
  readonly deviceId: string;
  /** Empty if the device did not provide a name. */
  readonly name: string;
  /** 0 if the server does not know. */
  readonly lastUsedMs: number;
  /** Signing out on a device deletes its keys, but an expired session does not. */
  readonly isSignedIn: boolean;
}

/** Returns the most recently used device first. Also updates `endToEnd.state`. */
export async function listLinkedDevices(
  devices: Pick<Devices, 'sessions' | 'list'>,
  endToEnd: Pick<EndToEnd, 'keyHolders'>,
): Promise<readonly LinkedDevice[]> {
  const [sessions, known, holders] = await Promise.all([
    devices.sessions(),
    devices.list(),
    endToEnd.keyHolders('current'),
  ]);
  const here = sessions.find(({ current }) => current === true)?.deviceId;
  return known
    .filter(({ deviceId }) => deviceId !== here && holders.includes(deviceId))
    .map(({ deviceId, name, platform, lastSeenTimeMs = 0 }) => {
      const own = sessions.filter((session) => session.deviceId === deviceId);
      return {
        deviceId,
        name: name || platform || '',
        lastUsedMs: Math.max(lastSeenTimeMs, ...own.map((each) => each.lastSeenTimeMs ?? 0)),
        isSignedIn: own.length > 0,
      };
    })
    .sort((a, b) => b.lastUsedMs - a.lastUsedMs);
}
