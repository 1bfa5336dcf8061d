/** The status editor: an emoji, a text and when to clear them. */
import type { User } from '@parley/sdk';
import { useClient, useConnection, useMe } from '@parley/sdk/react';
import { type ReactNode, useId, useRef, useState } from 'react';
import { Icon } from '@parley/react/internal/ui/icons.tsx';
import { Sheet } from '@parley/react/internal/ui/sheet.tsx';
import {
  EmojiPopover,
  type EmojiPopoverHandle,
} from '@parley/react/internal/emoji/emoji-popover.tsx';
import { EmojiText } from '@parley/react/internal/emoji/lazy-emoji.tsx';
import { PROFILE_TEXT_MAX } from '@parley/sdk/portable/limits';
import { strings } from '../i18n/strings.ts';
import { parseLocalTime, toLocalTime } from '@parley/react/internal/schedule/due-times.ts';
import { useAction } from '@parley/react/internal/ui/use-action.ts';
import { ErrorMessage } from '@parley/react/internal/ui/error-message.tsx';
import { describeError } from '@parley/react/internal/text/reason-text.ts';
import { type Duration, DURATIONS, getExpiry } from './profile-times.ts';
import './people.css';
import { isImeKey } from '@parley/react/internal/ui/ime.ts';

interface Draft {
  readonly emoji: string;
  readonly text: string;
  readonly duration: Duration | 'custom';
  /** The value of the date and time field. */
  readonly customTime: string;
}

interface DraftProps {
  readonly draft: Draft;
  readonly change: (part: Partial<Draft>) => void;
}

/** Only an emoji appears beside the name, so a text without one gets this. */
const DEFAULT_EMOJI = '💬';
const PRESETS = [
  ['meeting', '📅', 'hour'],
  ['focusing', '🎧', 'fourHours'],
  ['lunch', '🍽️', 'halfHour'],
  ['sick', '🤒', 'today'],
  ['vacation', '🌴', 'never'],
] as const;
const CHOICES = [...DURATIONS, 'custom'] as const;

export function StatusSheet(props: { onClose: () => void; children?: ReactNode }): ReactNode {
  const me = useMe();
  const [draft, setDraft] = useState(() => toDraft(me));
  const { save, isBusy, errorText, clearError } = useSaveStatus(props.onClose);
  const change: DraftProps['change'] = (part) => {
    setDraft({ ...draft, ...part });
    clearError();
  };
  const foot = (
    <>
      {(me.statusText || me.statusEmoji) && (
        <button
          type="button"
          className="button"
          onClick={() => save({ ...draft, emoji: '', text: '' })}
        >
          {strings.profile.clearStatus}
        </button>
      )}
      <button
        type="button"
        className="button primary"
        aria-busy={isBusy}
        onClick={() => save(draft)}
      >
        {isBusy ? strings.oneMoment : strings.save}
      </button>
    </>
  );
  return (
    <Sheet title={strings.profile.setStatus} close={props.onClose} foot={foot}>
      <div className="sheet-body">
        <StatusField draft={draft} change={change} onSubmit={() => save(draft)} />
        <Presets draft={draft} change={change} />
        <ExpiryField draft={draft} change={change} />
        <ErrorMessage text={errorText} />
        {props.children}
      </div>
    </Sheet>
  );
}

function toDraft({ statusEmoji = '', statusText = '', statusExpireTimeMs }: User): Draft {
  return {
    emoji: statusEmoji,
    text: statusText,
    duration: statusExpireTimeMs ? 'custom' : 'never',
    customTime: toLocalTime(statusExpireTimeMs ?? getExpiry('hour', Date.now())),
  };
}

function useSaveStatus(onSaved: () => void): {
  save: (draft: Draft) => void;
  isBusy: boolean;
  errorText: string;
  clearError: () => void;
} {
  const client = useClient();
  const isLive = useConnection().phase === 'live';
  const { run, isBusy, error, setError } = useAction(
    (thrown) => `${strings.profile.statusNotSaved} ${describeError(thrown)}`,
  );
  const save = ({ emoji, text, duration, customTime }: Draft): void => {
    const statusText = text.trim();
    const statusEmoji = emoji || (statusText && DEFAULT_EMOJI);
    const expiry =
      duration === 'custom' && statusEmoji
        ? parseLocalTime(customTime, Date.now())
        : getExpiry(duration === 'custom' ? 'never' : duration, Date.now());
    if (typeof expiry === 'string') return setError(strings.schedule.invalid[expiry]);
    if (!isLive) return setError(strings.profile.offline);
    run(() =>
      client.me.update({ statusText, statusEmoji, statusExpireTimeMs: expiry }).then(onSaved),
    );
  };
  return { save, isBusy, errorText: error ?? '', clearError: () => setError(undefined) };
}

function StatusField({
  draft,
  change,
  onSubmit,
}: DraftProps & { onSubmit: () => void }): ReactNode {
  const picker = useRef<EmojiPopoverHandle>(null);
  const [isPicking, setPicking] = useState(false);
  return (
    <div
      className="status-field"
      // Otherwise Escape would close the dialog along with the picker.
      onKeyDownCapture={(e) => isPicking && e.key === 'Escape' && e.preventDefault()}
    >
      <button
        type="button"
        className="icon-button"
        aria-label={`${strings.profile.statusEmoji} ${draft.emoji}`.trim()}
        aria-haspopup="dialog"
        aria-expanded={isPicking}
        onClick={(e) => picker.current?.open(e.currentTarget)}
      >
        {draft.emoji ? <EmojiText text={draft.emoji} /> : <Icon name="smile" />}
      </button>
      <EmojiPopover ref={picker} onSelect={(emoji) => change({ emoji })} onToggle={setPicking} />
      <input
        className="input"
        dir="auto"
        data-focus
        enterKeyHint="done"
        maxLength={PROFILE_TEXT_MAX}
        aria-label={strings.profile.statusText}
        placeholder={strings.profile.statusHint}
        value={draft.text}
        onChange={(e) => change({ text: e.target.value })}
        onKeyDown={(e) => {
          if (e.key !== 'Enter' || isImeKey(e.nativeEvent)) return;
          e.preventDefault();
          onSubmit();
        }}
      />
    </div>
  );
}

function Presets({ draft, change }: DraftProps): ReactNode {
  return (
    <div className="status-presets" role="group" aria-label={strings.profile.suggestions}>
      {PRESETS.map(([name, emoji, duration]) => {
        const text = strings.profile.presets[name];
        return (
          <button
            type="button"
            key={name}
            aria-pressed={draft.text === text && draft.emoji === emoji}
            onClick={() => change({ emoji, text, duration })}
          >
            <span aria-hidden="true">{emoji}</span>
            <span className="grow">{text}</span>
            {duration !== 'never' && (
              <span className="note">{strings.profile.durations[duration]}</span>
            )}
          </button>
        );
      })}
    </div>
  );
}

function ExpiryField({ draft, change }: DraftProps): ReactNode {
  const id = useId();
  return (
    <div className="field">
      <label htmlFor={id}>{strings.profile.clearAfter}</label>
      <select
        id={id}
        className="input"
        value={draft.duration}
        onChange={(e) => change({ duration: CHOICES[e.target.selectedIndex] ?? 'never' })}
      >
        {CHOICES.map((choice) => (
          <option key={choice} value={choice}>
            {strings.profile.durations[choice]}
          </option>
        ))}
      </select>
      {draft.duration === 'custom' && (
        <input
          type="datetime-local"
          className="input"
          aria-label={strings.profile.expiryTime}
          value={draft.customTime}
          onChange={(e) => change({ customTime: e.target.value })}
        />
      )}
    </div>
  );
}
