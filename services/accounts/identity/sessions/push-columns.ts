/**
 * Defines how push registrations are stored in `devices`. The token is encrypted in `push_sealed`. Versions up to 0.2.0
 * stored it as plain text in `push_token`, which is read until the row is converted.
 */
import { createHash } from 'node:crypto';
import type { FieldCipher } from '../../../../platform/database/field-cipher.ts';
import type { Row } from '../../../../platform/database/database.ts';
import { readText } from '../../../../platform/database/rows.ts';

/**
 * The session that registered the token of device `d`. Null if the row was last written by version 0.2.0 or
 * earlier, which incremented `version` without updating the session.
 */
export const PUSH_SESSION =
  'case when d.push_session_version = d.version then d.push_session_id end';

/** The SQL assignments that clear a push registration. */
export const CLEAR_PUSH = `push_provider = '', push_token = '', push_sealed = null, push_hash = null,
  version = version + 1`;

/** Returns the values for `push_token`, `push_sealed` and `push_hash`. `deviceId` is a UUID. */
export function encryptPushColumns(
  sealer: FieldCipher,
  deviceId: string,
  token: string,
): readonly [string, Buffer, Buffer] {
  return ['', sealer.seal(`push ${deviceId}`, token), sealer.hash('push', token)];
}

/** Reads the push token, whether encrypted or not, from a row that has `device_id`, `push_token` and `push_sealed`. */
export function readPushToken(sealer: FieldCipher, row: Row): string {
  const { push_sealed: sealed } = row;
  if (!(sealed instanceof Uint8Array)) return readText(row, 'push_token');
  return String(sealer.open(`push ${readText(row, 'device_id')}`, sealed));
}

/**
 * Builds a condition that finds a token in either form. `first` is the parameter number of the first of the two
 * `hashPushToken`.
 */
export function buildTokenCondition(first: number): string {
  return `((push_provider <> '' and md5(push_token) = $${first}) or push_hash = $${first + 1})`;
}

/** Querying by hash keeps the token itself out of PostgreSQL's statement log. */
export function hashPushToken(sealer: FieldCipher, token: string): readonly [string, Buffer] {
  return [createHash('md5').update(token).digest('hex'), sealer.hash('push', token)];
}
