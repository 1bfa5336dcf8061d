/** Displays a user in a list, showing their name and, if it adds any information, their handle. */
import type { User } from '@parley/sdk';
import type { ReactNode } from 'react';
import { BotBadge } from '../art/bot-badge.tsx';
import { StatusEmoji } from '../people/status-emoji.tsx';
import { hasGeneratedUsername } from '@parley/sdk/internal';
import { getDisplayName, getHandle } from '../text/names.ts';

export function UserLabel({ user }: { user: User }): ReactNode {
  const handle = hasGeneratedUsername(user) ? '' : getHandle(user);
  return (
    <span className="stack">
      <span className="name clip" dir="auto">
        {getDisplayName(user)}
        <StatusEmoji userId={user.userId} />
        <BotBadge user={user} />
      </span>
      {handle !== '' && <span className="preview under clip">{handle}</span>}
    </span>
  );
}
