/** Sets the conversation's disappearing message timer. */
import type { Conversation } from '@parley/sdk';
import { useMe, useStore } from '@parley/sdk/react';
import { type ReactNode, useId, useState } from 'react';
import { useIsReadOnly } from '@parley/react/internal/names/use-title.ts';
import { strings } from '../i18n/strings.ts';
import { formatTimer } from '@parley/react/internal/text/message-timer.ts';
import { canSetTimer, getActingRole, useHasFeature } from '@parley/sdk/internal';
import { describeLimitOrReason } from '@parley/react/internal/text/limit-text.ts';
import { useAction } from '@parley/react/internal/ui/use-action.ts';
import { ErrorMessage } from '@parley/react/internal/ui/error-message.tsx';

const CHOICES_MS = [0, 300_000, 3_600_000, 86_400_000, 604_800_000, 2_419_200_000];

export function MessageTimerField({ conversation }: { conversation: Conversation }): ReactNode {
  const id = useId();
  const info = useStore(conversation.info);
  const me = useMe();
  const isReadOnly = useIsReadOnly();
  const [chosenMs, setChosenMs] = useState<number>();
  const { run, isBusy, error } = useAction(describeLimitOrReason);
  const savingMs = isBusy ? chosenMs : undefined;
  const isOffered = useHasFeature()('expiry');
  if (!isOffered && info.messageTimerMs === 0) return null;
  const save = (messageTimerMs: number): void => {
    setChosenMs(messageTimerMs);
    run(() => conversation.update({ messageTimerMs }), messageTimerMs);
  };
  const choices = [...new Set([...CHOICES_MS, info.messageTimerMs])].sort((a, b) => a - b);
  return (
    <div className="field">
      <label htmlFor={id}>{strings.vanishing}</label>
      <select
        id={id}
        className="input"
        value={savingMs ?? info.messageTimerMs}
        disabled={isReadOnly || !canSetTimer(info, me)}
        aria-describedby={`${id}-note`}
        onChange={(e) => save(Number(e.target.value))}
      >
        {choices.map((ms) => (
          <option key={ms} value={ms}>
            {ms === 0 ? strings.timer.off : formatTimer(ms)}
          </option>
        ))}
      </select>
      <p className="note" id={`${id}-note`}>
        {savingMs === undefined ? strings.timer.note : strings.schedule.saving}{' '}
        {info.kind === 'group' &&
          !info.groupDm &&
          getActingRole(info, me) === 'member' &&
          strings.timer.adminsOnly}
      </p>
      <ErrorMessage text={error} />
    </div>
  );
}
