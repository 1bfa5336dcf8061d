/** Earlier versions stored a disappearing message timer on each device. This notice warns that it no longer applies. */
import type { Conversation } from '@parley/sdk';
import { useStore, useMe } from '@parley/sdk/react';
import { type ReactNode, useState } from 'react';
import { strings } from '../i18n/strings.ts';
import { canSetTimer } from '@parley/sdk/internal';
import { useToast } from '../ui/toasts.tsx';
import { formatTimer } from '../text/message-timer.ts';
import { describeError } from '../text/reason-text.ts';
import { preferences } from '../ui/preferences.ts';
import { useAction } from '../ui/use-action.ts';

const KEY = 'parley.vanishing';

export function LegacyTimerNotice({ conversation }: { conversation: Conversation }): ReactNode {
  const info = useStore(conversation.info);
  const me = useMe();
  const notify = useToast();
  const { run } = useAction((error) => notify(describeError(error)));
  const [timers, setTimers] = useState(readTimers);
  const messageTimerMs = timers[conversation.id];
  if (!messageTimerMs || (info.messageTimerMs > 0 && info.messageTimerMs <= messageTimerMs))
    return null;
  const dismiss = (): void => {
    const { [conversation.id]: _, ...others } = readTimers();
    preferences.set(KEY, JSON.stringify(others));
    setTimers(others);
  };
  const adopt = (): void => run(() => conversation.update({ messageTimerMs }).then(dismiss));
  return (
    <div className="composer-note legacy-timer">
      <p role="alert">
        {strings.timer.legacy(formatTimer(messageTimerMs))}{' '}
        {!canSetTimer(info, me) && strings.timer.adminsOnly}
      </p>
      {canSetTimer(info, me) && (
        <button type="button" className="link-button" onClick={adopt}>
          {strings.timer.adopt}
        </button>
      )}
      <button type="button" className="link-button" onClick={dismiss}>
        {strings.timer.dismiss}
      </button>
    </div>
  );
}

function readTimers(): Record<string, number> {
  try {
    return { ...(JSON.parse(preferences.get(KEY) ?? '{}') as Record<string, number>) };
  } catch {
    return {};
  }
}
