/** Parses an HTTP request's body and query (with dotted names). */
import type { DescMessage, Message } from '@bufbuild/protobuf';
import { duplicateFieldError } from '../../proto/decode-error.ts';
import { badField, unknownField } from '../../api/validation/field-errors.ts';
import type { HttpRequest } from '../http/exchange.ts';
import { readBytes } from '../http/request-body.ts';
import { toDecodeError } from '../../api/codecs/methods.ts';
import { parseJson } from '../../api/codecs/decode-request.ts';
import type { Codec } from '../../proto/codec.ts';

export type Fields = Record<string, unknown>;

const FORBIDDEN_KEYS: ReadonlySet<string> = new Set(['__proto__', 'constructor', 'prototype']);

/**
 * Parses the body as JSON, or returns {} if the body is empty. Rejects with PAYLOAD_TOO_LARGE, MEDIA_TYPE, BAD_TEXT or
 * MALFORMED.
 */
export async function readBody(request: HttpRequest, bytesMax?: number): Promise<Fields> {
  return parseBody(await readBytes(request, bytesMax));
}

/** Pass the request's codec if there is one, so that each list is limited by its own rule. */
export function parseBody(bytes: Uint8Array, codec?: Codec<Message>): Fields {
  return bytes.length === 0 ? {} : parseJson(bytes, codec);
}

/** Parses a query such as `cursor.epoch=1&userIds=a&userIds=b` into an object. Throws UNKNOWN_FIELD or BAD_FIELD. */
export function readQuery(query: URLSearchParams): Fields {
  const fields: Fields = {};
  for (const [name, value] of query) {
    const path = name.split('.');
    const last = path.pop() ?? '';
    let at = fields;
    for (const step of path) at = descend(at, step, name);
    if (FORBIDDEN_KEYS.has(last)) throw unknownField(name);
    const known = Object.hasOwn(at, last) ? at[last] : undefined;
    if (Array.isArray(known)) known.push(value);
    else at[last] = known === undefined ? value : [known, value];
  }
  return fields;
}

/**
 * Renames the top-level fields that have their proto names, so that they can be compared with path parameters and
 * headers. The codec handles nested fields.
 */
export function withJsonNames(fields: Fields, request: DescMessage): Fields {
  let renamed = fields;
  for (const { name, jsonName } of request.fields) {
    if (name === jsonName || !Object.hasOwn(fields, name)) continue;
    if (Object.hasOwn(fields, jsonName))
      throw toDecodeError(duplicateFieldError(name, [jsonName, name]));
    const { [name]: value, ...others } = renamed;
    renamed = { ...others, [jsonName]: value };
  }
  return renamed;
}

/** Adds parameters from outside the body. If the body has a field with the same name, the values must match. */
export function addParams(
  fields: Fields,
  params: Readonly<Record<string, string>>,
  source: 'path' | 'Idempotency-Key header',
): Fields {
  const all = { ...fields };
  for (const [name, value] of Object.entries(params)) {
    const given = all[name];
    const isSame = given === value || (typeof given === 'number' && String(given) === value);
    if (given !== undefined && given !== null && !isSame)
      throw badField(name, `differs between the ${source} and the body`);
    all[name] = value;
  }
  return all;
}

function descend(fields: Fields, step: string, name: string): Fields {
  if (FORBIDDEN_KEYS.has(step)) throw unknownField(name);
  const next = (fields[step] ??= {});
  if (typeof next !== 'object' || next === null || Array.isArray(next))
    throw badField(name, 'is set both as a value and with nested fields');
  return next as Fields;
}
