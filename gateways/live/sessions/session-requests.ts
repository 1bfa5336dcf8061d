/** Types and limits for requests to an open session, regardless of which gateway hosts it. */
import { ParleyError } from '../../../core/errors.ts';
import type { Format } from '../wire.ts';
import type { Caller } from '../../../api/methods/caller.ts';

/** Identifies a session. The caller proves ownership with a token for the session's device. */
export interface SessionClaim {
  readonly connectionId: string;
  /** The format that the session was opened with. */
  readonly format: Format;
  readonly token: string;
  /** The token's owner. Absent if another gateway has admitted and forwarded the request. */
  readonly caller?: Caller | undefined;
}

export interface Poll {
  /** The `last` value from the most recent response that the client received, or 0 if it has not received one yet. */
  readonly after: number;
  readonly waitMs: number;
  /** Aborted when the client disconnects. */
  readonly signal: AbortSignal;
}

/** The recipient of a response. `HttpRequest` implements this interface. */
export interface ResponseReader {
  /** Aborted if the client disconnects before it receives the response. */
  readonly signal: AbortSignal;
  /** Calls `done` once the client has read the response or disconnected. */
  onFinished(done: () => void): void;
  /** Aborts the response, even if the client has not read all of it. */
  abort(): void;
}

/** Proxies drop requests that wait longer than this for a response. */
export const POLL_WAIT_MS_MAX = 25_000;
export const SUBMIT_WAIT_MS_MAX = 25_000;

/** The error is the same whether the session has ended, belongs to another device, or was on a gateway that no longer exists. */
export function unknownSessionError(): ParleyError {
  return new ParleyError('CONNECTION_UNKNOWN', 'session not found: open a new session and resume');
}
