/** Decides what a user must know before an action that takes the keys from a device. */
import type { EncryptionState } from '../../e2ee/e2ee-interface.ts';
import type { RemovedDevices } from './key-rotation.ts';
import type { LinkedDevice } from './linked-devices.ts';

/** Signing out here, or signing out other devices. A password change signs out all `others`. */
export type KeyDeletion = 'sign-out' | RemovedDevices;

export type HistoryRisk =
  | 'none'
  /** The recovery key restores the history. */
  | 'needs-key'
  /** The history survives only if another linked device still has its keys. */
  | 'needs-device'
  /** This device may become the only one with the keys. */
  | 'only-here'
  /** This device is locked, but may still show messages from before another device reset the keys. */
  | 'local-copy'
  /** Nothing is known to restore the history. */
  | 'lost';

export interface KeySituation {
  readonly state: EncryptionState;
  readonly hasChats: boolean;
  /** Undefined while the list is loading or unavailable. */
  readonly devices: readonly LinkedDevice[] | undefined;
}

export function assessHistoryRisk(
  action: KeyDeletion,
  { state: { phase, hasRecovery }, hasChats, devices }: KeySituation,
): HistoryRisk {
  if (!hasChats || phase === 'off') return 'none';
  if (action === 'sign-out') {
    if (phase === 'locked') return 'local-copy';
    if (hasRecovery) return 'needs-key';
    return devices?.some(({ isSignedIn }) => isSignedIn) ? 'needs-device' : 'lost';
  }
  // A device that is signed out from here keeps its keys until a linked device rotates them.
  const affectsKeys =
    devices?.some(({ deviceId }) => action === 'others' || action.includes(deviceId)) ?? true;
  if (!affectsKeys || hasRecovery) return 'none';
  return phase === 'ready' ? 'only-here' : 'needs-device';
}
