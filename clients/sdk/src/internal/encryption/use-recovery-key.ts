/** Hooks that keep the user from ending up without a saved recovery key. */
import { useCallback, useEffect, useRef, useState } from 'react';
import type { EndToEnd } from '../../e2ee/e2ee-interface.ts';
import { useConnection, useMe, useStore } from '../../react.ts';
import { isRotationPending, type RemovedDevices, type RotationStorage } from './key-rotation.ts';
import { usePolling } from './use-linking.ts';

export interface RecoveryOutlook {
  /** Disable the action while this is `checking`, so that a warning always comes first. */
  readonly status: 'no-key' | 'checking' | 'kept' | 'at-risk';
  /** Keeps a key that is at risk. Rejects with BAD_FIELD if the code is wrong. */
  readonly confirm: (code: string) => Promise<void>;
}

const POLL_MS = 10_000;

/** Predicts what removing these devices does to the recovery key. */
export function useRecoveryOutlook(
  endToEnd: EndToEnd | undefined,
  removed: RemovedDevices,
): RecoveryOutlook {
  const { phase, hasRecovery = false } = useStore(endToEnd?.state) ?? {};
  const isOnline = useIsOnline();
  const [confirmations, setConfirmations] = useState(0);
  const load = useCallback(
    async () => endToEnd?.wouldInvalidateRecovery(removed),
    [endToEnd, String(removed), phase, confirmations],
  );
  const result = usePolling(hasRecovery ? load : undefined, () => POLL_MS);
  const confirm = async (code: string): Promise<void> => {
    await endToEnd?.confirmRecoveryCode(code);
    setConfirmations((count) => count + 1);
  };
  if (!hasRecovery) return { status: 'no-key', confirm };
  if (result === undefined && isOnline) return { status: 'checking', confirm };
  return { status: result?.value === false ? 'kept' : 'at-risk', confirm };
}

/**
 * Calls `onLost` when the recovery key stops working while this device has the keys, as after a password reset.
 * `isOwnAction` is true if the user has removed a device or changed the password on this device.
 */
export function useRecoveryLoss(
  endToEnd: EndToEnd | undefined,
  storage: RotationStorage | undefined,
  onLost: (isOwnAction: boolean) => void,
): void {
  const { userId } = useMe();
  const latest = useRef({ storage, onLost });
  useEffect(() => {
    latest.current = { storage, onLost };
  });
  useEffect(() => {
    if (endToEnd === undefined) return undefined;
    let previous = endToEnd.state.get();
    return endToEnd.state.subscribe(() => {
      const [before, now] = [previous, endToEnd.state.get()];
      previous = now;
      if (before.phase !== 'ready' || before.recoveryProblem === 'invalidated') return;
      if (now.phase !== 'ready' || now.recoveryProblem !== 'invalidated') return;
      const { storage: stored, onLost: notify } = latest.current;
      const isOwnAction = stored !== undefined && isRotationPending(stored, userId);
      if (isOwnAction || before.hasRecovery) notify(isOwnAction);
    });
  }, [endToEnd, userId]);
}

/** Key changes wait for a connection, so a screen must let the user leave while this is false. */
export function useIsOnline(): boolean {
  const { phase } = useConnection();
  return phase === 'live' || phase === 'catching-up';
}
