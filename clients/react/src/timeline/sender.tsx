/** A message's sender. The name and the avatar open the sender's profile card. */
import { SYSTEM_USER_ID } from '@parley/sdk';
import { usePerson } from '@parley/sdk/react';
import type { CSSProperties, ReactNode } from 'react';
import { BotBadge } from '../art/bot-badge.tsx';
import { deriveFlag } from '../art/flag-pattern.ts';
import { FlagAvatar } from '../art/flag.tsx';
import { useName } from '../names/use-title.ts';
import { strings } from '../i18n/strings.ts';
import { ProfileButton } from '../people/profile-button.tsx';
import { StatusEmoji } from '../people/status-emoji.tsx';

/** Names and quotes use the color of the user's avatar. */
export function getHueStyle(userId = ''): CSSProperties {
  return { '--hue': `var(--dye-${deriveFlag(userId).hue})` } as CSSProperties;
}

/** Takes the initials from the name alone, without the suffix that distinguishes users with the same name. */
export function SenderAvatar({ userId }: { readonly userId: string }): ReactNode {
  const name = useName(userId);
  const flag = <FlagAvatar id={userId} name={name} size="small" />;
  // Keyboard and screen reader users open the card from the name.
  return (
    <span className="sender-avatar" aria-hidden="true">
      {userId === SYSTEM_USER_ID ? (
        flag
      ) : (
        <ProfileButton userId={userId} tabIndex={-1}>
          {flag}
        </ProfileButton>
      )}
    </span>
  );
}

interface SenderProps {
  readonly userId: string;
  readonly name: string;
  readonly isActive: boolean;
}

export function SenderName({ userId, name, isActive }: SenderProps): ReactNode {
  const user = usePerson(userId);
  if (userId === SYSTEM_USER_ID)
    return (
      <div className="speaker">
        <bdi>{name}</bdi>
      </div>
    );
  return (
    <ProfileButton userId={userId} className="speaker" tabIndex={isActive ? 0 : -1}>
      <bdi>{name}</bdi>
      <StatusEmoji userId={userId} />
      <BotBadge user={user} />
      {user?.kind === 'guest' && <span className="bot-mark">{strings.guestBadge}</span>}
    </ProfileButton>
  );
}

/** The line that starts a run of full-width messages. */
export function Byline({ time, ...sender }: SenderProps & { readonly time: string }): ReactNode {
  return (
    <div className="byline">
      <SenderName {...sender} />
      <span className="at">{time}</span>
    </div>
  );
}
