/** Formats times with `Intl.DateTimeFormat`, because Hermes has no `Intl.RelativeTimeFormat`. */
import { splitTimer } from '@parley/sdk/internal';
import { withLatinDigits } from '@parley/sdk/portable/i18n/digits';
import { strings } from '../i18n/strings.ts';

const LOCALE = withLatinDigits();

export function formatTimer(durationMs: number): string {
  return strings.timerLength(...splitTimer(durationMs));
}

export function formatTime(timeMs: number): string {
  return new Date(timeMs).toLocaleTimeString(LOCALE, { hour: 'numeric', minute: '2-digit' });
}

export function formatDay(timeMs: number): string {
  const [date, now] = [new Date(timeMs), new Date()];
  if (isSameDay(timeMs, now.getTime())) return strings.today;
  if (isSameDay(timeMs, new Date().setDate(now.getDate() - 1))) return strings.yesterday;
  const isThisYear = date.getFullYear() === now.getFullYear();
  return date.toLocaleDateString(LOCALE, {
    day: 'numeric',
    month: 'short',
    ...(isThisYear ? {} : { year: 'numeric' }),
  });
}

export function isSameDay(aMs: number, bMs: number): boolean {
  return new Date(aMs).toDateString() === new Date(bMs).toDateString();
}

/** Returns the time if it is today, and otherwise the day. */
export function formatShort(timeMs: number): string {
  return isSameDay(timeMs, Date.now()) ? formatTime(timeMs) : formatDay(timeMs);
}
