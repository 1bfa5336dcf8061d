/** Formats a disappearing message timer in the largest unit that divides it. */
import { splitTimer } from '@parley/sdk/internal';
import { strings } from '../i18n/strings.ts';

export function formatTimer(durationMs: number): string {
  const [count, unit] = splitTimer(durationMs);
  return count.toLocaleString(strings.timerLocale, {
    style: 'unit',
    unit,
    unitDisplay: 'long',
  });
}
