/** Sets the disappearing message timer for the user's own messages in a conversation. */
import type { Conversation } from '@parley/sdk';
import { useStore } from '@parley/sdk/react';
import { type ReactNode, useId } from 'react';
import { useHasFeature } from '../chat/use-feature.ts';
import { setMessageTimer, useMessageTimer } from '../composer/message-timer.ts';
import { strings } from '../i18n/strings.ts';

export function MessageTimerField({ conversation }: { conversation: Conversation }): ReactNode {
  const id = useId();
  const afterMs = useMessageTimer(conversation.id);
  const { canSend } = useStore(conversation.info);
  const isOffered = useHasFeature()('expiry');
  if (!canSend || !isOffered) return null;
  return (
    <div className="field">
      <label htmlFor={id}>{strings.vanishing}</label>
      <select
        id={id}
        className="input"
        value={String(afterMs)}
        aria-describedby={afterMs > 0 ? `${id}-note` : undefined}
        onChange={(e) => setMessageTimer(conversation.id, Number(e.target.value))}
      >
        {Object.entries(strings.vanishingTimes).map(([ms, text]) => (
          <option key={ms} value={ms}>
            {text}
          </option>
        ))}
      </select>
      {afterMs > 0 && (
        <p className="note" id={`${id}-note`}>
          {strings.vanishingNote}
        </p>
      )}
    </div>
  );
}
