import { useHasOtherLinkedDevice as useShared } from '@parley/sdk/internal';
import { useContext } from 'react';
import { EncryptionContext } from '@parley/react/internal/encryption/use-encryption.ts';

/** Polls while `isNeeded` is true. Returns undefined before the first response and after an error. */
export function useHasOtherLinkedDevice(isNeeded: boolean): boolean | undefined {
  const endToEnd = useContext(EncryptionContext);
  return useShared(isNeeded ? endToEnd : undefined);
}
