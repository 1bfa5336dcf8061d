/** The interfaces between the dispatcher of the server-side API and its handlers. */
import type { MessageShape } from '@bufbuild/protobuf';
import type { UserId } from '../../../core/ids.ts';
import type { Fields, Plain } from '../../../proto/codec.ts';
import type { ServerService } from '../../../proto/gen/parley/server/v1/server_pb.ts';
import type { Application } from '../../accounts/applications/contract.ts';
import type { ServiceScope } from '../../accounts/identity/contract.ts';
import type { ServerApiCall } from '../../../api/routines/ports.ts';

type Methods = typeof ServerService.method;

/** A call whose token has the scope that the method declares. */
export interface ServerCallContext {
  /** The token's application. */
  readonly application: Application;
  hasScope(scope: ServiceScope): boolean;
  /** Throws SCOPE_REQUIRED if the token lacks an additional scope. */
  requireScope(scope: ServiceScope): void;
  /**
   * Adds a Parley ID to the call's audit entry. Never pass an application's own ID, which can be an email address.
   */
  addTarget(id: string): void;
}

export type ServerHandlers = {
  readonly [N in keyof Methods]: (
    request: Plain<MessageShape<Methods[N]['input']>>,
    call: ServerCallContext,
  ) => Promise<Fields<MessageShape<Methods[N]['output']>>>;
};

/** The fields of any handler's response that the dispatcher reads. */
export interface HandlerResponse {
  readonly etag?: string;
  readonly replayed?: boolean;
  readonly results?: readonly { readonly error?: { readonly code: string } }[];
}

/** Converts large bodies on another thread. */
export interface BodyCodec {
  checkRequest(call: ServerApiCall): Promise<CheckedRequest>;
  /** Converts a response to JSON text. */
  formatResponse(method: string, response: Uint8Array): Promise<Uint8Array>;
}

export interface CheckedRequest {
  /** The cost to the work budget, which an invalid request also has. */
  readonly cost: number;
  /** An encoded ParleyError, if the request is invalid. */
  readonly error?: Uint8Array;
  /** The protobuf encoding of a JSON request. */
  readonly converted?: Uint8Array;
  /** Set if the response will be stored under an idempotency key. */
  readonly fingerprint?: string;
}

export interface BodyCodecPool {
  /** Runs `work` on its owner's turn. Rejects with OVERLOADED. */
  use<T>(work: (codec: BodyCodec) => Promise<T>): Promise<T>;
}

export interface ResolvedUser {
  readonly userId: UserId;
  readonly isDisabled: boolean;
  readonly isGuest: boolean;
  /** False for a workspace account. */
  readonly isAppUser: boolean;
}
