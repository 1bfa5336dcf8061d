import type { EndToEnd } from '@parley/sdk';
import type { LazyEndToEnd } from '@parley/sdk/lazy-e2ee';
import { useContext, useEffect, useState } from 'react';
import { EncryptionContext } from '@parley/react/internal/encryption/use-encryption.ts';

/** Loads the encryption code in this tab, for controls that call it synchronously. Returns false until it has loaded. */
export function useEncryptionCode(isNeeded: boolean): boolean {
  const endToEnd: (EndToEnd & Partial<LazyEndToEnd>) | undefined = useContext(EncryptionContext);
  const [isLoaded, setLoaded] = useState(false);
  useEffect(() => {
    if (isNeeded) void endToEnd?.load?.().then(() => setLoaded(true));
  }, [endToEnd, isNeeded]);
  return isLoaded || endToEnd?.load === undefined;
}
