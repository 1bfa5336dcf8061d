/** A user in a list: the name, plus the handle if it adds information. */
import type { User } from '@parley/sdk';
import type { ReactNode } from 'react';
import { BotBadge } from '../art/bot-badge.tsx';
import { getHandle, getDisplayName } from '../text/names.ts';

export function UserLabel({ user }: { user: User }): ReactNode {
  const handle = getHandle(user);
  return (
    <span className="stack">
      <span className="name clip" dir="auto">
        {getDisplayName(user)}
        <BotBadge user={user} />
      </span>
      {handle !== '' && <span className="preview under clip">{handle}</span>}
    </span>
  );
}
