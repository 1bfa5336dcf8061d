/**
 * Parses the IDs, booleans, lists and timestamps in Parley's format, accepting the variants that databases and scripts
 * commonly produce.
 */
import { isObject, parseJson, type Json } from './json-fields.ts';

/** Thrown for a value that cannot be parsed. The error message is worded to complete the phrase "messages whose …". */
export class FieldError extends Error {}

const TRUE = /^(true|t|yes|y|1)$/i;
const FALSE = /^(false|f|no|n|0|)$/i;
const NUMBER = /^\d+(\.\d+)?$/;
const ISO_TIME =
  /^(\d{4})-?(\d\d)-?(\d\d)(?:[T ](\d\d):?(\d\d)(?::?(\d\d)(?:[.,](\d+))?)?)?\s*(?:(Z|UTC|GMT)|([+-]\d\d)(?::?(\d\d))?(?: [A-Z]{3,5})?)?$/i;
const RFC_2822_TIME = /^([a-z]{3}, )?\d\d? [a-z]{3} \d{4} \d\d:\d\d(:\d\d)? (GMT|UTC?|[+-]\d{4})$/i;
/** For dates between 1990 and 2100, the unit of a Unix timestamp can be inferred from its magnitude. */
const EPOCH_MS = { min: Date.UTC(1990, 0), max: Date.UTC(2100, 0) };

/** Returns '' for a missing value. Numbers and MongoDB's `{"$oid": …}` are also accepted as IDs. */
export function parseString(value: unknown, name: string): string {
  const plain = unwrapExtendedJson(value) ?? '';
  if (typeof plain === 'string') return plain;
  if (typeof plain === 'number' || typeof plain === 'boolean') return String(plain);
  throw new FieldError(`${name} is not a string or a number`);
}

export function readString(line: Json, name: string): string {
  return parseString(line[name], name);
}

export function readBoolean(line: Json, name: string): boolean {
  const value = readString(line, name).trim();
  if (TRUE.test(value) || FALSE.test(value)) return TRUE.test(value);
  throw new FieldError(`${name} is not true or false`);
}

/** Returns undefined for a missing list. SQLite and MySQL return nested JSON as a string. */
export function readList(line: Json, name: string): readonly unknown[] | undefined {
  const given = line[name] ?? undefined;
  const value = typeof given === 'string' ? parseJson(given) : given;
  // An aggregate over an outer join yields [null].
  if (Array.isArray(value)) return (value as readonly unknown[]).filter((each) => each !== null);
  if (given === undefined) return undefined;
  if (given === '') return [];
  throw new FieldError(`${name} is not a JSON array`);
}

export function readRecords(line: Json, name: string): readonly Json[] {
  const list = readList(line, name) ?? [];
  if (list.every(isObject)) return list;
  throw new FieldError(`${name} is not an array of objects`);
}

/** Returns milliseconds since 1970, or 0 for a missing value. */
export function readTime(line: Json, name: string): number {
  const written = readString(line, name).trim();
  if (written === '' || written === '0') return 0;
  const timeMs = NUMBER.test(written)
    ? parseNumericTime(written, name)
    : parseDateString(written, name);
  if (timeMs > 0) return timeMs;
  throw new FieldError(`${name} is not a valid time after 1970, such as 2020-01-31T09:00:00Z`);
}

/** Converts a Unix time in any unit to milliseconds. Returns undefined if the time is not between 1990 and 2100. */
export function parseUnixTime(written: string): number | undefined {
  // Shifting the decimal point in the text avoids rounding errors.
  const times = [3, 0, -3, -6].map((shift) => Math.trunc(Number(`${written}e${shift}`)));
  return times.find((time) => time >= EPOCH_MS.min && time < EPOCH_MS.max);
}

function parseNumericTime(written: string, name: string): number {
  const isMs = name.endsWith('Ms') && Number(written) < EPOCH_MS.min;
  return parseUnixTime(written) ?? (isMs ? Math.trunc(Number(written)) : Number.NaN);
}

function parseDateString(written: string, name: string): number {
  if (RFC_2822_TIME.test(written)) return Date.parse(written);
  const parts = ISO_TIME.exec(written);
  if (parts === null) return Number.NaN;
  const [, year, month, day, hour = '00', minute = '00', second = '00', fraction = ''] = parts;
  const [utc, zoneHours, zoneMinutes = '00'] = parts.slice(8);
  if (utc === undefined && zoneHours === undefined)
    throw new FieldError(
      `${name} has no time zone (append Z for UTC, or an offset such as +01:00)`,
    );
  const date = `${year}-${month}-${day}`;
  // Date.parse turns 30 February into a day in March.
  if (new Date(`${date}T00:00Z`).getUTCDate() !== Number(day)) return Number.NaN;
  const zone = zoneHours === undefined ? 'Z' : `${zoneHours}:${zoneMinutes}`;
  return Date.parse(`${date}T${hour}:${minute}:${second}.${fraction.padEnd(3, '0')}${zone}`);
}

/** Unwraps a MongoDB Extended JSON value. Dates can have a second wrapper nested inside. */
function unwrapExtendedJson(value: unknown): unknown {
  const unwrap = (outer: unknown): unknown =>
    isObject(outer)
      ? (outer['$oid'] ?? outer['$date'] ?? outer['$numberLong'] ?? outer['$numberInt'] ?? outer)
      : outer;
  return unwrap(unwrap(value));
}
