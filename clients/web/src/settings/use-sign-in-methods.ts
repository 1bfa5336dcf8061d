/** The account's sign-in methods, and the methods that the server supports. */
import { type Auth, type OwnSignIn, signInWays } from '@parley/sdk/auth';
import { useCallback, useEffect, useState } from 'react';
import { fetchSignupPolicy } from '../account/signup-policy.ts';

export interface AccountSignIn extends OwnSignIn {
  readonly hasPassword: boolean;
  /** Whether the server can send email. */
  readonly emails: boolean;
}

/** Returns the sign-in methods (undefined until loaded) and a function that refetches them. Guests do not have an account. */
export function useSignInMethods(
  auth: Auth,
  isGuest: boolean,
): [AccountSignIn | undefined, () => void] {
  const [own, setOwn] = useState<AccountSignIn | undefined>(undefined);
  const refetch = useCallback(() => {
    if (isGuest) return;
    Promise.all([signInWays(auth).get(), fetchSignupPolicy()]).then(
      ([ways, { emails }]) => setOwn({ ...ways, hasPassword: ways.hasPassword === true, emails }),
      // If the request fails, the sign-in pages stay hidden until the settings are reopened.
      () => undefined,
    );
  }, [auth, isGuest]);
  useEffect(refetch, [refetch]);
  return [own, refetch];
}
