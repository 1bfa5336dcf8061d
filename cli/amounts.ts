/** Parses human-friendly amounts (2M, 1e9, 1,000,000, 20%, 16 GB), and formats amounts for display. */
import { InvalidArgumentError } from 'commander';
import { normalizeNumber } from '../core/portable/text/typed-input.ts';

interface Bounds {
  readonly min: number;
  readonly max: number;
}

type Units = Readonly<Record<string, number>>;
type AmountParser = (text: string) => number;

const COUNTS: Units = {
  '': 1,
  k: 1e3,
  thousand: 1e3,
  m: 1e6,
  mio: 1e6,
  million: 1e6,
  b: 1e9,
  bn: 1e9,
  g: 1e9,
  billion: 1e9,
  t: 1e12,
  trillion: 1e12,
};
const BYTES: Units = Object.fromEntries(
  ['', 'k', 'm', 'g', 't', 'p'].flatMap((letter, power) => [
    [letter, 1000 ** power],
    [`${letter}b`, 1000 ** power],
    [`${letter}ib`, 1024 ** power],
  ]),
);
const AMOUNT = /^([\d.](?:[\d.,_'’\s]*[\d.])?(?:e[+-]?\d+)?)\s*([a-z%]*)$/;
/**
 * Matches groups of three digits with a consistent separator. Periods count as separators only if there are at least
 * two, because a single period is a decimal point.
 */
const GROUPED = /^[1-9]\d{0,2}([,_'’\s])\d{3}(?:\1\d{3})*(?:\.\d+)?$/;
const GROUPED_BY_POINTS = /^[1-9]\d{0,2}(?:\.\d{3}){2,}$/;

function rejectArgument(why: string): never {
  throw new InvalidArgumentError(why);
}

function parseAmount(typed: string, units: Units, examples: string): number {
  const text = normalizeNumber(typed).trim().toLowerCase();
  if (/^-[\d.]/.test(text)) rejectArgument('Must not be negative.');
  const [, digits = '', unit = ''] =
    AMOUNT.exec(text) ?? rejectArgument(`Expected a number, such as ${examples}.`);
  const scale = Object.hasOwn(units, unit) ? units[unit] : undefined;
  if (scale === undefined)
    rejectArgument(`Unknown unit "${unit}". Use a value such as ${examples}.`);
  if (unit === '' && /^[1-9]\d{0,2}\.\d{3}$/.test(digits) && units === COUNTS)
    rejectArgument(
      `The point could be a thousands separator or a decimal point. Use ${digits.replace('.', '')}.`,
    );
  const plain = GROUPED_BY_POINTS.test(digits) ? digits.replaceAll('.', '') : digits;
  const value = Number(GROUPED.test(plain) ? plain.replace(/[^\d.]/g, '') : plain);
  if (Number.isNaN(value)) rejectArgument('Group digits in threes, and use a point for decimals.');
  // In floating point, 1.1 × 1,000 is not exactly 1,100.
  return Number((value * scale).toPrecision(15));
}

function checkBounds(
  value: number,
  { min, max }: Bounds,
  format: (bound: number) => string,
): number {
  if (value < min) rejectArgument(`Must be at least ${format(min)}.`);
  if (value > max) rejectArgument(`Must be at most ${format(max)}.`);
  return value;
}

export function countParser(bounds: Bounds): AmountParser {
  return (text) => {
    const value = parseAmount(text, COUNTS, '500, 1,000,000, 2M or 1e9');
    if (Number.isFinite(value) && !Number.isInteger(value))
      rejectArgument('Must be a whole number.');
    return checkBounds(value, bounds, formatExact);
  };
}

export function quantityParser(bounds: Bounds, unit = ''): AmountParser {
  return (text) =>
    checkBounds(parseAmount(text, { '': 1, [unit]: 1 }, '2 or 0.5'), bounds, formatExact);
}

export function shareParser(min: number): AmountParser {
  return (text) => {
    const value = parseAmount(text, { '': 1, '%': 0.01 }, '20% or 0.2');
    if (value > 1 && value <= 100 && !normalizeNumber(text).includes('%'))
      rejectArgument(`Expected a fraction or a percentage. Use ${value}% or ${value / 100}.`);
    return checkBounds(value, { min, max: 1 }, formatPercent);
  };
}

export function bytesParser(bounds: Bounds): AmountParser {
  return (text) => {
    const value = parseAmount(text, BYTES, '200, 1KiB, 16GB or 2TB');
    if (value < bounds.min && bounds.min > 1 && !/[a-z]$/i.test(normalizeNumber(text).trim()))
      rejectArgument(`A value without a unit is in bytes. Add a unit, such as ${value}GB.`);
    return Math.round(checkBounds(value, bounds, formatSize));
  };
}

export function formatExact(value: number): string {
  return value.toLocaleString('en-US', { maximumSignificantDigits: 15 });
}

/** Formats a computed or measured value. */
export function formatApproximate(value: number): string {
  return value.toLocaleString('en-US', { maximumSignificantDigits: 3 });
}

export function formatPercent(value: number): string {
  return `${formatApproximate(value * 100)}%`;
}

export function formatSize(value: number): string {
  const names = ['bytes', 'KB', 'MB', 'GB', 'TB', 'PB'];
  const power = Math.min(names.length - 1, Math.floor(Math.log10(Math.max(1, value)) / 3));
  return `${formatApproximate(value / 1000 ** power)} ${names[power]}`;
}
