/** Reads fields from third-party JSON. A field of the wrong type is treated as missing. */
import { tryParseJson } from '../../../core/bytes.ts';

export type Json = Readonly<Record<string, unknown>>;

const LONG_NUMBER = /\d{16}/;

/**
 * Returns undefined for invalid JSON. Keeps integers above 2^53, such as 64-bit IDs, as strings. If they were parsed as
 * numbers, adjacent IDs would become equal.
 */
export function parseJson(text: string): unknown {
  try {
    if (!LONG_NUMBER.test(text)) return JSON.parse(text);
    return JSON.parse(text, (_key, value: unknown, context?: { readonly source?: string }) =>
      Number.isInteger(value) && !Number.isSafeInteger(value) ? (context?.source ?? value) : value,
    );
  } catch {
    return undefined;
  }
}

/** Returns an empty object unless the text is a JSON object. */
export function parseObject(text: string): Json {
  const value = tryParseJson(text);
  return isObject(value) ? value : {};
}

export function isObject(value: unknown): value is Json {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}

export function getString(object: Json, name: string): string {
  const value = object[name];
  return typeof value === 'string' ? value : '';
}

/** Also accepts quoted numbers. */
export function getNumber(object: Json, name: string): number {
  const value = object[name];
  const number = typeof value === 'string' && value !== '' ? Number(value) : value;
  return typeof number === 'number' && Number.isFinite(number) ? number : 0;
}

export function getObject(object: Json, name: string): Json {
  const value = object[name];
  return isObject(value) ? value : {};
}

export function getObjects(object: Json, name: string): readonly Json[] {
  const value = object[name];
  return Array.isArray(value) ? value.filter(isObject) : [];
}

export function getStrings(object: Json, name: string): readonly string[] {
  const value = object[name];
  return Array.isArray(value) ? value.filter((each) => typeof each === 'string') : [];
}
