import { useUnlockIfUnused as useShared } from '@parley/sdk/internal';
import { useContext } from 'react';
import { EncryptionContext } from '@parley/react/internal/encryption/use-encryption.ts';

/** Unlocks this device if the account has never used its keys. Returns true until the device's phase is up to date. */
export function useUnlockIfUnused(isNeeded: boolean): boolean {
  const endToEnd = useContext(EncryptionContext);
  return useShared(isNeeded ? endToEnd : undefined);
}
