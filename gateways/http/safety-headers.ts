/** Applies the `Idempotency-Key` and `If-Match` headers to calls of the client API, for REST and Connect. */
import { createHash } from 'node:crypto';
import { parseEtags } from '../../api/validation/etags.ts';
import { badField } from '../../api/validation/field-errors.ts';
import type { MethodName } from '../../api/methods/method-names.ts';
import { getMethod } from '../../api/codecs/methods.ts';
import { checkSameCondition, unsupportedConditionError } from '../../api/codecs/server-headers.ts';
import { toParleyError } from '../../core/errors.ts';
import { decodeUuid, encodeUuid } from '../../core/ids.ts';
import { getHeader, type HttpRequest } from './exchange.ts';
import { getHeaderFields } from './header-fields.ts';

type Fields = Record<string, unknown>;

export const IDEMPOTENCY_KEY: RegExp = /^[\x20-\x7e]{1,128}$/;
/** The number of etags is limited because each one requires a separate call. */
const ETAGS_MAX = 10;

/**
 * Returns the idempotency key as a UUID, hashing it if it is not already a UUID. Returns '' if the request does not
 * have a key. Each `part` of a request gets its own key.
 */
export function readIdempotencyKey(request: HttpRequest, part = 0): string {
  const key = getHeader(request, 'idempotency-key');
  if (key === '' && request.headers['idempotency-key'] === undefined) return '';
  if (!IDEMPOTENCY_KEY.test(key))
    throw badField('Idempotency-Key', 'must be 1 to 128 printable characters');
  const uuid = decodeUuid(key);
  if (uuid !== undefined && part === 0) return encodeUuid(uuid);
  const name = part === 0 ? key : `${key}\0${part}`;
  const raw = createHash('sha256').update('parley.key.v1\0').update(name).digest().subarray(0, 16);
  raw[6] = ((raw[6] ?? 0) & 15) | 0x80;
  raw[8] = ((raw[8] ?? 0) & 63) | 0x80;
  return encodeUuid(raw);
}

/**
 * Applies the If-Match condition by returning one copy of the request per etag. One of the etags must match. Methods
 * that do not support conditions reject the field as unknown, because ignoring the condition would allow writes that it
 * should block. An empty field would match any version, so an empty etag is passed with its quotes, which ensures that
 * it never matches.
 */
export function applyIfMatch(fields: Fields, request: HttpRequest): readonly Fields[] {
  if (request.headers['if-match'] === undefined) return [fields];
  const etags = parseEtags(getHeader(request, 'if-match'));
  if (etags.length > ETAGS_MAX) throw badField('If-Match', `has more than ${ETAGS_MAX} ETags`);
  return (etags.length === 0 ? [''] : etags).map((etag) => ({ ...fields, ifMatch: etag || '""' }));
}

/**
 * Tries the request with each of its conditions until one matches. The conditions are evaluated by the component that
 * owns the resource.
 */
export async function tryConditions<T>(
  candidates: readonly Fields[],
  attempt: (fields: Fields) => Promise<T>,
): Promise<T> {
  for (const fields of candidates.slice(0, -1))
    try {
      return await attempt(fields);
    } catch (error) {
      if (toParleyError(error).reason !== 'VERSION_CONFLICT') throw error;
    }
  return attempt(candidates.at(-1) ?? {});
}

/** Runs a decoded request. Its own key takes precedence, because an interceptor may add the header to every call. */
export function runWithHeaders<T>(
  method: MethodName,
  decoded: object,
  request: HttpRequest,
  run: (decoded: object) => Promise<T>,
): Promise<T> {
  const { key, hasCondition } = getHeaderFields(method);
  const usesHeader =
    key !== undefined &&
    getHeader(request, 'idempotency-key') !== '' &&
    Reflect.get(decoded, key) === '';
  const keyed = usesHeader ? { ...decoded, [key]: readIdempotencyKey(request) } : decoded;
  const ifMatch = request.headers['if-match'];
  if (ifMatch === undefined) return run(keyed);
  if (!hasCondition) throw unsupportedConditionError(getMethod(method).descriptor);
  checkSameCondition(keyed, ifMatch);
  return tryConditions(applyIfMatch({ ...keyed }, request), run);
}
