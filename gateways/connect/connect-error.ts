/** Converts errors to @connectrpc/connect errors, which the library serializes for each protocol. */
import { Code as ConnectCode, ConnectError } from '@connectrpc/connect';
import type { Code, ParleyError } from '../../core/errors.ts';
import { toErrorDetails } from '../http/error-details.ts';

const CODES: Readonly<Record<Code, ConnectCode>> = {
  invalid_argument: ConnectCode.InvalidArgument,
  unauthenticated: ConnectCode.Unauthenticated,
  permission_denied: ConnectCode.PermissionDenied,
  not_found: ConnectCode.NotFound,
  already_exists: ConnectCode.AlreadyExists,
  failed_precondition: ConnectCode.FailedPrecondition,
  aborted: ConnectCode.Aborted,
  out_of_range: ConnectCode.OutOfRange,
  resource_exhausted: ConnectCode.ResourceExhausted,
  unavailable: ConnectCode.Unavailable,
  deadline_exceeded: ConnectCode.DeadlineExceeded,
  canceled: ConnectCode.Canceled,
  unimplemented: ConnectCode.Unimplemented,
  internal: ConnectCode.Internal,
  data_loss: ConnectCode.DataLoss,
};

export function toConnectError(rejection: ParleyError, requestId: string): ConnectError {
  const error = new ConnectError(rejection.message, CODES[rejection.code]);
  error.details = [...toErrorDetails(rejection, requestId)];
  return error;
}
