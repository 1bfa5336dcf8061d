import type { NativeSession } from '@parley/sdk/react-native';
import { createContext, useContext } from 'react';

export const SessionContext = createContext<NativeSession | undefined>(undefined);

export function useSession(): NativeSession {
  const session = useContext(SessionContext);
  if (session === undefined) throw new TypeError('this component must be inside a SessionContext');
  return session;
}
