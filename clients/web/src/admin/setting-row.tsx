/** A row of the settings page, with the control that fits the setting's type. */
import { type ReactNode, type RefObject, useRef, useState } from 'react';
import { InlineConfirm } from '@parley/react/internal/ui/inline-confirm.tsx';
import { useToast } from '@parley/react/internal/ui/toasts.tsx';
import { useAction } from '@parley/react/internal/ui/use-action.ts';
import { SettingSwitch } from '@parley/react/internal/ui/setting-switch.tsx';
import { normalizeNumber } from '@parley/sdk/portable/text/typed-input';
import { getErrorText, useAdmin } from './admin-client.ts';
import { adminStrings } from './admin-strings.ts';
import { ErrorMessage } from './components.tsx';
import type { Setting } from './contract.ts';
import { describeSetting, isChanged } from './setting-topics.ts';
import { formatQuantity, isBaseUnit, parseQuantity } from './setting-units.ts';
import { useDraft } from './use-draft.ts';

const RETENTION = /^PARLEY_(HISTORY|UNDELIVERED|MEDIA_RETENTION|AUDIT)_MS$/;

export function StartupSetting({ setting }: { setting: Setting }): ReactNode {
  const isHidden = setting.type === 'secret' && isChanged(setting);
  const text = formatValue(setting, setting.value) || adminStrings.notSet;
  return (
    <li className="admin-row">
      <Description setting={setting} />
      <span className="admin-value">
        {isHidden ? adminStrings.secretSet : text}
        {setting.unit === 'KiB' && ' KiB'}
      </span>
    </li>
  );
}

function Description({ setting }: { setting: Setting }): ReactNode {
  const { name, origin = '' } = setting;
  const [label, hint] = describeSetting(setting);
  return (
    <span className="stack grow">
      <span className="name" id={name}>
        {label}
      </span>
      <span className="under">{hint}</span>
      <span className="under">
        <code>{name}</code>
        {isChanged(setting) && <b> · {adminStrings.origins[origin] ?? origin}</b>}
      </span>
    </span>
  );
}

interface Change {
  readonly value: string;
  readonly isReset?: boolean;
}

export function EditableSetting({
  setting,
  onChange,
}: {
  setting: Setting;
  onChange: () => void;
}): ReactNode {
  const { form, draft, unconfirmed, error, edit, save, request, apply, focusControl } =
    useSettingEditor(setting, onChange);
  const { unsetValue = '' } = setting;
  return (
    <li>
      <form
        ref={form}
        className="admin-row"
        onSubmit={(e) => {
          e.preventDefault();
          if (draft !== undefined) save(draft);
        }}
      >
        <Description setting={setting} />
        <div className="admin-control">
          <Control setting={setting} draft={draft} onEdit={edit} onSave={save} />
          {draft !== undefined && unconfirmed === undefined && (
            <button type="submit" className="button small primary">
              {adminStrings.save}
            </button>
          )}
          {draft === undefined && setting.origin === 'settings' && (
            <button
              type="button"
              className="button small"
              onClick={() => request({ value: unsetValue, isReset: true })}
            >
              {adminStrings.takeBack}
            </button>
          )}
        </div>
        <ErrorMessage text={error} />
        {unconfirmed !== undefined && (
          <InlineConfirm
            question={adminStrings.askRetention(formatValue(setting, unconfirmed.value))}
            follows={adminStrings.askRetentionMore}
            yes={adminStrings.shortenRetention}
            onConfirm={() => apply(unconfirmed)}
            onCancel={() => {
              edit(undefined);
              focusControl();
            }}
          />
        )}
      </form>
    </li>
  );
}

interface SettingEditor {
  readonly form: RefObject<HTMLFormElement | null>;
  readonly draft: string | undefined;
  readonly unconfirmed: Change | undefined;
  readonly error: string | undefined;
  readonly edit: (text: string | undefined) => void;
  readonly save: (text: string) => void;
  /** Applies a change, or requests confirmation if the change deletes data. */
  readonly request: (change: Change) => void;
  readonly apply: (change: Change) => void;
  readonly focusControl: () => void;
}

function useSettingEditor(setting: Setting, onChange: () => void): SettingEditor {
  const operator = useAdmin();
  const notify = useToast();
  const form = useRef<HTMLFormElement>(null);
  const [draft, setDraft, clearSaved] = useDraft<string | undefined>(undefined);
  const [unconfirmed, setUnconfirmed] = useState<Change | undefined>(undefined);
  const { run, error, setError } = useAction(getErrorText);
  const { name } = setting;
  const edit = (text: string | undefined): void => {
    setDraft(text);
    setError(undefined);
    setUnconfirmed(undefined);
  };
  // The Save, Reset and confirmation buttons disappear after use.
  const focusControl = (): void =>
    form.current?.querySelector<HTMLElement>('.input, .switch')?.focus();
  const apply = ({ value, isReset = false }: Change): void => {
    focusControl();
    run(async () => {
      await operator.call(
        'SetSettings',
        isReset ? { unset: [name] } : { set: [`${name}=${value}`] },
      );
      clearSaved();
      setUnconfirmed((current) => (current?.value === value ? undefined : current));
      notify(adminStrings.saved);
      onChange();
    }, [value, isReset]);
  };
  const request = (change: Change): void =>
    shortensRetention(setting, change) ? setUnconfirmed(change) : apply(change);
  const save = (text: string): void => {
    const parsed = parseValue(setting, text);
    if ('error' in parsed) setError(parsed.error);
    else request(parsed);
  };
  return { form, draft, unconfirmed, error, edit, save, request, apply, focusControl };
}

interface ControlProps {
  readonly setting: Setting;
  readonly draft: string | undefined;
  readonly onEdit: (text: string) => void;
  readonly onSave: (text: string) => void;
}

function Control({ setting, draft, onEdit, onSave }: ControlProps): ReactNode {
  const { name, value, choices = [] } = setting;
  if (name === 'PARLEY_FEATURES_OFF')
    return <FeatureSwitches value={draft ?? value ?? ''} onEdit={onEdit} />;
  const aria = { 'aria-labelledby': name };
  if (choices.toSorted().join() === 'off,on')
    return (
      <button
        {...aria}
        type="button"
        role="switch"
        className="switch"
        aria-checked={value === 'on'}
        onClick={() => onSave(value === 'on' ? 'off' : 'on')}
      />
    );
  if (choices.length > 0)
    return (
      <select
        {...aria}
        className="input"
        value={draft ?? value}
        onChange={(e) => onEdit(e.target.value)}
      >
        {choices.map((choice) => (
          <option key={choice} value={choice}>
            {formatValue(setting, choice)}
          </option>
        ))}
      </select>
    );
  return (
    <input
      {...aria}
      className="input"
      autoComplete="off"
      value={draft ?? formatValue(setting, value)}
      onChange={(e) => onEdit(e.target.value)}
    />
  );
}

/** `value` lists the disabled features. A disabled feature without a label appears under its name. */
function FeatureSwitches({
  value,
  onEdit,
}: {
  value: string;
  onEdit: (text: string) => void;
}): ReactNode {
  const disabled: readonly string[] = value.match(/[^\s,]+/g) ?? [];
  const features = new Set([...Object.keys(adminStrings.features), ...disabled]);
  return (
    <div className="admin-features">
      {[...features].map((feature) => (
        <SettingSwitch
          key={feature}
          label={adminStrings.features[feature] ?? feature}
          isOn={!disabled.includes(feature)}
          onChange={(isOn) =>
            onEdit(
              (isOn ? disabled.filter((each) => each !== feature) : [...disabled, feature]).join(),
            )
          }
        />
      ))}
    </div>
  );
}

function formatValue({ name, type, unit }: Setting, value = ''): string {
  if (name === 'PARLEY_SIGNUP_CHECK') return adminStrings.signupChecks[value] ?? value;
  if (/^PARLEY_CHANNEL_(CREATORS|MENTIONS)$/.test(name))
    return adminStrings.channelRoles[value] ?? value;
  if (type === 'choice') return adminStrings.settingChoices[value] ?? value;
  if (value === '0' && RETENTION.test(name)) return adminStrings.forever;
  return isBaseUnit(unit) ? formatQuantity(Number(value), unit, adminStrings.languageTag) : value;
}

function parseValue(setting: Setting, input: string): Change | { readonly error: string } {
  const { name, type, unit, min = 0, max = 0 } = setting;
  const text = input.trim();
  if (type !== 'integer') return { value: text };
  const isForever =
    RETENTION.test(name) && text.toLowerCase() === adminStrings.forever.toLowerCase();
  if (!isBaseUnit(unit)) {
    const digits = normalizeNumber(text);
    const isValid = /^\d+$/.test(digits) && Number(digits) >= min && Number(digits) <= max;
    return isValid ? { value: digits } : { error: adminStrings.outOfRange(`${min}`, `${max}`) };
  }
  const value = isForever ? 0 : parseQuantity(text, unit, adminStrings.languageTag);
  if (value === undefined) return { error: adminStrings.unitNeeded[unit] };
  if (value >= min && value <= max) return { value: String(value) };
  const format = (bound: number): string => formatQuantity(bound, unit, adminStrings.languageTag);
  return { error: adminStrings.outOfRange(format(min), format(max)) };
}

/** A retention period of 0 keeps data forever. */
function shortensRetention({ name, value }: Setting, change: Change): boolean {
  return RETENTION.test(name) && (Number(change.value) || Infinity) < (Number(value) || Infinity);
}
