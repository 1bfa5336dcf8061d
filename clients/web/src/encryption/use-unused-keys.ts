import { useContext, useEffect, useState } from 'react';
import {
  EncryptionContext,
  useHasEncryptedChats,
} from '@parley/react/internal/encryption/use-encryption.ts';

/** Unlocks this device if the account has never used its keys. Returns true until the device's phase is up to date. */
export function useUnlockIfUnused(isNeeded: boolean): boolean {
  const endToEnd = useContext(EncryptionContext);
  const shouldTry = !useHasEncryptedChats() && isNeeded && endToEnd !== undefined;
  const [isDone, setDone] = useState(false);
  useEffect(() => {
    setDone(false);
    // After a failure, the device stays locked and can be linked.
    const finish = (): void => setDone(true);
    if (shouldTry) endToEnd?.unlockIfUnused().then(finish, finish);
  }, [endToEnd, shouldTry]);
  return shouldTry && !isDone;
}
