/** Converts setting descriptions and values to and from the text that operators see. */
import type { IntegerEntry } from './config-entry.ts';
import { DAY, GIB, MIB, MINUTE } from '../../core/units.ts';

/** Removes the Markdown links and backticks from a description. Only the manual renders them. */
export function toPlainText(doc: string): string {
  return doc.replaceAll(/\[([^\]]+)\]\([^)]+\)/g, '$1').replaceAll('`', '');
}

const LARGER_UNITS: Readonly<Record<string, readonly (readonly [size: number, name: string])[]>> = {
  ms: [
    [DAY, 'day'],
    [60 * MINUTE, 'hour'],
    [MINUTE, 'minute'],
  ],
  bytes: [
    [GIB, 'GiB'],
    [MIB, 'MiB'],
  ],
};

/** Returns a suffix such as ` (2 days)` for 172800000 ms, or '' if the value is not a multiple of a larger unit. */
export function formatLargerUnit(value: number, unit: string): string {
  const larger = LARGER_UNITS[unit]?.find(([size]) => value >= size && value % size === 0);
  if (larger === undefined) return '';
  const [size, name] = larger;
  return ` (${value / size} ${name}${unit === 'ms' && value > size ? 's' : ''})`;
}

/**
 * Returns NaN for invalid text. A size may have a unit, as in `2GiB` or `1.5 GB`, unless the setting is live: 0.7.0 nodes
 * read those values too.
 */
export function parseInteger({ unit, reloadable }: IntegerEntry, text: string): number {
  if (/^-?\d{1,15}$/.test(text.trim())) return Number(text);
  const [, amount, prefix, binary] =
    /^(\d{1,9}(?:\.\d{1,3})?) ?([kmgt])(i?)b?$/.exec(text.trim().toLowerCase()) ?? [];
  if (prefix === undefined || unit !== 'bytes' || reloadable) return Number.NaN;
  return Math.round(
    Number(amount) * (binary === 'i' ? 1024 : 1000) ** ('kmgt'.indexOf(prefix) + 1),
  );
}
