/** Converts errors to machine-readable Connect and gRPC error details. */
import type { ParleyError } from '../../core/errors.ts';
import { getCodec } from '../../proto/codec.ts';
import { RetryInfoSchema } from '../../proto/gen/google/rpc/error_details_pb.ts';
import { ErrorInfoSchema } from '../../proto/gen/parley/v1/errors_pb.ts';

export interface ErrorDetail {
  readonly type: string;
  readonly value: Uint8Array;
}

const errorInfoCodec = getCodec(ErrorInfoSchema);
const retryInfoCodec = getCodec(RetryInfoSchema);

/** Returns an error's details as strings. */
export function toMetadata({ details }: ParleyError): Record<string, string> {
  return Object.fromEntries(Object.entries(details).map(([name, value]) => [name, String(value)]));
}

/** Returns an ErrorInfo, plus a RetryInfo if the error has a retry delay. */
export function toErrorDetails(error: ParleyError, requestId: string): readonly ErrorDetail[] {
  const { reason, retryAfterMs = 0 } = error;
  const metadata = toMetadata(error);
  const info = errorInfoCodec.encode({ reason, requestId, retryAfterMs, metadata });
  const details = [{ type: errorInfoCodec.typeName, value: info }];
  if (retryAfterMs > 0) {
    const retryDelay = {
      seconds: Math.floor(retryAfterMs / 1000),
      nanos: Math.round((retryAfterMs % 1000) * 1e6),
    };
    details.push({ type: retryInfoCodec.typeName, value: retryInfoCodec.encode({ retryDelay }) });
  }
  return details;
}
