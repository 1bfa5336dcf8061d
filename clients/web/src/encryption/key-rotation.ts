/** Rotates an account's keys after one of its devices is signed out. An interrupted rotation stays pending on this device. */
import type { EndToEnd } from '@parley/sdk';

const KEY = 'parley.key-change';

/** Tracked per account, so that another account that signs in here later keeps its keys and recovery code. */
export function isRotationPending(userId: string): boolean {
  return localStorage.getItem(`${KEY}.${userId}`) === 'due';
}

/** A locked device cannot rotate the keys, so the rotation is deferred until the device is unlocked. */
export function markRotationPending(userId: string): void {
  localStorage.setItem(`${KEY}.${userId}`, 'due');
}

/** The ids of devices that were removed, or `others` to remove all other devices first. */
export type RemovedDevices = readonly string[] | 'others';

export async function rotateKeys(
  endToEnd: EndToEnd,
  userId: string,
  removed: RemovedDevices = [],
): Promise<void> {
  markRotationPending(userId);
  if (removed === 'others') await endToEnd.removeOtherDevices();
  else await endToEnd.changeKeys(removed);
  localStorage.removeItem(`${KEY}.${userId}`);
}
