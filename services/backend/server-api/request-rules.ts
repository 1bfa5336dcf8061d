/** The limits and the validation that all handlers share. */
import { utf8 } from '../../../core/bytes.ts';
import { ParleyError, toParleyError, fieldError } from '../../../core/errors.ts';
import { BATCH_ITEMS_MAX, KEY_LENGTH_MAX } from '../../../core/rules/field-limits.ts';
import { decodeId, encodeUuid, hashTo16Bytes } from '../../../core/ids.ts';
import type { Fields } from '../../../proto/codec.ts';
import type { ItemError } from '../../../proto/gen/parley/server/v1/server_pb.ts';
import { CUSTOM_BYTES_MAX } from '../../../core/rules/custom-data.ts';

/** Marks a reference as one of Parley's IDs. An application's own IDs can look like `usr_…` too. */
export const PARLEY_PREFIX = 'parley:';

/** Returns undefined if the reference is an application's own ID or key. */
export function decodeReference(type: 'usr' | 'cnv', reference: string): Uint8Array | undefined {
  return reference.startsWith(PARLEY_PREFIX)
    ? decodeId(type, reference.slice(PARLEY_PREFIX.length))
    : undefined;
}

export function checkBatch(items: readonly unknown[], field: string): void {
  if (items.length <= BATCH_ITEMS_MAX) return;
  const message = `${field} has ${items.length} items, but the limit is ${BATCH_ITEMS_MAX}: split the batch`;
  throw fieldError(field, message);
}

/** Validates an ID or key that the application chose. */
export function checkKey(key: string, field: string): void {
  if (key === '' || key.length > 2 * KEY_LENGTH_MAX || Array.from(key).length > KEY_LENGTH_MAX)
    throw fieldError(field, `${field} must have 1 to ${KEY_LENGTH_MAX} characters`);
}

/** Returns a UUIDv8 for a user's idempotency key, or an empty string if there is no key. */
export function deriveRequestId(userId: string, idempotencyKey: string): string {
  if (idempotencyKey === '') return '';
  checkKey(idempotencyKey, 'idempotencyKey');
  const raw = hashTo16Bytes(utf8(userId + idempotencyKey));
  raw[6] = ((raw[6] ?? 0) & 15) | 0x80;
  raw[8] = ((raw[8] ?? 0) & 63) | 0x80;
  return encodeUuid(raw);
}

/** Returns custom data as JSON text. */
export function serializeCustom(custom: object, field = 'custom'): string {
  const text = JSON.stringify(custom);
  const bytes = Buffer.byteLength(text);
  if (bytes <= CUSTOM_BYTES_MAX) return text;
  const message = `${field} is ${bytes} bytes of JSON, but the limit is ${CUSTOM_BYTES_MAX}: store larger data in your application`;
  throw fieldError(field, message);
}

/** Returns the result of a batch item that failed. */
export function toFailedItem(thrown: unknown): { readonly error: Fields<ItemError> } {
  const { code, reason, message, retryAfterMs } = toParleyError(thrown);
  return { error: { code, reason, message, retryAfterMs } };
}

export function versionConflictError(resource: 'user' | 'conversation' | 'resource'): ParleyError {
  return new ParleyError(
    'VERSION_CONFLICT',
    `the ${resource} has changed or does not exist: read it again, and retry with its current etag`,
  );
}
