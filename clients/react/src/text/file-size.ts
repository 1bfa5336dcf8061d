import { isolate } from '../i18n/catalog.ts';
import { getLanguage } from '../i18n/strings.ts';

/** Formats a human-readable size, such as 640 B, 48 kB or 2.1 MB. */
export function formatSize(bytes: number): string {
  const units = ['B', 'kB', 'MB', 'GB'];
  const step = bytes < 1000 ? 0 : Math.min(3, Math.floor(Math.log10(bytes) / 3));
  const value = bytes / 1000 ** step;
  const digits = step > 0 && value < 10 ? 1 : 0;
  const number = value.toLocaleString(undefined, { maximumFractionDigits: digits });
  return isolate(`${number} ${units[step]}`, getLanguage());
}
