/** Errors for malformed requests. Each error identifies the offending field. */
import { ParleyError } from '../../core/errors.ts';

export function badField(field: string, why: string): ParleyError {
  return new ParleyError('BAD_FIELD', `${field} ${why}`, { field });
}

/** Returns the error for a field that this version does not recognize. */
export function unknownField(path: string): ParleyError {
  return new ParleyError('UNKNOWN_FIELD', `unknown field "${path}"`, { path });
}

/** Returns the error for a message field that an edit cannot change. */
export function uneditableField(path: string): ParleyError {
  return new ParleyError('UNKNOWN_FIELD', `${path} cannot be set in an edit`, { path });
}

/** Returns the error for a constant that is not one of the field's allowed values. */
export function unknownConstant(field: string, set: readonly string[]): ParleyError {
  const known = set.filter((value) => value !== '').join(', ');
  return new ParleyError('UNKNOWN_FIELD', `${field} must be one of ${known}`, { path: field });
}

export function tooLarge(field: string, max: number): ParleyError {
  return new ParleyError('PAYLOAD_TOO_LARGE', `${field} is larger than ${max} bytes`, { field });
}

/** Returns the value, or the first item of the set if the value is absent. Rejects values that are not in the set. */
export function oneOf<T extends string>(
  value: string,
  set: readonly [T, ...T[]],
  field: string,
): T {
  if (value === '') return set[0];
  for (const known of set) if (known === value) return known;
  throw unknownConstant(field, set);
}

/** Like `oneOf`, for a field that has no safe default. */
export function requireOneOf<T extends string>(
  value: string,
  set: readonly [T, ...T[]],
  field: string,
): T {
  if (value === '') throw badField(field, `is required: use one of ${set.join(', ')}`);
  return oneOf(value, set, field);
}

export function checkCount(value: number, field: string): void {
  if (value < 0) throw badField(field, 'must not be negative');
}
