/**
 * Filters on custom data. A filter and the data are both reduced to terms, and the data matches if it has every term of
 * the filter. Indexes store keyed hashes of the terms, so their format must never change.
 */
import { ParleyError } from '../errors.ts';

type CustomData = Readonly<Record<string, unknown>>;

const FIELDS_MAX = 5;
const TERM_LENGTH_MAX = 1024;

/** Returns a term for each top-level string, number and boolean, and for each such item of a top-level array. */
export function listCustomTerms(custom: CustomData | undefined): string[] {
  const terms = Object.entries(custom ?? {}).flatMap(([name, value]) =>
    [value]
      .flat()
      .filter(isScalar)
      .map((item) => formatTerm(name, item)),
  );
  return [...new Set(terms)];
}

/** Returns the terms of a request's `custom` filter, sorted. */
export function parseCustomFilter(filter: CustomData | undefined): string[] {
  const entries = Object.entries(filter ?? {});
  if (entries.length > FIELDS_MAX)
    throw filterError(
      'custom',
      `has ${entries.length} fields, but the limit is ${FIELDS_MAX}: remove some`,
    );
  const terms = entries.map(([name, value]) => {
    const field = `custom.${name.slice(0, 64)}`;
    if (!isScalar(value))
      throw filterError(
        field,
        'must be a string, number or boolean: filters have no operators, so send one query per value',
      );
    const term = formatTerm(name, value);
    if (term.length > TERM_LENGTH_MAX)
      throw filterError(
        field,
        `is longer than ${TERM_LENGTH_MAX} characters of JSON: filter on a shorter field`,
      );
    return term;
  });
  return terms.sort();
}

function isScalar(value: unknown): boolean {
  return typeof value === 'string' || typeof value === 'boolean' || Number.isFinite(value);
}

function formatTerm(name: string, value: unknown): string {
  return JSON.stringify([name, value]);
}

function filterError(field: string, problem: string): ParleyError {
  return new ParleyError('BAD_FIELD', `${field} ${problem}`, { field });
}
