/** Formats setting descriptions and values for display. */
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
