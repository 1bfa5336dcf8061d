/** The dialog that picks a due time, from presets or a date and time field. */
import { useClient, useStore } from '@parley/sdk/react';
import { type ReactNode, useId, useState } from 'react';
import { Sheet, FooterButton } from '../ui/sheet.tsx';
import { strings } from '../i18n/strings.ts';
import { useToast } from '../ui/toasts.tsx';
import { getReason } from '../text/reason-text.ts';
import { getPresets, parseLocalTime, toLocalTime } from './due-times.ts';
import { formatDueTime, describeScheduleError } from './schedule-text.ts';
import { describeLimit } from '../text/limit-text.ts';
import { useAction } from '../ui/use-action.ts';
import { ErrorMessage } from '../ui/error-message.tsx';

interface TimeSheetProps {
  readonly title: string;
  readonly action: string;
  readonly initialMs?: number;
  /** Why the content cannot be submitted yet. */
  readonly missing?: string | undefined;
  readonly submit: (dueTimeMs: number) => Promise<unknown>;
  readonly onClose: () => void;
  readonly children?: ReactNode;
}

export function TimeSheet(props: TimeSheetProps): ReactNode {
  const text = strings.schedule;
  const notify = useToast();
  const isLive = useStore(useClient().connection).phase === 'live';
  const [presets] = useState(() => getPresets(Date.now()));
  // A preset keeps its exact time, because a local time is ambiguous when the clocks go back.
  const [choice, setChoice] = useState<number | string>(() =>
    props.initialMs !== undefined && props.initialMs > Date.now()
      ? props.initialMs
      : (presets[2]?.[1] ?? ''),
  );
  const { run, isBusy, error } = useAction(
    (thrown) => describeLimit(thrown) ?? describeScheduleError(getReason(thrown)),
  );
  const due = typeof choice === 'number' ? choice : parseLocalTime(choice, Date.now());
  const invalid = typeof due === 'number' ? props.missing : text.invalid[due];
  const submit = async (dueTimeMs: number): Promise<void> => {
    await props.submit(dueTimeMs);
    notify(text.confirmed(formatDueTime(dueTimeMs)));
    props.onClose();
  };
  const foot = (
    <FooterButton
      missing={isBusy ? text.saving : isLive ? invalid : text.offline}
      onClick={() => run(() => submit(Number(due)))}
    >
      {props.action}
    </FooterButton>
  );
  return (
    <Sheet title={props.title} close={props.onClose} foot={foot}>
      <div className="sheet-body">
        {props.children}
        <div className="time-presets">
          {presets.map(([name, timeMs]) => (
            <button
              type="button"
              key={name}
              aria-pressed={choice === timeMs}
              onClick={() => setChoice(timeMs)}
            >
              <b>{text.presets[name]}</b> <span className="note">{formatDueTime(timeMs)}</span>
            </button>
          ))}
        </div>
        <TimeField
          value={typeof choice === 'number' ? toLocalTime(choice) : choice}
          onChange={setChoice}
        />
        <ErrorMessage text={error} />
      </div>
    </Sheet>
  );
}

function TimeField(props: { value: string; onChange: (value: string) => void }): ReactNode {
  const id = useId();
  const { timeZone } = new Intl.DateTimeFormat().resolvedOptions();
  return (
    <div className="field">
      <label htmlFor={id}>
        {strings.schedule.custom} ({timeZone.replaceAll('_', ' ')})
      </label>
      <input
        id={id}
        className="input"
        type="datetime-local"
        value={props.value}
        onChange={(e) => props.onChange(e.target.value)}
      />
    </div>
  );
}
