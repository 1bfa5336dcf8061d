/** Converts durations and sizes between the server's base units and text such as "2 days" or "64 MB". */
import { normalizeNumber } from '@parley/sdk/portable/text/typed-input';

export type BaseUnit = 'ms' | 'bytes';
/** `spellings` covers every language of the client. Each table lists its largest unit first. */
type Unit = readonly [name: string, size: number, spellings: RegExp];

const DAY_MS = 86_400_000;
const UNITS: Readonly<Record<BaseUnit, readonly Unit[]>> = {
  ms: [
    ['year', 365 * DAY_MS, /^(y|years?|jahre?)$/],
    ['week', 7 * DAY_MS, /^(w|weeks?|wochen?)$/],
    ['day', DAY_MS, /^(d|days?|tage?)$/],
    ['hour', 3_600_000, /^(h|hours?|stunden?)$/],
    ['minute', 60_000, /^(mins?|minute[sn]?)$/],
    ['second', 1000, /^(s|sec|seconds?|sekunden?)$/],
    ['millisecond', 1, /^(ms|milliseconds?|millisekunden?)$/],
  ],
  // As on the command line, MB is decimal and MiB is binary.
  bytes: [
    ['TiB', 2 ** 40, /^tib$/],
    ['TB', 1e12, /^tb$/],
    ['GiB', 2 ** 30, /^gib$/],
    ['GB', 1e9, /^gb$/],
    ['MiB', 2 ** 20, /^mib$/],
    ['MB', 1e6, /^mb$/],
    ['KiB', 1024, /^kib$/],
    ['kB', 1000, /^kb$/],
    ['B', 1, /^(b|bytes?)$/],
  ],
};

export function isBaseUnit(unit: string | undefined): unit is BaseUnit {
  return unit === 'ms' || unit === 'bytes';
}

/** Uses the largest unit that needs no rounding, so that parsing the text returns the same value. */
export function formatQuantity(value: number, base: BaseUnit, language: string): string {
  const found = UNITS[base].find(([, size]) => value % size === 0);
  if (value === 0 || found === undefined) return String(value);
  const [unit, size] = found;
  if (base === 'bytes') return `${value / size} ${unit}`;
  return (value / size).toLocaleString(language, {
    style: 'unit',
    unit,
    unitDisplay: 'long',
    useGrouping: false,
  });
}

/**
 * Returns undefined for invalid or ambiguous text. A misread retention period would delete messages, so "30" (no
 * unit), "6 m" (minutes or months) and "1,000 days" (one or a thousand) are all rejected.
 */
export function parseQuantity(text: string, base: BaseUnit): number | undefined {
  const input = normalizeNumber(text).trim().toLowerCase();
  if (input === '0') return 0;
  const [, amount = '', name = ''] = /^(\d+(?:[.,]\d{1,2})?)\s*([a-z]+)$/.exec(input) ?? [];
  const unit = UNITS[base].find(([, , spellings]) => spellings.test(name));
  if (unit === undefined) return undefined;
  const value = Math.round(Number(amount.replace(',', '.')) * unit[1]);
  return Number.isSafeInteger(value) ? value : undefined;
}
