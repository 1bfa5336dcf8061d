import type { Auth } from '@parley/sdk/auth';
import type { NativeSession } from '@parley/sdk/react-native';
import { createContext, useContext } from 'react';

export const SessionContext = createContext<NativeSession | undefined>(undefined);

export function useSession(): NativeSession {
  const session = useContext(SessionContext);
  if (session === undefined) throw new TypeError('this component must be inside a SessionContext');
  return session;
}

export interface AccountActions {
  readonly auth: Auth;
  /** Erases the user's data from this device. */
  readonly signOut: () => void;
}

export const AccountContext = createContext<AccountActions | undefined>(undefined);

export function useAccountActions(): AccountActions {
  const actions = useContext(AccountContext);
  if (actions === undefined) throw new TypeError('this component must be inside an AccountContext');
  return actions;
}
