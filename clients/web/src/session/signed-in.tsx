/** The signed-in view. It shows whatever is available right away, and switches to the chat once that has loaded and opened. */
import type { Auth } from '@parley/sdk/auth';
import { type ComponentType, type ReactNode, useCallback, useEffect, useState } from 'react';
import { StartupPlaceholder } from './startup-placeholder.tsx';
import { strings } from '../i18n/strings.ts';
import { loadLayout } from '../layout/layout-cache.ts';
import type { SessionProps } from './session.tsx';

interface SignedInProps {
  readonly auth: Auth;
  readonly userId: string;
  /** True while the admin console is open. */
  readonly isHidden: boolean;
  readonly onEnd: (reason: string | undefined) => void;
}

type LoadState = ComponentType<SessionProps> | 'failed' | undefined;

export function SignedIn({ isHidden, ...props }: SignedInProps): ReactNode {
  const Session = useSession();
  const [isOpen, setOpen] = useState(false);
  const opened = useCallback(() => setOpen(true), []);
  // Either the network is down or the server is now serving a different build.
  if (Session === 'failed')
    return isHidden ? null : (
      <main className="splash">
        <button type="button" className="button" onClick={() => location.reload()}>
          {strings.otherwise}
        </button>
      </main>
    );
  return (
    <>
      {!isOpen && !isHidden && <StartupPlaceholder userId={props.userId} />}
      {Session !== undefined && <Session {...props} onOpen={opened} />}
    </>
  );
}

/** We avoid React's `lazy` here, because it keeps the fallback on screen for 0.3 s before showing the loaded component. */
function useSession(): LoadState {
  const [loaded, setLoaded] = useState<LoadState>(undefined);
  useEffect(() => {
    Promise.all([import('./session.tsx'), loadLayout()]).then(
      ([{ Session }]) => setLoaded(() => Session),
      () => setLoaded('failed'),
    );
  }, []);
  return loaded;
}
