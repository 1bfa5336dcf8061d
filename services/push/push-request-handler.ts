/**
 * Handles push requests from users and services, on any node. Requests are written to the ledger, where the worker
 * picks them up.
 */
import { createHash } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import { isDeepStrictEqual } from 'node:util';
import type { Clock } from '../../core/clock.ts';
import { ParleyError, fieldError, retryError } from '../../core/errors.ts';
import {
  NOTIFICATION_TITLE_MAX,
  NOTIFICATION_BODY_MAX,
  NOTIFICATION_DATA_MAX,
} from '../../core/rules/field-limits.ts';
import { decodeId, decodeUuid, encodeId, encodeUuid, newRawId, parseId } from '../../core/ids.ts';
import { countCodePoints } from '../../core/portable/text/text-cleanup.ts';
import type { Caller } from '../accounts/identity/contract.ts';
import type { KeyWrap } from '../accounts/identity/ports.ts';
import type { NoticeRequest } from './contract.ts';
import { decryptNotice, encryptNotice } from './notice-text.ts';
import { CONTENT_BYTES_MAX } from './providers/payload.ts';
import type { PushTables } from './push-tables.ts';

interface PushRequestDependencies {
  readonly tables: PushTables;
  readonly keyWrap: KeyWrap;
  readonly clock: Clock;
}

const POLL_MS = 200;
const TEST_MS_MAX = 15_000;
const DATA_BYTES_MAX = 2_048;
/** https://firebase.google.com/docs/reference/fcm/rest/v1/projects.messages */
const RESERVED_BY_FCM = /^(from$|message_type$|google|gcm)/;
/** The maximum number of notifications per user per hour, across all services. */
const NOTICES_MAX = 120;
/** The payload fields reserved by Parley. */
const TAKEN: ReadonlySet<string> = new Set([
  'kind',
  'badge',
  'title',
  'body',
  'quiet',
  'notificationId',
  'aps',
]);

export class PushRequestHandler {
  readonly #deps: PushRequestDependencies;

  constructor(deps: PushRequestDependencies) {
    this.#deps = deps;
  }

  /** Sends a notification to the caller's own device and waits for the result. */
  async testPush(
    caller: Caller,
    deviceId: string,
  ): Promise<{ readonly taken: boolean; readonly answer: string }> {
    const { tables, clock } = this.#deps;
    const device = encodeUuid(parseId('dev', deviceId, 'deviceId'));
    const user = encodeUuid(decodeId('usr', caller.userId) ?? new Uint8Array(16));
    const found = await tables.addTest(device, clock.nowMs(), user);
    if (found === undefined)
      throw new ParleyError(
        'DEVICE_UNKNOWN',
        'you have no device with this id that is registered for push notifications',
      );
    for (const untilMs = clock.monotonicMs() + TEST_MS_MAX; clock.monotonicMs() < untilMs;) {
      await sleep(POLL_MS);
      const outcome = await tables.outcome(found);
      if (outcome !== undefined) return { taken: outcome.state === 'taken', answer: outcome.what };
    }
    return { taken: false, answer: 'no server has sent it yet' };
  }

  /**
   * `service` is the name of the caller's token. Request IDs are scoped to this name, which stays the same when the
   * token is rotated.
   */
  async notify(
    request: NoticeRequest,
    service: string,
  ): Promise<{ readonly notificationId: string; readonly devices: number }> {
    const { tables, keyWrap, clock } = this.#deps;
    const { userId, title, body, data, requestId } = request;
    const user = encodeUuid(parseId('usr', userId, 'userId'));
    validateNotice(request);
    const raw =
      requestId === '' ? newRawId(clock.nowMs()) : deriveNoticeId({ user, service }, requestId);
    const sealed = encryptNotice({ title, body, data }, keyWrap);
    const id = encodeUuid(raw);
    const added = await tables.addNotice({ id, user, sealed, waitingMax: NOTICES_MAX });
    if (added === 'nobody') throw new ParleyError('USER_UNKNOWN', 'there is no user with this id');
    if (added === 'too many')
      throw retryError(
        'RATE_LIMITED',
        `a user can receive at most ${NOTICES_MAX} service notifications per hour`,
        600_000,
      );
    const { devices, stored } = added;
    const text = { title, body, data: { ...data } };
    if (stored !== undefined && !isDeepStrictEqual(decryptNotice(stored, keyWrap), text))
      throw new ParleyError(
        'IDEMPOTENCY_CONFLICT',
        'this requestId or Idempotency-Key was already used for a different notification to this user: use a new one',
      );
    return { notificationId: encodeId('evt', raw), devices };
  }
}

/** Derives the ID from the user, service and request, so that a retry finds the original notification. */
function deriveNoticeId(
  { user, service }: Record<'user' | 'service', string>,
  requestId: string,
): Uint8Array {
  const request = decodeUuid(requestId);
  if (request === undefined) throw fieldError('requestId', 'requestId is not a UUID');
  const hash = createHash('sha256').update('parley.notice.v1\0').update(user).update(request);
  const raw = new Uint8Array(hash.update(service).digest().subarray(0, 16));
  raw[6] = ((raw[6] ?? 0) & 15) | 0x80;
  raw[8] = ((raw[8] ?? 0) & 63) | 0x80;
  return raw;
}

function validateNotice({ title, body, data }: NoticeRequest): void {
  if (title === '' && body === '') throw badFieldError('title', 'and body are both empty');
  if (countCodePoints(title) > NOTIFICATION_TITLE_MAX)
    throw badFieldError('title', `has more than ${NOTIFICATION_TITLE_MAX} characters`);
  if (countCodePoints(body) > NOTIFICATION_BODY_MAX)
    throw badFieldError('body', `has more than ${NOTIFICATION_BODY_MAX} characters`);
  const names = Object.keys(data);
  const taken = names.find((name) => TAKEN.has(name));
  if (taken !== undefined)
    throw badFieldError('data', `must not contain ${taken}, which Parley reserves`);
  const reserved = names.find((name) => RESERVED_BY_FCM.test(name));
  if (reserved !== undefined)
    throw badFieldError(
      'data',
      `has the key ${reserved}, which Android push (FCM) reserves: rename the key`,
    );
  if (names.length > NOTIFICATION_DATA_MAX)
    throw badFieldError('data', `has more than ${NOTIFICATION_DATA_MAX} entries`);
  if (Buffer.byteLength(JSON.stringify(data)) > DATA_BYTES_MAX)
    throw badFieldError('data', `is larger than ${DATA_BYTES_MAX} bytes`);
  const bytes = Buffer.byteLength(JSON.stringify({ title, body, data }));
  if (bytes > CONTENT_BYTES_MAX)
    throw badFieldError(
      'body',
      `with title and data has ${bytes} bytes as JSON, but push services accept only ${CONTENT_BYTES_MAX}: shorten it`,
    );
}

function badFieldError(field: string, what: string): ParleyError {
  return fieldError(field, `${field} ${what}`);
}
