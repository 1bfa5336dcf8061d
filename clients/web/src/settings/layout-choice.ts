/** The layout that this user sees. The server stores it with the notification settings. */
import { useStore } from '@parley/sdk/react';
import { useEffect } from 'react';
import type { Layout } from '@parley/react/internal/ui/layout.ts';
import { useNotifications } from '../unread/current-notifications.ts';
import { cacheLayout, useCachedLayout } from '../layout/layout-cache.ts';

export function useLayoutChoice(): Layout {
  const stored = useStore(useNotifications()?.settings)?.layout;
  useEffect(() => {
    if (stored) cacheLayout(stored);
  }, [stored]);
  return useCachedLayout();
}
