/** Loads the server's sign-up policy for a component. */
import { useEffect, useState } from 'react';
import { FALLBACK_POLICY, type SignupPolicy } from '@parley/sdk/internal';
import { fetchSignupPolicy } from './signup-policy.ts';

/** Kept short because the user is waiting for the page. */
const FALLBACK_AFTER_MS = 1_500;
const RETRY_MS = 5_000;

/** Returns undefined at first. If the server is slow or unreachable, returns the fallback until it responds. */
export function useSignupPolicy(): SignupPolicy | undefined {
  const [policy, setPolicy] = useState<SignupPolicy | undefined>(undefined);
  useEffect(() => {
    let isMounted = true;
    let timer = setTimeout(() => setPolicy(FALLBACK_POLICY), FALLBACK_AFTER_MS);
    const load = async (): Promise<void> => {
      const loaded = await fetchSignupPolicy();
      if (!isMounted) return;
      clearTimeout(timer);
      setPolicy(loaded);
      if (loaded === FALLBACK_POLICY) timer = setTimeout(() => void load(), RETRY_MS);
    };
    void load();
    return () => {
      isMounted = false;
      clearTimeout(timer);
    };
  }, []);
  return policy;
}
