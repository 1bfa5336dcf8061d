/** Finds the user's signed-in devices that are waiting to be linked. */
import type { Client } from '../../client-interface.ts';
import type { EndToEnd } from '../../e2ee/e2ee-interface.ts';

export interface WaitingDevice {
  readonly deviceId: string;
  /** Empty if the device did not provide a name. */
  readonly name: string;
}

/** If `code` is given, returns only the device that is waiting with that code. */
export async function findWaitingDevices(
  client: Client,
  endToEnd: EndToEnd,
  code?: string,
): Promise<WaitingDevice[]> {
  const ids = await endToEnd.waitingDevices(code);
  if (ids.length === 0) return [];
  const sessions = await client.devices.sessions();
  return ids.flatMap((deviceId) => {
    const session = sessions.find((each) => each.deviceId === deviceId);
    if (session === undefined) return [];
    return [{ deviceId, name: session.deviceName || session.platform || '' }];
  });
}
