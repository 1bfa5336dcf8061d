/** Suggests users who match the mention being typed. Focus stays in the text field. */
import type { ReactNode } from 'react';
import { FlagAvatar } from '../art/flag.tsx';
import { UserLabel } from '../list/user-label.tsx';
import { getDisplayName } from '../text/names.ts';
import { strings } from '../i18n/strings.ts';
import type { Mentions } from './mentions.ts';

interface MentionListProps {
  readonly id: string;
  readonly mentions: Mentions;
}

export function MentionList({ id, mentions }: MentionListProps): ReactNode {
  if (mentions.users.length === 0) return null;
  return (
    <div className="mentions" role="listbox" id={id} aria-label={strings.mentionWhom}>
      {mentions.users.map((user, i) => (
        <div
          key={user.userId}
          id={`${id}-${i}`}
          role="option"
          aria-selected={i === mentions.active}
          className="person"
          // Keep focus in the text field.
          onPointerDown={(e) => e.preventDefault()}
          onClick={() => mentions.select(user)}
        >
          <FlagAvatar id={user.userId} name={getDisplayName(user)} size="small" />
          <UserLabel user={user} />
        </div>
      ))}
    </div>
  );
}
