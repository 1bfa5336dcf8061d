/** A user's whole status: the emoji, the text and when it ends. */
import type { User } from '@parley/sdk';
import type { ReactNode } from 'react';
import { Icon } from '@parley/react/internal/ui/icons.tsx';
import { useTimes } from '@parley/react/internal/text/use-times.tsx';
import { EmojiText } from '@parley/react/internal/emoji/lazy-emoji.tsx';
import { strings } from '../i18n/strings.ts';
import { formatExpiry } from './profile-times.ts';
import './people.css';

export function StatusSummary({ user }: { readonly user: User }): ReactNode {
  const { statusEmoji, statusText, statusExpireTimeMs } = user;
  const times = useTimes();
  return (
    <span className="status-summary">
      <span className="status-symbol">
        {statusEmoji ? <EmojiText text={statusEmoji} /> : <Icon name="chat" size={18} />}
      </span>
      <span className="stack">
        <bdi>{statusText}</bdi>
        {statusExpireTimeMs !== undefined && (
          <span className="note">
            {strings.profile.until(formatExpiry(statusExpireTimeMs, Date.now(), times))}
          </span>
        )}
      </span>
    </span>
  );
}
