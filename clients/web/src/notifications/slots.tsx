/** Loads the notification code after the first paint. */
import type { ReactNode } from 'react';
import { useClient, useStore } from '@parley/sdk/react';
import { lazyModule } from '@parley/react/internal/ui/lazy-module.ts';

const useNotifierModule = lazyModule(() => import('./notifier.ts'));

export function NotifierSlot(): ReactNode {
  const { phase } = useStore(useClient().connection);
  const module = useNotifierModule(phase === 'live' || phase === 'catching-up');
  return module && <module.Notifier />;
}
