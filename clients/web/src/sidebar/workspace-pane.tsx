/** The workspace layout's sidebar. It connects the list to the route, the device's storage and the app's dialogs. */
import { conversationSummaries } from '@parley/sdk';
import { useClient, useMe, usePresence, useStore } from '@parley/sdk/react';
import { type ReactNode, use, useLayoutEffect, useMemo, useRef, useState } from 'react';
import { useWorkspace } from '../workspace/workspace.ts';
import { FlagAvatar } from '@parley/react/internal/art/flag.tsx';
import { Icon } from '@parley/react/internal/ui/icons.tsx';
import { lazyScreen } from '@parley/react/internal/ui/lazy-screen.tsx';
import type { ListPaneProps } from '../list/list-pane-props.ts';
import { openPage, usePageRoute } from '../navigation/route.ts';
import { getAvailability, useHasFeature } from '@parley/sdk/internal';
import { TWO_REGIONS_PX, useMinWidth } from '../layout/use-min-width.ts';
import { useTimes } from '@parley/react/internal/text/use-times.tsx';
import { EmojiText } from '@parley/react/internal/emoji/lazy-emoji.tsx';
import { strings } from '../i18n/strings.ts';
import { requestSearch } from '../search/search-request.ts';
import { useTabs, ViewButton } from '../list/sidebar-tabs.tsx';
import { useFirstRowMark } from '@parley/react/internal/list/use-first-row-mark.ts';
import { useSnapshot } from '../list/use-snapshot.ts';
import { PageTabs } from '../pages/pages.tsx';
import { ProfileContext } from '@parley/react/internal/people/profile-button.tsx';
import { formatExpiry } from '../people/profile-times.ts';
import { findDuplicateNames, getDisplayName } from '@parley/react/internal/text/names.ts';
import { buildSidebarItems } from './sections.ts';
import { SidebarList } from './sidebar-list.tsx';
import { useSavedSections } from './use-saved-sections.ts';

export { Pages } from '../pages/pages.tsx';

const WorkspaceMenu = lazyScreen(async () => (await import('./workspace-menu.tsx')).WorkspaceMenu);

export function ListPane(props: ListPaneProps): ReactNode {
  const { selected, listed } = props;
  const client = useClient();
  const summaries = useStore(useMemo(() => conversationSummaries(client), [client]));
  const { collapsed, folders, toggle } = useSavedSections();
  const items = useMemo(
    () => buildSidebarItems(summaries, { folders, collapsed, selected, nowMs: Date.now() }),
    [summaries, folders, collapsed, selected],
  );
  const doubtful = useMemo(
    () => findDuplicateNames(summaries.filter(({ isDirect }) => isDirect)),
    [summaries],
  );
  useLayoutEffect(() => {
    listed.current = items.filter((item) => item.is === 'conversation');
    return () => {
      listed.current = undefined;
    };
  }, [listed, items]);
  const box = useRef<HTMLDivElement>(null);
  useSnapshot(box, true);
  useFirstRowMark(summaries.length > 0);
  const isGuest = useMe().kind === 'guest';
  const browse = { label: strings.browseChannels, run: () => openPage('channels') };
  const adders = {
    channels: useHasFeature()('channels') ? browse : undefined,
    direct: { label: strings.sidebar.newDirect, run: props.onNewChat },
  };
  return (
    <>
      <Header {...props} isGuest={isGuest} />
      <PageLinks hasUnread={items.some((item) => item.is === 'conversation' && item.isUnread)} />
      {summaries.length === 0 && <LoadingNote />}
      <SidebarList
        box={box}
        items={items}
        doubtful={doubtful}
        selected={selected}
        adders={isGuest ? {} : adders}
        onOpen={props.onOpen}
        onToggle={toggle}
      />
      {props.prompts}
      <OwnRow />
      <PageTabs />
    </>
  );
}

function LoadingNote(): ReactNode {
  const isSynced = useStore(useClient().connection).phase === 'live';
  return (
    !isSynced && (
      <p className="list-note" role="status">
        {strings.loading}
      </p>
    )
  );
}

function Header(props: ListPaneProps & { readonly isGuest: boolean }): ReactNode {
  const { name, logoUrl } = useWorkspace();
  const [anchor, setAnchor] = useState<HTMLElement>();
  return (
    <>
      <div className="side-head">
        <h1>
          <button
            type="button"
            className="side-row"
            aria-haspopup="menu"
            onClick={(e) => setAnchor(e.currentTarget)}
          >
            {logoUrl && <img src={logoUrl} alt="" />}
            <bdi className="clip">{name || 'Parley'}</bdi>
            <Icon name="next" size={11} />
          </button>
        </h1>
        {!props.isGuest && (
          <button
            type="button"
            className="side-row side-button"
            title={strings.newConversation}
            aria-label={strings.newConversation}
            onClick={props.onNewChat}
          >
            <Icon name="write" size={18} />
          </button>
        )}
      </div>
      {anchor && <WorkspaceMenu {...props} anchor={anchor} onClose={() => setAnchor(undefined)} />}
    </>
  );
}

function PageLinks({ hasUnread }: { readonly hasUnread: boolean }): ReactNode {
  const current = usePageRoute();
  // On a phone, all but Unread are in the tab bar.
  const isWide = useMinWidth(TWO_REGIONS_PX);
  const tabs = useTabs().filter(({ view }) => view === 'chats' || (isWide && view !== 'dms'));
  return (
    <div className="side-links">
      <button
        type="button"
        className="side-row side-search"
        aria-keyshortcuts="Control+K"
        onClick={() => requestSearch()}
      >
        <Icon name="find" size={17} />
        {strings.find}
        <kbd aria-hidden="true">
          {/Mac/.test(navigator.userAgent) ? '⌘' : strings.sidebar.ctrl} K
        </kbd>
      </button>
      {tabs
        .map((tab) =>
          tab.view === 'chats'
            ? ({ ...tab, view: 'unread', icon: 'lines', isUnread: hasUnread } as const)
            : tab,
        )
        .map((link) => (
          <ViewButton
            key={link.view}
            {...link}
            className="side-row"
            isCurrent={link.view === current}
            onClick={() => openPage(link.view)}
          />
        ))}
    </div>
  );
}

function OwnRow(): ReactNode {
  const me = useMe();
  const showProfile = use(ProfileContext);
  const times = useTimes();
  const { statusEmoji, statusText, statusExpireTimeMs: expiryMs } = me;
  const until = expiryMs && strings.sidebar.until(formatExpiry(expiryMs, Date.now(), times));
  const status = [statusEmoji, statusText, until].filter(Boolean).join(' ');
  const there = getAvailability(usePresence([me.userId]).get(me.userId));
  const name = getDisplayName(me);
  return (
    <button
      type="button"
      className="side-me"
      aria-haspopup="dialog"
      onClick={() => showProfile({ is: 'status' })}
    >
      <FlagAvatar id={me.userId} name={name} size="small" status={there} />
      <span className="stack">
        <b className="clip">
          <bdi>{name}</bdi>
        </b>
        <small className="clip">
          {status ? (
            <span data-mark="status">
              <EmojiText text={status} />
            </span>
          ) : (
            strings.sidebar.setStatus
          )}
        </small>
      </span>
    </button>
  );
}
