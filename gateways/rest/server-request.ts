/** Builds a request of the server-side API from the parts of a REST call. */
import { requestFromJson } from '../../api/codecs/decode-request.ts';
import type { ServerMethod } from '../../api/codecs/server-methods.ts';
import type { RestParams } from '../../api/routines/ports.ts';
import { addParams, parseBody, withJsonNames } from './request-input.ts';

export function encodeRestRequest(
  { descriptor, input }: ServerMethod,
  body: Uint8Array,
  { query, path, idempotencyKey }: RestParams,
): Uint8Array {
  const hasKey = idempotencyKey !== '' && 'idempotencyKey' in descriptor.input.field;
  const merged = withJsonNames({ ...query, ...parseBody(body, input) }, descriptor.input);
  const given = addParams(merged, path, 'path');
  const fields = hasKey ? addParams(given, { idempotencyKey }, 'Idempotency-Key header') : given;
  return input.encode(requestFromJson(input, fields));
}
