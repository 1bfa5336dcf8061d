/** The tab bar at the bottom of the sidebar. */
import { useClient, useStore } from '@parley/sdk/react';
import { type ComponentType, type MouseEvent, type ReactNode, useId, useState } from 'react';
import { flushSync } from 'react-dom';
import { useLayout } from '@parley/react/internal/ui/layout.ts';
import { lazyModule } from '@parley/react/internal/ui/lazy-module.ts';
import { useUserData } from '@parley/react/internal/user-data/slots.tsx';
import { Icon, type IconName } from '@parley/react/internal/ui/icons.tsx';
import { lazyScreen } from '@parley/react/internal/ui/lazy-screen.tsx';
import { strings } from '../i18n/strings.ts';
import { countActivity, formatCount } from '../unread/counts.ts';
import { useActivityItems, useUnreadCounts } from '../unread/use-counts.ts';
import { isRevealed, type SidebarView } from '../navigation/sidebar-view.ts';

interface Tab {
  readonly view: SidebarView;
  readonly icon: IconName;
  /** The tab is hidden once the server is known to offer none of these features. */
  readonly needsOneOf?: readonly string[];
  readonly Body?: ComponentType;
}

const TABS: readonly Tab[] = [
  { view: 'chats', icon: 'chat' },
  {
    view: 'dms',
    icon: 'person',
    Body: lazyScreen(async () => (await import('./dms-page.tsx')).DmsPage),
  },
  {
    view: 'channels',
    icon: 'hash',
    needsOneOf: ['channels'],
    Body: lazyScreen(
      async () => (await import('../channels/channel-directory.tsx')).ChannelDirectory,
    ),
  },
  {
    view: 'threads',
    icon: 'thread',
    needsOneOf: ['threads'],
    Body: lazyScreen(async () => (await import('../threads/threads-view.tsx')).ThreadsView),
  },
  {
    view: 'activity',
    icon: 'bell',
    needsOneOf: ['activity'],
    Body: lazyScreen(async () => (await import('../notifications/activity-view.tsx')).ActivityView),
  },
  {
    view: 'later',
    icon: 'bookmark',
    needsOneOf: ['userData', 'scheduling'],
    Body: lazyScreen(async () => (await import('../later/later-view.tsx')).LaterView),
  },
];

const useThreadCounts = lazyModule(() => import('../threads/thread-counts.ts'));

interface CountedTab extends Tab {
  readonly count: number;
  readonly hasContent: boolean;
}

/** Returns the tabs that this server offers to this user. The workspace layout browses channels from its sidebar. */
export function useTabs(): readonly CountedTab[] {
  const client = useClient();
  const features = useStore(client.features);
  const { kind, role } = useStore(client.me);
  const isGuest = kind === 'guest';
  const omitted = useLayout() === 'workspace' ? 'channels' : 'dms';
  const hasThreads = features?.has('threads') === true;
  const threadCounts = useThreadCounts(hasThreads);
  const followed = useStore(hasThreads ? threadCounts?.followedThreads(client) : undefined);
  const saved = useStore(useUserData()?.data.saved);
  const counts = {
    ...useUnreadCounts(),
    channels: 0,
    threads: followed?.unreadThreads ?? 0,
    activity: countActivity(useActivityItems()),
  };
  const contents: Partial<Record<SidebarView, readonly unknown[] | undefined>> = {
    threads: followed?.threads,
    later: saved,
  };
  return TABS.filter(
    ({ view, needsOneOf }) =>
      ((needsOneOf?.some((feature) => features?.has(feature) !== false) ?? true) ||
        (view === 'later' && role === 'admin')) &&
      view !== omitted &&
      !(isGuest && view === 'channels'),
  ).map((tab) => ({
    ...tab,
    count: counts[tab.view],
    hasContent: Boolean(counts[tab.view] || contents[tab.view]?.length),
  }));
}

interface SidebarTabsProps {
  readonly current: string;
  readonly onSelect: (view: SidebarView) => void;
}

/** The messenger layout keeps the tabs that a family rarely needs behind More. */
export function SidebarTabs({ current, onSelect }: SidebarTabsProps): ReactNode {
  const [showsAll, setShowsAll] = useState(useLayout() === 'workspace');
  const tabs = useTabs();
  const shown = tabs.filter(({ view, hasContent }) => showsAll || hasContent || isRevealed(view));
  const hiddenAt = tabs.findIndex((tab) => !shown.includes(tab));
  const showAll = ({ currentTarget: { parentElement: bar } }: MouseEvent): void => {
    flushSync(() => setShowsAll(true));
    bar?.querySelectorAll('button')[hiddenAt]?.focus();
  };
  return (
    <div className="sidebar-tabs">
      {shown.map((tab) => (
        <ViewButton
          key={tab.view}
          {...tab}
          isCurrent={tab.view === current}
          onClick={() => onSelect(tab.view)}
        />
      ))}
      {hiddenAt !== -1 && <ViewButton view="more" icon="more" count={0} onClick={showAll} />}
    </div>
  );
}

interface ViewButtonProps extends Pick<CountedTab, 'icon' | 'count'> {
  readonly view: keyof typeof strings.views;
  readonly className?: string;
  readonly isCurrent?: boolean;
  /** Makes a row of the sidebar bold even without a count. */
  readonly isUnread?: boolean;
  readonly onClick: (e: MouseEvent) => void;
}

/** The count is the button's description, so that its name stays the same for voice control. */
export function ViewButton({ view, icon, count, ...props }: ViewButtonProps): ReactNode {
  const id = useId();
  return (
    <button
      type="button"
      className={props.className}
      data-view={view}
      data-unread={props.isUnread}
      aria-current={props.isCurrent ? 'page' : undefined}
      aria-describedby={count > 0 ? id : undefined}
      onClick={props.onClick}
    >
      <Icon name={icon} />
      {strings.views[view]}
      {count > 0 && (
        <span id={id} className="badge tab-badge" aria-hidden="true">
          {formatCount(count)}
        </span>
      )}
    </button>
  );
}

export function SidebarBody({ view }: { readonly view: SidebarView }): ReactNode {
  const Body = TABS.find((tab) => tab.view === view)?.Body;
  return <div className="sidebar-body">{Body && <Body />}</div>;
}
