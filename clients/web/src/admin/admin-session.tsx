/** Provides the admin client, and prompts for a new sign-in when a call requires it. */
import type { Auth } from '@parley/sdk/auth';
import { type ReactNode, useMemo, useRef, useState } from 'react';
import { AdminClient, AdminProvider, AdminError } from './admin-client.ts';
import { Reauthenticate } from './reauthenticate.tsx';

interface PendingReauth {
  readonly resolve: () => void;
  readonly reject: (why: Error) => void;
}

interface AdminSessionProps {
  readonly auth: Auth;
  /** SSO reloads the page, which closes a dialog. The admin then continues at this path. */
  readonly returnTo?: string;
  readonly children: ReactNode;
}

export function AdminSession({ auth, returnTo, children }: AdminSessionProps): ReactNode {
  const [waiting, setWaiting] = useState<PendingReauth | undefined>(undefined);
  const pendingPrompt = useRef<Promise<void> | undefined>(undefined);
  const operator = useMemo(() => {
    const promptSignIn = (): Promise<void> =>
      new Promise<void>((resolve, reject) => setWaiting({ resolve, reject })).finally(() => {
        pendingPrompt.current = undefined;
        setWaiting(undefined);
      });
    // Concurrent calls that require reauthentication share a single prompt.
    return new AdminClient(auth, () => (pendingPrompt.current ??= promptSignIn()));
  }, [auth]);
  return (
    <AdminProvider value={operator}>
      {children}
      {waiting !== undefined && (
        <Reauthenticate
          auth={auth}
          returnTo={returnTo}
          onDone={waiting.resolve}
          onClose={() => waiting.reject(new AdminError('CANCELED', ''))}
        />
      )}
    </AdminProvider>
  );
}
