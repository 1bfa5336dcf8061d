/**
 * Rotates an account's keys after one of its devices is signed out. If the rotation is interrupted, it remains pending
 * on this device.
 */
import type { EndToEnd } from '@parley/sdk';

const KEY = 'parley.key-change';

/** This is tracked per account, so that a different account that signs in here later does not lose its keys and recovery key. */
export function isRotationPending(userId: string): boolean {
  return localStorage.getItem(`${KEY}.${userId}`) === 'due';
}

/** A locked device cannot rotate the keys, so the rotation is deferred until the device is unlocked. */
export function markRotationPending(userId: string): void {
  localStorage.setItem(`${KEY}.${userId}`, 'due');
}

/** The IDs of the devices that were removed, or `others` to remove all other devices first. */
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
