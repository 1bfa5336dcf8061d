/** Checks whether the user has another device that could be used to link this one. */
import type { Devices } from '../../account-interface.ts';
import type { EndToEnd } from '../../e2ee/e2ee-interface.ts';

/** A device without a session does not count, because signing out on a device deletes its keys. */
export async function hasOtherLinkedDevice(
  devices: Pick<Devices, 'sessions'>,
  endToEnd: Pick<EndToEnd, 'keyHolders' | 'waitingDevices'>,
): Promise<boolean> {
  const [sessions, holders, waiting] = await Promise.all([
    devices.sessions(),
    endToEnd.keyHolders(),
    // A device that signed out and back in is still listed as a key holder.
    endToEnd.waitingDevices(),
  ]);
  const here = sessions.find(({ current }) => current === true)?.deviceId;
  return sessions.some(
    ({ deviceId }) =>
      deviceId !== here && holders.includes(deviceId) && !waiting.includes(deviceId),
  );
}
