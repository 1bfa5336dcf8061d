/**
 * Shown when no conversation is open. It suggests users to message and explains how to invite others. On phones, it
 * appears in the conversation list while the list is empty.
 */
import type { User } from '@parley/sdk';
import { useClient, useStore } from '@parley/sdk/react';
import { type ReactNode, useState } from 'react';
import { createPortal } from 'react-dom';
import { ServerInvite } from '../account/server-invite.tsx';
import { FlagAvatar } from '@parley/react/internal/art/flag.tsx';
import { getDisplayName } from '@parley/react/internal/text/names.ts';
import { strings } from '../i18n/strings.ts';
import { useLayout } from '@parley/react/internal/ui/layout.ts';
import { openPage } from '../navigation/route.ts';
import { lazyScreen } from '@parley/react/internal/ui/lazy-screen.tsx';
import { useHasFeature, useConversationSearch, useSuggestedUsers } from '@parley/sdk/internal';
import { showSidebarView } from '../navigation/sidebar-view.ts';
import { UserLabel } from '@parley/react/internal/list/user-label.tsx';
import './suggestions.css';

export interface WelcomeProps {
  readonly onNewChat: () => void;
  readonly onMessage: (userId: string) => void;
}

const InviteSheet = lazyScreen(async () => (await import('./invite-people.tsx')).InviteSheet);

const USERS_MAX = 5;
/** How often to poll for newly registered users while the current user is new. */
const POLL_INTERVAL_MS = 5_000;
/** IDs that produce flags with different patterns and colors. */
const HOIST = ['0602', '0503', '0706'];

export function Suggestions({ onNewChat, onMessage }: WelcomeProps): ReactNode {
  const me = useStore(useClient().me);
  const [isInviting, setInviting] = useState(false);
  const rows = useConversationSearch('');
  const canBrowse = useHasFeature()('channels') && me.kind !== 'guest';
  const isWorkspace = useLayout() === 'workspace';
  const showView = isWorkspace ? openPage : showSidebarView;
  const isNew = rows.length === 0;
  // Exclude users who already have a conversation, because they already appear in the list.
  const known = new Set([me.userId, ...rows.map((row) => row.peer)]);
  const users = useSuggestedUsers(isNew ? pollWhileVisible : undefined).filter(
    (user) => !known.has(user.userId),
  );
  return (
    <div className="welcome">
      <div className="hoist" aria-hidden="true">
        <FlagAvatar id={me.userId} name={getDisplayName(me)} />
        {HOIST.map((id) => (
          <FlagAvatar key={id} id={id} name="" />
        ))}
      </div>
      <h2>{isNew ? strings.quietHarbour : strings.nothingOpen}</h2>
      <p>{isNew ? strings.quietHarbourMore(users.length > 0) : strings.nothingOpenMore}</p>
      {isNew && (
        <div className="welcome-acts">
          <ServerInvite
            isAdmin={me.role === 'admin'}
            renderInvitation={() => (
              <button type="button" className="button primary" onClick={() => setInviting(true)}>
                {strings.createInvitation}
              </button>
            )}
          />
          <button type="button" className="button outline" onClick={onNewChat}>
            {isWorkspace ? strings.newConversation : strings.makeGroup}
          </button>
        </div>
      )}
      {isInviting &&
        createPortal(<InviteSheet isAdmin close={() => setInviting(false)} />, document.body)}
      {canBrowse && (
        <div className="welcome-acts">
          <button type="button" className="button outline" onClick={() => showView('channels')}>
            {strings.browseChannels}
          </button>
        </div>
      )}
      {users.length > 0 && (
        <section aria-label={strings.hereAlready}>
          <h3>{strings.hereAlready}</h3>
          <ul>
            {users.slice(0, USERS_MAX).map((user) => (
              <SuggestedUser key={user.userId} user={user} onMessage={onMessage} />
            ))}
          </ul>
        </section>
      )}
    </div>
  );
}

function SuggestedUser({
  user,
  onMessage,
}: {
  user: User;
  onMessage: (userId: string) => void;
}): ReactNode {
  const name = getDisplayName(user);
  return (
    <li className="person" data-user={user.userId}>
      <FlagAvatar id={user.userId} name={name} size="large" />
      <UserLabel user={user} />
      <button
        type="button"
        className="button pill"
        aria-label={strings.writeTo(name)}
        onClick={() => onMessage(user.userId)}
      >
        {strings.write}
      </button>
    </li>
  );
}

function pollWhileVisible(fetchUsers: () => void): () => void {
  const timer = setInterval(() => {
    if (!document.hidden) fetchUsers();
  }, POLL_INTERVAL_MS);
  return () => clearInterval(timer);
}
