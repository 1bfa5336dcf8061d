import { withLatinDigits } from '@parley/sdk/portable/i18n/digits';
import { getLocale } from '../i18n/strings.ts';

/** The locale in which to format times and dates. */
export function getFormatLocale(): string | undefined {
  return withLatinDigits(getLocale());
}
