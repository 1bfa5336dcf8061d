import { useEffect } from 'react';
import type { EndToEnd } from '../../e2ee/e2ee-interface.ts';
import { useMe, useStore } from '../../react.ts';
import { isRotationPending, rotateKeys, type RotationStorage } from './key-rotation.ts';

/** Resumes an interrupted key rotation once the device is unlocked and `storage` is defined. */
export function usePendingRotation(
  endToEnd: EndToEnd | undefined,
  storage: RotationStorage | undefined,
): void {
  const { userId } = useMe();
  const isReady = useStore(endToEnd?.state)?.phase === 'ready' && storage !== undefined;
  // The effect must not depend on `storage`, because the app replaces that object when a rotation starts.
  useEffect(() => {
    if (isReady && endToEnd && isRotationPending(storage, userId))
      rotateKeys(endToEnd, storage, userId).catch(() => undefined);
  }, [isReady, endToEnd, userId]);
}
