/** Converts durations and sizes between the server's base units and text such as "2 days" or "64 MB". */
import { normalizeNumber } from '@parley/sdk/portable/text/typed-input';

export type BaseUnit = 'ms' | 'bytes';
/** `spellings` are accepted in every language. Each table lists its largest unit first. */
type Unit = readonly [name: string, size: number, spellings: RegExp];

/** Together, these numbers select every plural form of every language. */
const PLURAL_SAMPLES = [1, 1.5, 2, 3, 5, 11, 100];
const SIZE_SYMBOLS = { kilobyte: 'kB', megabyte: 'MB', gigabyte: 'GB', terabyte: 'TB' };
const DAY_MS = 86_400_000;
const UNITS: Readonly<Record<BaseUnit, readonly Unit[]>> = {
  ms: [
    ['year', 365 * DAY_MS, /^(y|years?)$/],
    ['week', 7 * DAY_MS, /^(w|weeks?)$/],
    ['day', DAY_MS, /^(d|days?)$/],
    ['hour', 3_600_000, /^(h|hours?)$/],
    ['minute', 60_000, /^(mins?|minutes?)$/],
    ['second', 1000, /^(s|sec|seconds?)$/],
    ['millisecond', 1, /^(ms|milliseconds?)$/],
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
  return createUnitFormat(unit, language).format(value / size);
}

function createUnitFormat(unit: string, language: string): Intl.NumberFormat {
  return new Intl.NumberFormat(language, {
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
export function parseQuantity(text: string, base: BaseUnit, language: string): number | undefined {
  const { amount, name } = splitQuantity(base === 'ms' ? text : translateSize(text, language));
  if (amount === 0 && name === '') return 0;
  for (const [unit, size, spellings] of UNITS[base]) {
    let count = spellings.test(name) ? amount : undefined;
    if (base === 'ms') {
      const format = createUnitFormat(unit, language);
      for (const sample of PLURAL_SAMPLES) {
        const form = splitQuantity(format.format(sample));
        // Arabic writes one or two units as a word without a number.
        if (form.name === name)
          count ??= amount ?? (form.amount === undefined ? sample : undefined);
      }
    }
    if (count === undefined) continue;
    const value = Math.round(count * size);
    return Number.isSafeInteger(value) ? value : undefined;
  }
  return undefined;
}

/** Rewrites a size as the console displays it, such as "2 Go", with the server's unit. Returns other text unchanged. */
export function translateSize(text: string, language: string): string {
  const { amount, name } = splitQuantity(text);
  if (amount === undefined) return text;
  for (const [unit, symbol] of Object.entries(SIZE_SYMBOLS)) {
    const shown = new Intl.NumberFormat(language, { style: 'unit', unit }).format(5);
    if (splitQuantity(shown).name === name) return `${amount} ${symbol}`;
  }
  return text;
}

function splitQuantity(text: string): { amount: number | undefined; name: string } {
  const input = normalizeNumber(text).trim().toLowerCase();
  const [, amount, name = ''] = /^(\d+(?:[.,]\d{1,2})?)?\s*(\D*)$/.exec(input) ?? [];
  return { amount: amount === undefined ? undefined : Number(amount.replace(',', '.')), name };
}
