/** Offers to turn on notifications once the user has a conversation with messages. */
import type { ReactNode } from 'react';
import { useConversationSearch } from '../list/user-search.ts';
import { strings } from '../i18n/strings.ts';
import { setNotificationsEnabled, useNotificationState } from './notifications.ts';

export function NotificationPrompt(): ReactNode {
  return useNotificationState() === 'ask' ? <PromptBanner /> : null;
}

function PromptBanner(): ReactNode {
  const hasTalked = useConversationSearch('').some((row) => row.last !== undefined);
  if (!hasTalked) return null;
  return (
    <div className="ask" role="group" aria-label={strings.notifications}>
      <p>{strings.askNotifications}</p>
      <button
        type="button"
        className="link-button"
        onClick={() => void setNotificationsEnabled(false)}
      >
        {strings.notNow}
      </button>
      <button
        type="button"
        className="button pill"
        onClick={() => void setNotificationsEnabled(true)}
      >
        {strings.turnOn}
      </button>
    </div>
  );
}
