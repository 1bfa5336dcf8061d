/** Declarative rules for request fields. The OpenAPI document is generated from the same rules. */
import { parseId, type IdPrefix } from '../../core/ids.ts';
import { badField, tooLarge, unknownConstant } from './field-errors.ts';
import { checkText } from './text-rules.ts';

/**
 * As in protobuf, an empty string, an empty list and 0 mean that a field is not set. For a list, the rules other than
 * `required` and `maxItems` apply to each item.
 */
export interface FieldRule {
  readonly required?: true;
  /** Only the server sets this field. */
  readonly readOnly?: true;
  readonly enum?: readonly string[];
  readonly id?: IdPrefix;
  /** The field is text for people to read, with at most this many code points. */
  readonly maxText?: number;
  readonly minLength?: number;
  readonly maxLength?: number;
  /** It must have no flags, because JSON Schema cannot express them. */
  readonly pattern?: RegExp;
  /** Describes the pattern in the error message, after "must be". */
  readonly expected?: string;
  readonly minimum?: number;
  readonly maximum?: number;
  readonly minBytes?: number;
  readonly maxBytes?: number;
  readonly maxItems?: number;
  /** The field is a JSON object whose values are strings, numbers and booleans. Its handler checks this. */
  readonly isFlat?: true;
}

/** A message's rules, by the JSON name of the field. */
export type MessageRules = Readonly<Record<string, FieldRule>>;

/** Throws if a field of the message at `path` violates its rule. The caller validates nested messages. */
export function checkFields(message: object, rules: MessageRules, path = ''): void {
  for (const name in rules) {
    const rule = rules[name] as FieldRule;
    const value = (message as Record<string, unknown>)[name];
    const isUnset = !value || (isSized(value) && value.length === 0);
    if (isUnset && rule.required !== true) continue;
    const field = path === '' ? name : `${path}.${name}`;
    if (rule.readOnly) throw badField(field, 'can only be set by the server');
    // A missing ID, text or constant has the same error reason as an invalid one.
    if (Array.isArray(value)) checkList(value, rule, field);
    else checkValue(value, rule, field);
    if (isUnset) throw badField(field, isSized(value) ? 'must not be empty' : 'is required');
  }
}

function isSized(value: unknown): value is ArrayLike<unknown> {
  return Array.isArray(value) || value instanceof Uint8Array;
}

function checkList(items: readonly unknown[], rule: FieldRule, field: string): void {
  const { maxItems = Infinity } = rule;
  if (items.length > maxItems) throw badField(field, `has more than ${maxItems} items`);
  for (const [i, item] of items.entries()) checkValue(item, rule, `${field}[${i}]`);
}

function checkValue(value: unknown, rule: FieldRule, field: string): void {
  if (typeof value === 'string') checkString(value, rule, field);
  else if (typeof value === 'number') checkNumber(value, rule, field);
  else if (value instanceof Uint8Array) {
    const { minBytes = 0, maxBytes = Infinity } = rule;
    if (value.length < minBytes) throw badField(field, `has fewer than ${minBytes} bytes`);
    if (value.length > maxBytes) throw tooLarge(field, maxBytes);
  }
}

function checkString(value: string, rule: FieldRule, field: string): void {
  const { id, maxText, minLength = 0, maxLength = Infinity, pattern } = rule;
  if (id !== undefined) parseId(id, value, field);
  if (rule.enum?.includes(value) === false) throw unknownConstant(field, rule.enum);
  if (maxText !== undefined) checkText(value, { field, max: maxText, mayBeEmpty: !rule.required });
  if (value.length < minLength) throw badField(field, `has fewer than ${minLength} characters`);
  if (value.length > maxLength && Array.from(value).length > maxLength)
    throw badField(field, `has more than ${maxLength} characters`);
  if (pattern?.test(value) === false)
    throw badField(field, `must be ${rule.expected ?? `of the form ${pattern.source}`}`);
}

function checkNumber(value: number, rule: FieldRule, field: string): void {
  const { minimum = -Infinity, maximum = Infinity } = rule;
  if (value < minimum)
    throw badField(field, minimum === 0 ? 'must not be negative' : `must be at least ${minimum}`);
  if (value > maximum) throw badField(field, `must not exceed ${maximum}`);
}
