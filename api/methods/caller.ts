/** Describes the caller of a request and the outcome of a write. */
import { NO_ID } from '../../core/commands/command.ts';
import { fieldError } from '../../core/errors.ts';
import { parseId } from '../../core/ids.ts';

/** The user, device and session that a verified token represents. */
export interface Caller {
  readonly userId: string;
  readonly user: Uint8Array;
  readonly deviceId: string;
  readonly device: Uint8Array;
  readonly sessionId: string;
  readonly session: Uint8Array;
  readonly scopes: readonly string[];
  /** Set for an application's user. The role may have changed since the token was issued. */
  readonly appRole?: string | undefined;
  /** The wall-clock time at which the connection is closed, unless the client has sent a new token by then. */
  readonly expiresAtMs: number;
  /** True if the token is accepted only for chat, because it expired or was issued during a database outage. */
  readonly isInGrace?: boolean;
  /** True if the token was issued during an outage. Unlike an expired token, it can renew a connection. */
  readonly isOutageToken?: boolean;
  /** True if the token was shortened to end with its session. Such a token gets no grace period. */
  readonly isLastToken?: boolean;
}

/** A placeholder caller for queries that do not depend on a signed-in user. */
export const ANONYMOUS: Caller = {
  userId: '',
  user: NO_ID,
  deviceId: '',
  device: NO_ID,
  sessionId: '',
  session: NO_ID,
  scopes: [],
  expiresAtMs: 0,
};

/** The acknowledgment that a sender receives once its write is durable. */
export interface Commit {
  readonly sequence: number;
  readonly timeMs: number;
  readonly queued: number;
  readonly replayed: boolean;
}

/** The caller of a method, and the address that the request came from. */
export interface CallerContext {
  /** Undefined for methods that do not require a token. */
  readonly caller: Caller | undefined;
  /** The peer's address, used for sign-in rate limits. Empty if unknown. */
  readonly address: string;
  /** Set for an anonymous request that came directly from the server's own machine. */
  readonly isLocal?: boolean | undefined;
  /** The calling service's token, for service-only methods. It has not been verified yet. */
  readonly serviceToken?: string | undefined;
  /** Set for event reads and token renewals. Aborted once the request has ended or its client has disconnected. */
  readonly signal?: AbortSignal | undefined;
  /** Set if the request only reads. It then uses the work budget for reads. */
  readonly isRead?: boolean | undefined;
}

/** Returns the user that a service is sending on behalf of. The returned caller does not have a device. */
export function resolveCaller(as: string, scopes: readonly string[]): Caller {
  if (as === '')
    throw fieldError('as', 'a service has no user of its own: set `as` to the user to send as');
  return {
    ...ANONYMOUS,
    userId: as,
    user: parseId('usr', as, 'as'),
    scopes,
    expiresAtMs: Infinity,
  };
}
