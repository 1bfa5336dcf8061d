import { useEffect } from 'react';
import { useStore } from '../react.ts';
import type { TokenAccount, TokenAccountState } from './token-account.ts';

/** Sets the account's user, and returns its state. The client keeps running after the component unmounts. */
export function useAccount(
  account: TokenAccount,
  user: string | null | undefined,
): TokenAccountState {
  useEffect(() => account.setUser(user ?? undefined), [account, user]);
  const state = useStore(account);
  // Effects run after rendering, so the state can still hold the previous user's session.
  return state.user === user ? state : {};
}
