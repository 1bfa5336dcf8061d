/** Formats a disappearing message timer in the largest unit that divides it. */
import { splitTimer } from '@parley/sdk/internal';
import { withLatinDigits } from '@parley/sdk/portable/i18n/digits';
import { strings } from '../i18n/strings.ts';

export function formatTimer(durationMs: number): string {
  const [count, unit] = splitTimer(durationMs);
  return count.toLocaleString(withLatinDigits(strings.timerLocale), {
    style: 'unit',
    unit,
    unitDisplay: 'long',
  });
}
