/** The Notifications page of Settings. Every change is saved at once. */
import type { NotificationSettings } from '@parley/sdk';
import { useClient, useStore } from '@parley/sdk/react';
import { type ReactNode, useEffect, useState } from 'react';
import { Icon } from '@parley/react/internal/ui/icons.tsx';
import { useTimes } from '@parley/react/internal/text/use-times.tsx';
import { useAction } from '@parley/react/internal/ui/use-action.ts';
import { ErrorMessage } from '@parley/react/internal/ui/error-message.tsx';
import { SettingSwitch } from '@parley/react/internal/ui/setting-switch.tsx';
import { KEYWORDS_MAX, KEYWORD_LENGTH_MAX } from '@parley/sdk/portable/limits';
import { strings } from '../i18n/strings.ts';
import { DeviceSetup } from '../status/device-setup.tsx';
import { setNotificationsEnabled, useNotificationState } from '../status/notifications.ts';
import { useNotifications } from '../unread/current-notifications.ts';
import './settings-page.css';
import { QuietHours } from './quiet-hours.tsx';
import { chooseSound, playSound, readSound, SOUNDS } from './sounds.ts';

interface SectionProps {
  readonly settings: NotificationSettings;
  readonly save: (change: Partial<NotificationSettings>) => void;
}

const LEVELS = ['all', 'mentions', 'none'] as const;
const SNOOZE_HOURS = [1, 2, 8, 24];

/** The two clicks of a double-click compute slightly different times. */
function toKey(change: Partial<NotificationSettings>): unknown {
  return change.snoozeUntilMs ? 'snooze' : change;
}

function useSettings() {
  const store = useNotifications()?.settings;
  const settings = useStore(store);
  const isLive = useStore(useClient().connection).phase === 'live';
  const { run, error } = useAction();
  const save: SectionProps['save'] = (change) =>
    run(async () => store?.update(change), toKey(change));
  const problem = <ErrorMessage text={error} />;
  return { store, settings, isLive, problem, save };
}

/** The section of this page that the status dialog also shows. */
export function PauseNotifications(): ReactNode {
  const { settings, isLive, problem, save } = useSettings();
  if (settings === undefined) return null;
  return (
    <fieldset className="notify-settings" disabled={!isLive}>
      <Snooze settings={settings} save={save} />
      {problem}
    </fieldset>
  );
}

export function NotificationsPage(): ReactNode {
  const { store, settings, isLive, problem, save } = useSettings();
  const state = useNotificationState();
  useEffect(() => {
    // A change of address sends no hint, so an empty update reloads the status.
    if (store?.get()?.emailStatus) store.update({}).catch(() => undefined);
  }, [store]);
  return (
    <>
      <SettingSwitch
        label={strings.deviceNotifications}
        note={strings.deviceNotificationsNote}
        isOn={state === 'on'}
        isDisabled={state === 'no'}
        onChange={(isOn) => void setNotificationsEnabled(isOn)}
      />
      {state !== 'off' && <DeviceSetup />}
      <SoundChoice />
      {problem}
      {(!isLive || settings === undefined) && (
        <p className="note" role="status">
          {isLive ? strings.loading : strings.notifySettingsOffline}
        </p>
      )}
      {settings && (
        <fieldset className="notify-settings" disabled={!isLive}>
          <Snooze settings={settings} save={save} />
          <div className="field">
            <label htmlFor="notify-level">{strings.notifyAbout}</label>
            <select
              id="notify-level"
              className="input"
              value={settings.level}
              onChange={(e) => save({ level: LEVELS[e.target.selectedIndex] ?? 'all' })}
            >
              {LEVELS.map((level) => (
                <option key={level} value={level}>
                  {level === 'mentions'
                    ? strings.notifyDirectAndMentions
                    : strings.notifyLevels[level]}
                </option>
              ))}
            </select>
            <p className="note">
              {strings.notifyDefaultNote}{' '}
              {settings.level === 'mentions' && strings.encryptedKeywordsNote}
            </p>
          </div>
          {settings.emailStatus && (
            <SettingSwitch
              label={strings.emailNotifications}
              note={strings.emailNotificationNotes[settings.emailStatus]}
              isOn={settings.emailStatus === 'ready' && !settings.emailOff}
              isDisabled={settings.emailStatus !== 'ready'}
              onChange={(isOn) => save({ emailOff: !isOn })}
            />
          )}
          <Keywords settings={settings} save={save} />
          <QuietHours settings={settings} save={save} />
        </fieldset>
      )}
    </>
  );
}

function SoundChoice(): ReactNode {
  const [sound, setSound] = useState(readSound);
  return (
    <fieldset className="section plain">
      <legend>{strings.notifySound}</legend>
      <div className="choice">
        {SOUNDS.map((choice) => (
          <label key={choice}>
            <input
              type="radio"
              name="sound"
              checked={sound === choice}
              onClick={() => playSound(choice)}
              onChange={() => {
                chooseSound(choice);
                setSound(choice);
              }}
            />
            <span>{strings.notifySounds[choice]}</span>
          </label>
        ))}
      </div>
    </fieldset>
  );
}

function Snooze({ settings: { snoozeUntilMs }, save }: SectionProps): ReactNode {
  const times = useTimes();
  return (
    <fieldset className="section plain">
      <legend>{strings.snooze}</legend>
      {snoozeUntilMs > Date.now() ? (
        <div className="setting">
          <span className="note grow" role="status">
            {strings.notifyUntil(times.formatDateTime(snoozeUntilMs))}
          </span>
          <button
            type="button"
            className="button primary"
            onClick={() => save({ snoozeUntilMs: 0 })}
          >
            {strings.snoozeResume}
          </button>
        </div>
      ) : (
        <div className="notify-chips">
          {SNOOZE_HOURS.map((hours) => (
            <button
              type="button"
              key={hours}
              onClick={() => save({ snoozeUntilMs: Date.now() + hours * 3_600_000 })}
            >
              {strings.snoozeHours(hours)}
            </button>
          ))}
        </div>
      )}
    </fieldset>
  );
}

function Keywords({ settings: { keywords }, save }: SectionProps): ReactNode {
  const [text, setText] = useState('');
  const typed = text
    .split(/[,，、،]/)
    .map((word) => word.trim())
    .filter(Boolean);
  const next = [...new Set([...keywords, ...typed])];
  const isValid =
    next.length <= KEYWORDS_MAX &&
    typed.every((word) => Array.from(word).length <= KEYWORD_LENGTH_MAX);
  return (
    <form
      className="field"
      onSubmit={(e) => {
        e.preventDefault();
        if (!isValid || typed.length === 0) return;
        save({ keywords: next });
        setText('');
      }}
    >
      <label htmlFor="keywords">{strings.keywords}</label>
      <div className="notify-row">
        <input
          id="keywords"
          className="input"
          dir="auto"
          autoComplete="off"
          aria-describedby="keywords-note"
          aria-invalid={!isValid}
          value={text}
          onChange={(e) => setText(e.target.value)}
        />
        <button type="submit" className="button">
          {strings.keywordAdd}
        </button>
      </div>
      <p id="keywords-note" className={isValid ? 'note' : 'error'} aria-live="polite">
        {isValid ? strings.keywordsNote : strings.keywordsLimit}
      </p>
      <div className="notify-chips">
        {keywords.map((word) => (
          <button
            type="button"
            key={word}
            aria-label={strings.keywordRemove(word)}
            onClick={() => save({ keywords: keywords.filter((other) => other !== word) })}
          >
            <bdi className="clip">{word}</bdi>
            <Icon name="close" size={14} />
          </button>
        ))}
      </div>
    </form>
  );
}
