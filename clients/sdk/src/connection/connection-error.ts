import { ClientError } from '../protocol/errors.ts';
import type { Reason } from '../../../../core/portable/reasons.ts';

/**
 * - `offline`: the device has no network, or a server that worked earlier is unavailable.
 * - `unreachable`: nothing responds at `url`.
 * - `wrong-url`: `url` is malformed, or something other than Parley responds there.
 * - `origin`: the server does not allow the page's origin.
 * - `token`: the server rejected the token as expired or invalid.
 * - `token-provider`: the token callback failed, or returned something other than a token.
 * - `signed-out`: the session has ended.
 * - `version`: the server or the SDK is too old for the other.
 */
export type ProblemKind =
  | 'offline'
  | 'unreachable'
  | 'wrong-url'
  | 'origin'
  | 'token'
  | 'token-provider'
  | 'signed-out'
  | 'version';

export const SIGNED_OUT = 'the user is signed out of the app; sign in again';

/** Explains why a client cannot connect. The message names the cause and the fix, and is meant for developers. */
export class ConnectionError extends ClientError {
  readonly kind: ProblemKind;

  constructor(
    kind: ProblemKind,
    reason: Reason,
    message: string,
    more?: ConstructorParameters<typeof ClientError>[2],
  ) {
    super(reason, message, more);
    this.kind = kind;
  }
}
