/**
 * Rotates an account's keys after one of its devices is signed out. If the rotation is interrupted, it remains pending
 * on this device.
 */
import type { EndToEnd } from '../../e2ee/e2ee-interface.ts';

const KEY = 'parley.key-change';

/** The part of `localStorage` that remembers a pending rotation. */
export interface RotationStorage {
  getItem(key: string): string | null;
  setItem(key: string, value: string): void;
  removeItem(key: string): void;
}

/** This is tracked per account, so that a different account that signs in here later does not lose its keys and recovery key. */
export function isRotationPending(storage: RotationStorage, userId: string): boolean {
  return storage.getItem(`${KEY}.${userId}`) === 'due';
}

/** A locked device cannot rotate the keys, so the rotation is deferred until the device is unlocked. */
export function markRotationPending(storage: RotationStorage, userId: string): void {
  storage.setItem(`${KEY}.${userId}`, 'due');
}

/** The IDs of the devices that were removed, or `others` to remove all other devices first. */
export type RemovedDevices = readonly string[] | 'others';

export async function rotateKeys(
  endToEnd: EndToEnd,
  storage: RotationStorage,
  userId: string,
  removed: RemovedDevices = [],
): Promise<void> {
  markRotationPending(storage, userId);
  if (removed === 'others') await endToEnd.removeOtherDevices();
  else await endToEnd.changeKeys(removed);
  storage.removeItem(`${KEY}.${userId}`);
}
