/** The quiet hours settings: one range for every day, or a range for each weekday. Every valid change is saved at once. */
import type { NotificationSettings, QuietDay } from '@parley/sdk';
import { type ReactNode, useId, useState } from 'react';
import { SettingSwitch } from '@parley/react/internal/ui/setting-switch.tsx';
import { strings } from '../i18n/strings.ts';
import './quiet-hours.css';

type TimeRange = Omit<QuietDay, 'weekday'>;

interface Schedule {
  readonly daily: TimeRange;
  /** Undefined if `daily` applies every day. */
  readonly days: readonly QuietDay[] | undefined;
}

interface QuietHoursProps {
  readonly settings: NotificationSettings;
  readonly save: (change: Partial<NotificationSettings>) => void;
}

const WEEKDAYS = [1, 2, 3, 4, 5, 6, 7];
const MODES = ['hours', 'allDay', 'off'] as const;
const NIGHT = { from: '22:00', to: '07:00' };
const ALL_DAY = { from: '00:00', to: '24:00' };

export function QuietHours({ settings, save }: QuietHoursProps): ReactNode {
  const { quietHours, quietDays } = settings;
  const { timeZone } = new Intl.DateTimeFormat().resolvedOptions();
  const [invalid, setInvalid] = useState<Schedule>();
  const saved = quietHours && {
    daily: quietHours,
    days: quietDays?.length ? quietDays : undefined,
  };
  const shown = invalid ?? saved;
  const change = (next: Schedule): void => {
    const isValid = findProblem(next) === undefined;
    setInvalid(isValid ? undefined : next);
    if (isValid) save({ quietHours: { ...next.daily, timeZone }, quietDays: next.days ?? [] });
  };
  const turnOff = (): void => {
    setInvalid(undefined);
    save({ quietHours: null });
  };
  return (
    <>
      <SettingSwitch
        label={strings.quietHours}
        note={strings.quietHoursNote(quietHours?.timeZone ?? timeZone)}
        isOn={shown !== null}
        onChange={(isOn) => (isOn ? change({ daily: NIGHT, days: undefined }) : turnOff())}
      />
      {shown && <ScheduleFields schedule={shown} onChange={change} />}
      {invalid && (
        <p className="error" role="alert">
          {findProblem(invalid)}
        </p>
      )}
    </>
  );
}

function findProblem({ daily, days }: Schedule): string | undefined {
  if (days?.length === 0) return strings.quietDays.noDay;
  return [daily, ...(days ?? [])].every(isValidRange) ? undefined : strings.quietHoursInvalid;
}

function isValidRange({ from, to }: TimeRange): boolean {
  return from !== '' && to !== '' && from !== to;
}

function ScheduleFields(props: {
  schedule: Schedule;
  onChange: (next: Schedule) => void;
}): ReactNode {
  const { daily, days } = props.schedule;
  const setWeekly = (isWeekly: boolean): void => {
    const { from, to } = isValidRange(daily) ? daily : NIGHT;
    const week = WEEKDAYS.map((weekday) => ({ weekday, from, to }));
    props.onChange({ daily: { from, to }, days: isWeekly ? week : undefined });
  };
  const setDay = (weekday: number, range: TimeRange | undefined): void => {
    const others = days?.filter((day) => day.weekday !== weekday) ?? [];
    const changed = range ? [{ weekday, from: range.from, to: range.to }] : [];
    props.onChange({ daily, days: [...others, ...changed] });
  };
  return (
    <>
      <SettingSwitch
        label={strings.quietDays.label}
        note={strings.quietDays.note}
        isOn={days !== undefined}
        onChange={setWeekly}
      />
      {days === undefined ? (
        <DailyFields range={daily} onChange={(range) => props.onChange({ daily: range, days })} />
      ) : (
        <div className="quiet-days">
          {WEEKDAYS.map((weekday) => (
            <DayFields
              key={weekday}
              name={strings.quietDays.weekdays[weekday - 1] ?? ''}
              range={days.find((day) => day.weekday === weekday)}
              defaultRange={daily}
              onChange={(range) => setDay(weekday, range)}
            />
          ))}
        </div>
      )}
    </>
  );
}

function DailyFields(props: { range: TimeRange; onChange: (range: TimeRange) => void }): ReactNode {
  const id = useId();
  return (
    <div className="notify-row">
      {(['from', 'to'] as const).map((end) => (
        <div className="field" key={end}>
          <label htmlFor={id + end}>{strings.quietHoursEnds[end]}</label>
          <input
            id={id + end}
            type="time"
            className="input"
            value={props.range[end]}
            onChange={(e) => props.onChange({ ...props.range, [end]: e.target.value })}
          />
        </div>
      ))}
    </div>
  );
}

interface DayFieldsProps {
  readonly name: string;
  readonly range: TimeRange | undefined;
  readonly defaultRange: TimeRange;
  readonly onChange: (range: TimeRange | undefined) => void;
}

function DayFields({ name, range, defaultRange, onChange }: DayFieldsProps): ReactNode {
  const id = useId();
  const isAllDay = range?.from === ALL_DAY.from && range.to === ALL_DAY.to;
  const ranges = [defaultRange, ALL_DAY, undefined];
  return (
    <div className="quiet-day">
      <label htmlFor={id}>{name}</label>
      <select
        id={id}
        className="input"
        value={isAllDay ? 'allDay' : range ? 'hours' : 'off'}
        onChange={(e) => onChange(ranges[e.target.selectedIndex])}
      >
        {MODES.map((mode) => (
          <option key={mode} value={mode}>
            {strings.quietDays.modes[mode]}
          </option>
        ))}
      </select>
      {range &&
        !isAllDay &&
        (['from', 'to'] as const).map((end) => (
          <input
            key={end}
            type="time"
            className="input"
            aria-label={`${name}: ${strings.quietHoursEnds[end]}`}
            // A time field has no 24:00.
            value={range[end] === ALL_DAY.to ? '00:00' : range[end]}
            onChange={(e) => onChange({ ...range, [end]: e.target.value })}
          />
        ))}
    </div>
  );
}
