/**
 * Converts a user's quiet hours between the input format and the single string that is stored in the database:
 * `FROM TO ZONE`, optionally followed by ` DAYS`. Rows from earlier versions have only the first three parts.
 *
 * DAYS has seven comma-separated entries, starting with Monday. An entry is empty, or holds its start and end in minutes
 * as three base-36 digits each, so that a full week fits the column's 100 characters.
 */
import { badField } from '../../../../api/validation/field-errors.ts';
import { END_OF_DAY_PATTERN, TIME_OF_DAY_PATTERN } from '../../../../core/rules/field-limits.ts';
import type { QuietDay } from '../../../../core/portable/messages/quiet-time.ts';
import type { QuietHours, UserPatch } from '../contract.ts';
import { isTimeZone } from './profile-details.ts';

const WEEKDAYS = [1, 2, 3, 4, 5, 6, 7];

/** Returns the new stored string, which is '' if quiet hours are off. Throws BAD_FIELD if the input is invalid. */
export function patchQuietHours(
  stored: string,
  { quietHours, quietDays }: Pick<UserPatch, 'quietHours' | 'quietDays'>,
): string {
  if (quietHours === undefined && quietDays === undefined) return stored;
  const before = parseQuietHours(stored);
  const hours = quietHours === undefined ? before : quietHours && checkHours(quietHours);
  if (!hours) {
    if (quietDays?.length) throw badField('quietDays', 'needs quiet hours: also set quietHours');
    return '';
  }
  // A client that shows only one range expects its edit to apply, but may also send the range back unchanged.
  const isSameRange = hours.from === before?.from && hours.to === before.to;
  const days = quietDays ?? (isSameRange ? parseQuietDays(stored) : []);
  const range = `${hours.from} ${hours.to} ${hours.timeZone}`;
  return days.length === 0 ? range : `${range} ${formatDays(days)}`;
}

export function parseQuietHours(text: string): QuietHours | undefined {
  const [from = '', to = '', timeZone = ''] = text.split(' ');
  return text === '' ? undefined : { from, to, timeZone };
}

export function parseQuietDays(text: string): QuietDay[] {
  const entries = text.split(' ')[3]?.split(',') ?? [];
  return entries.flatMap((entry, i) =>
    entry === ''
      ? []
      : [{ weekday: i + 1, from: decodeTime(entry.slice(0, 3)), to: decodeTime(entry.slice(3)) }],
  );
}

function checkHours({ from = '', to = '', timeZone = '' }: Partial<QuietHours>): QuietHours {
  checkRange('quietHours', { from, to }, TIME_OF_DAY_PATTERN);
  if (!isTimeZone(timeZone))
    throw badField('quietHours.timeZone', 'must be a time zone name such as Europe/Berlin');
  return { from, to, timeZone };
}

function checkRange(path: string, { from, to }: Omit<QuietDay, 'weekday'>, end: RegExp): void {
  if (!TIME_OF_DAY_PATTERN.test(from))
    throw badField(`${path}.from`, 'must be a time such as 22:00');
  if (!end.test(to)) throw badField(`${path}.to`, 'must be a time such as 22:00');
  if (from === to) throw badField(`${path}.to`, `must differ from ${path}.from`);
}

function formatDays(days: readonly QuietDay[]): string {
  const entries = new Map<number, string>();
  for (const [i, day] of days.entries()) {
    const path = `quietDays.days[${i}]`;
    if (!WEEKDAYS.includes(day.weekday) || entries.has(day.weekday))
      throw badField(`${path}.weekday`, 'must be from 1 (Monday) to 7 (Sunday), and not repeat');
    checkRange(path, day, END_OF_DAY_PATTERN);
    entries.set(day.weekday, encodeTime(day.from) + encodeTime(day.to));
  }
  return WEEKDAYS.map((weekday) => entries.get(weekday) ?? '').join(',');
}

function encodeTime(time: string): string {
  return (Number(time.slice(0, 2)) * 60 + Number(time.slice(3))).toString(36).padStart(3, '0');
}

function decodeTime(digits: string): string {
  const minutes = Number.parseInt(digits, 36);
  return [Math.floor(minutes / 60), minutes % 60]
    .map((part) => String(part).padStart(2, '0'))
    .join(':');
}
