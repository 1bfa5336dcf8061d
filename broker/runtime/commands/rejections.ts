/**
 * The errors that the runtime uses to reject requests. They are preallocated and have no stack traces, so that an
 * overloaded store can reject requests cheaply.
 */
import { ParleyError } from '../../../core/errors.ts';
import type { ErrorFields } from '../../../core/wire/link-payload.ts';
import { ARCHIVE_MESSAGES } from '../archive/archive-error.ts';
import { quarantinedError } from '../../../core/quarantine-error.ts';

/** How long a client should wait before retrying when a queue is full. The client adds jitter. */
const OVERLOAD_RETRY_MS = 500;
const DISCARDED = 'your admin discarded this request because it caused an internal error';

function createRejection(
  reason: ErrorFields['reason'],
  message: string,
  retryAfterMs?: number,
): ErrorFields {
  return Object.freeze({ reason, message, details: Object.freeze({}), retryAfterMs });
}

export type RejectionKind =
  | 'overloaded'
  | 'storeOverloaded'
  | 'behind'
  | 'laneFull'
  | 'lowDisk'
  | 'queries'
  | 'draining'
  | 'starting'
  | 'engineAway'
  | 'archive'
  | 'archiveMissing'
  | 'stopped'
  | 'quarantined'
  | 'discarded'
  | 'outdatedRelease'
  | 'unknownConversation'
  | 'notLeader'
  | 'unknown'
  | 'moved'
  | 'tooLarge';

export const REJECTIONS: Readonly<Record<RejectionKind, ErrorFields>> = {
  overloaded: createRejection(
    'OVERLOADED',
    'the shard has too many requests in flight',
    OVERLOAD_RETRY_MS,
  ),
  storeOverloaded: createRejection(
    'OVERLOADED',
    'the store has too many requests in flight',
    OVERLOAD_RETRY_MS,
  ),
  behind: createRejection(
    'OVERLOADED',
    'the state store cannot keep up with the log',
    OVERLOAD_RETRY_MS,
  ),
  laneFull: createRejection(
    'OVERLOADED',
    'too many commands are queued for this conversation',
    OVERLOAD_RETRY_MS,
  ),
  lowDisk: createRejection(
    'OVERLOADED',
    'the disk is nearly full: only deletions, markers and settings are accepted',
    5000,
  ),
  queries: createRejection(
    'OVERLOADED',
    'the store has too many queries in flight',
    OVERLOAD_RETRY_MS,
  ),
  draining: createRejection('DRAINING', 'the store is stopping'),
  starting: createRejection('SHARD_UNAVAILABLE', 'the shard is not ready yet'),
  engineAway: createRejection('SHARD_UNAVAILABLE', 'the log engine is unavailable'),
  archive: createRejection('BACKEND_UNAVAILABLE', ARCHIVE_MESSAGES.unavailable),
  // Clients do not retry this reason.
  archiveMissing: createRejection('BAD_FIELD', ARCHIVE_MESSAGES.missing),
  stopped: createRejection(
    'SHARD_UNAVAILABLE',
    'the shard stopped after an internal error and needs operator attention',
  ),
  quarantined: quarantinedError('conversation'),
  discarded: {
    ...createRejection('MESSAGE_REFUSED', DISCARDED),
    details: { text: DISCARDED, cause: 'discarded' },
  },
  outdatedRelease: createRejection('BAD_FIELD', 'the quarantine has changed: list it again'),
  unknownConversation: createRejection('CONVERSATION_UNKNOWN', 'conversation not found'),
  notLeader: createRejection('NOT_LEADER', 'another replica leads this shard'),
  unknown: createRejection('COMMIT_UNKNOWN', 'leadership was lost before the outcome was known'),
  moved: createRejection('MOVED', 'this shard does not own the slot'),
  tooLarge: createRejection('PAYLOAD_TOO_LARGE', 'the command exceeds the maximum log entry size'),
};

/** Converts a rejection to an error object, for callers that await a promise. */
export function toRejectionError(
  kind: RejectionKind,
  details: ParleyError['details'] = {},
): ParleyError {
  const { reason, message, retryAfterMs } = REJECTIONS[kind];
  return new ParleyError(
    reason,
    message,
    details,
    retryAfterMs === undefined ? {} : { retryAfterMs },
  );
}
