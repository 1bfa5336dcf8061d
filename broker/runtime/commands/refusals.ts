/**
 * The runtime's rejection errors. They are preallocated without stack traces, so that an overloaded store can reject
 * requests cheaply.
 */
import { ParleyError } from '../../../core/errors.ts';
import type { Refusal } from '../../../core/link-payload.ts';

/** How long a client should wait before retrying when a queue is full. The client adds jitter. */
const OVERLOAD_RETRY_MS = 500;

function refusal(reason: Refusal['reason'], message: string, retryAfterMs?: number): Refusal {
  return Object.freeze({ reason, message, details: Object.freeze({}), retryAfterMs });
}

export type RefusalKind =
  | 'overloaded'
  | 'storeOverloaded'
  | 'behind'
  | 'laneFull'
  | 'lowDisk'
  | 'queries'
  | 'draining'
  | 'starting'
  | 'engineAway'
  | 'stopped'
  | 'notLeader'
  | 'unknown'
  | 'moved'
  | 'tooLarge';

export const REFUSED: Readonly<Record<RefusalKind, Refusal>> = {
  overloaded: refusal('OVERLOADED', 'the shard has too many requests in flight', OVERLOAD_RETRY_MS),
  storeOverloaded: refusal(
    'OVERLOADED',
    'the store has too many requests in flight',
    OVERLOAD_RETRY_MS,
  ),
  behind: refusal('OVERLOADED', 'the state store cannot keep up with the log', OVERLOAD_RETRY_MS),
  laneFull: refusal(
    'OVERLOADED',
    'too many commands are queued for this conversation',
    OVERLOAD_RETRY_MS,
  ),
  lowDisk: refusal(
    'OVERLOADED',
    'the disk is nearly full: only deletions, markers and settings are accepted',
    5000,
  ),
  queries: refusal('OVERLOADED', 'the store has too many queries in flight', OVERLOAD_RETRY_MS),
  draining: refusal('DRAINING', 'the store is stopping'),
  starting: refusal('SHARD_UNAVAILABLE', 'the shard is not ready yet'),
  engineAway: refusal('SHARD_UNAVAILABLE', 'the log engine is unavailable'),
  stopped: refusal(
    'SHARD_UNAVAILABLE',
    'the shard stopped after an internal error and needs operator attention',
  ),
  notLeader: refusal('NOT_LEADER', 'another replica leads this shard'),
  unknown: refusal('COMMIT_UNKNOWN', 'leadership was lost before the outcome was known'),
  moved: refusal('MOVED', 'this shard does not own the slot'),
  tooLarge: refusal('PAYLOAD_TOO_LARGE', 'the command exceeds the maximum log entry size'),
};

/** Converts a rejection to an error object, for callers that await a promise. */
export function refusalError(kind: RefusalKind, details: ParleyError['details'] = {}): ParleyError {
  const { reason, message, retryAfterMs } = REFUSED[kind];
  return new ParleyError(
    reason,
    message,
    details,
    retryAfterMs === undefined ? {} : { retryAfterMs },
  );
}
