/** Finds out how the user can prove their identity before a sensitive action. */
import { signInWays } from '@parley/sdk/auth';
import type { Request } from '@parley/sdk/internal';
import { useMe } from '@parley/sdk/react';
import { useCallback } from 'react';
import { useRequest } from '../ui/use-request.ts';
import { fetchServer } from './find-server.ts';
import { useAccountActions, useSession } from './session-context.ts';

export type Proof = 'password' | 'provider' | 'none';

export function useProof(): Request<Proof> {
  const { url } = useSession();
  const { auth } = useAccountActions();
  const isGuest = useMe().kind === 'guest';
  return useRequest(
    useCallback(async (): Promise<Proof> => {
      if (isGuest) return 'none';
      const [own, { policy }] = await Promise.all([signInWays(auth).get(), fetchServer(url)]);
      if (own.hasPassword && policy.passwords) return 'password';
      return policy.provider === undefined ? 'none' : 'provider';
    }, [auth, url, isGuest]),
  );
}
