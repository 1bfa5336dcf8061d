/** Sets the conversation's disappearing message timer. */
import type { Conversation } from '@parley/sdk';
import { type ReactNode, useId, useState } from 'react';
import { useIsReadOnly } from '@parley/react/internal/names/use-title.ts';
import { strings } from '../i18n/strings.ts';
import { formatTimer } from '@parley/react/internal/text/message-timer.ts';
import { useMessageTimer } from '@parley/sdk/internal';
import { describeLimitOrReason } from '@parley/react/internal/text/limit-text.ts';
import { useAction } from '@parley/react/internal/ui/use-action.ts';
import { ErrorMessage } from '@parley/react/internal/ui/error-message.tsx';

export function MessageTimerField({ conversation }: { conversation: Conversation }): ReactNode {
  const id = useId();
  const timer = useMessageTimer(conversation);
  const isReadOnly = useIsReadOnly();
  const [chosenMs, setChosenMs] = useState<number>();
  const { run, isBusy, error } = useAction(describeLimitOrReason);
  const savingMs = isBusy ? chosenMs : undefined;
  if (timer === undefined) return null;
  const save = (messageTimerMs: number): void => {
    setChosenMs(messageTimerMs);
    run(() => conversation.update({ messageTimerMs }), messageTimerMs);
  };
  return (
    <div className="field">
      <label htmlFor={id}>{strings.vanishing}</label>
      <select
        id={id}
        className="input"
        value={savingMs ?? timer.timerMs}
        disabled={isReadOnly || !timer.canChange}
        aria-describedby={`${id}-note`}
        onChange={(e) => save(Number(e.target.value))}
      >
        {timer.choicesMs.map((ms) => (
          <option key={ms} value={ms}>
            {ms === 0 ? strings.timer.off : formatTimer(ms)}
          </option>
        ))}
      </select>
      <p className="note" id={`${id}-note`}>
        {savingMs === undefined ? strings.timer.note : strings.schedule.saving}{' '}
        {timer.needsAdmin && strings.timer.adminsOnly}
      </p>
      <ErrorMessage text={error} />
    </div>
  );
}
