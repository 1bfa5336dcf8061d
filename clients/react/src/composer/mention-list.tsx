/** Suggests users who match the mention being typed. Focus stays in the text field. */
import type { UserGroup } from '@parley/sdk';
import type { ReactNode } from 'react';
import { FlagAvatar } from '../art/flag.tsx';
import { Icon } from '../ui/icons.tsx';
import { UserLabel } from '../list/user-label.tsx';
import { getDisplayName } from '../text/names.ts';
import { strings } from '../i18n/strings.ts';
import type { Mentions } from './mentions.ts';

interface MentionListProps {
  readonly id: string;
  readonly mentions: Mentions;
}

export function MentionList({ id, mentions }: MentionListProps): ReactNode {
  return (
    <div className="mentions" role="listbox" id={id} aria-label={strings.mentionWhom}>
      {mentions.options.map((option, i) => (
        <div
          key={
            typeof option === 'string' ? option : 'handle' in option ? option.handle : option.userId
          }
          id={`${id}-${i}`}
          role="option"
          aria-selected={i === mentions.active}
          className="person"
          // Keep focus in the text field.
          onPointerDown={(e) => e.preventDefault()}
          onClick={() => mentions.select(option)}
        >
          {typeof option === 'string' || 'handle' in option ? (
            <>
              <span className="mention-group">
                <Icon name="bell" />
              </span>
              <span className="stack">
                <bdi className="name">@{typeof option === 'string' ? option : option.handle}</bdi>
                <span className="preview under clip">{describeGroup(option)}</span>
              </span>
            </>
          ) : (
            <>
              <FlagAvatar id={option.userId} name={getDisplayName(option)} size="small" />
              <UserLabel user={option} />
              {mentions.isOutsider(option) && <span className="under">{strings.notMember}</span>}
            </>
          )}
        </div>
      ))}
    </div>
  );
}

function describeGroup(group: UserGroup | string): string {
  if (typeof group === 'string')
    return group === 'here' ? strings.mentionOnline : strings.mentionEveryone;
  const count = strings.mentionGroup(group.memberCount ?? 0);
  return group.name === undefined ? count : `${group.name} · ${count}`;
}
