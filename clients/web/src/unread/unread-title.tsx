/** Shows the unread count in the title, on the app icon, and on the screens that have no sidebar or tab bar. */
import { useConnection } from '@parley/sdk/react';
import { type ReactNode, useEffect } from 'react';
import { useWorkspace } from '../workspace/workspace.ts';
import { useIsConsole } from '../admin/route.ts';
import { useRoute } from '../navigation/route.ts';
import { TWO_REGIONS_PX, useMinWidth } from '../layout/use-min-width.ts';
import { formatCount } from './counts.ts';
import { setIconBadge } from './icon-badge.ts';
import { useTitleCount } from './use-counts.ts';

/** Has no children, because it renders whenever the unread count changes. */
export function UnreadTitle(): ReactNode {
  const name = useWorkspace().name || 'Parley';
  const count = useTitleCount();
  const isLive = useConnection().phase === 'live';
  useEffect(() => {
    document.title = count === 0 ? name : `(${count}) ${name}`;
  }, [count, name]);
  useEffect(() => {
    // A push has a newer count than a page that has lost its connection in the background.
    const update = (): void => {
      if (isLive || !document.hidden) setIconBadge(count);
    };
    const listeners = new AbortController();
    const options = { signal: listeners.signal };
    document.addEventListener('visibilitychange', update, options);
    if ('serviceWorker' in navigator)
      navigator.serviceWorker.addEventListener('message', update, options);
    update();
    return () => listeners.abort();
  }, [count, isLive]);
  const isWide = useMinWidth(TWO_REGIONS_PX);
  const isListCovered = useRoute() !== undefined && !isWide;
  return (useIsConsole() || isListCovered) && <BackCount />;
}

/** Overlays the button that leads back to the list. Screen readers get the same count from the title. */
export function BackCount(): ReactNode {
  const count = useTitleCount();
  return (
    count > 0 && (
      <span className="badge back-count" aria-hidden="true">
        {formatCount(count)}
      </span>
    )
  );
}
