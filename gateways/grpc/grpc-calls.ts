/**
 * Adapts broker.v1 to grpc-js, with method definitions that use the contract's own codec and errors in gRPC format. An
 * error's reason is sent in the `parley-reason` trailer, and its full details as a `parley.v1.ErrorInfo` in
 * `parley-error-bin`.
 */
import type { EventEmitter } from 'node:events';
import { Metadata, status, type ServiceDefinition, type ServiceError } from '@grpc/grpc-js';
import type { Message } from '@bufbuild/protobuf';
import type { GenMessage } from '@bufbuild/protobuf/codegenv2';
import { ParleyError, toParleyError, type Code } from '../../core/errors.ts';
import { getCodec, type Fields, type Plain } from '../../proto/codec.ts';
import { DecodeError } from '../../proto/decode-error.ts';
import * as broker from '../../proto/gen/parley/broker/v1/broker_pb.ts';
import { ErrorInfoSchema } from '../../proto/gen/parley/v1/errors_pb.ts';

const STATUS: Readonly<Record<Code, status>> = {
  invalid_argument: status.INVALID_ARGUMENT,
  unauthenticated: status.UNAUTHENTICATED,
  permission_denied: status.PERMISSION_DENIED,
  not_found: status.NOT_FOUND,
  already_exists: status.ALREADY_EXISTS,
  failed_precondition: status.FAILED_PRECONDITION,
  aborted: status.ABORTED,
  out_of_range: status.OUT_OF_RANGE,
  resource_exhausted: status.RESOURCE_EXHAUSTED,
  unavailable: status.UNAVAILABLE,
  deadline_exceeded: status.DEADLINE_EXCEEDED,
  canceled: status.CANCELLED,
  unimplemented: status.UNIMPLEMENTED,
  internal: status.INTERNAL,
  data_loss: status.DATA_LOSS,
};

/** A decoded request, or the decoding error. */
export type Received<T> = Plain<T> | ParleyError;

/** Returns the error instead of throwing it, because grpc-js would respond with INTERNAL. */
function deserializer<T extends Message>(type: GenMessage<T>): (bytes: Buffer) => Received<T> {
  const codec = getCodec(type);
  return (bytes) => {
    try {
      return codec.decode(bytes);
    } catch (error) {
      return toRejection(error);
    }
  };
}

function serializer<T extends Message>(type: GenMessage<T>): (message: Fields<T>) => Buffer {
  const codec = getCodec(type);
  return (message) => Buffer.from(codec.encode(message));
}

const ROOT = '/parley.broker.v1.BrokerService';

export const BROKER_SERVICE: ServiceDefinition = {
  Publish: {
    path: `${ROOT}/Publish`,
    requestStream: true,
    responseStream: true,
    requestSerialize: serializer(broker.PublishRequestSchema),
    requestDeserialize: deserializer(broker.PublishRequestSchema),
    responseSerialize: serializer(broker.PublishResponseSchema),
    responseDeserialize: deserializer(broker.PublishResponseSchema),
  },
  Subscribe: {
    path: `${ROOT}/Subscribe`,
    requestStream: false,
    responseStream: true,
    requestSerialize: serializer(broker.SubscribeRequestSchema),
    requestDeserialize: deserializer(broker.SubscribeRequestSchema),
    responseSerialize: serializer(broker.SubscribeResponseSchema),
    responseDeserialize: deserializer(broker.SubscribeResponseSchema),
  },
  Read: {
    path: `${ROOT}/Read`,
    requestStream: false,
    responseStream: false,
    requestSerialize: serializer(broker.ReadRequestSchema),
    requestDeserialize: deserializer(broker.ReadRequestSchema),
    responseSerialize: serializer(broker.ReadResponseSchema),
    responseDeserialize: deserializer(broker.ReadResponseSchema),
  },
};

/** Converts any thrown value to an error with a reason. */
export function toRejection(error: unknown): ParleyError {
  if (!(error instanceof DecodeError)) return toParleyError(error);
  const reason =
    error.fault === 'unknown-field'
      ? 'UNKNOWN_FIELD'
      : error.fault === 'bad-text'
        ? 'BAD_TEXT'
        : error.fault === 'bad-field'
          ? 'BAD_FIELD'
          : 'MALFORMED';
  return new ParleyError(reason, error.message, { field: error.path }, { cause: error });
}

/**
 * Ends a streaming call with an error. grpc-js sends the status when `error` is emitted. If we destroyed the stream
 * instead, the caller would never find out that the call had ended.
 */
export function rejectStream(stream: EventEmitter, error: ParleyError): void {
  stream.emit('error', toServiceError(error));
}

/** Builds the gRPC error that ends a call. */
export function toServiceError(error: ParleyError): ServiceError {
  const metadata = new Metadata();
  metadata.set('parley-reason', error.reason);
  metadata.set(
    'parley-error-bin',
    Buffer.from(getCodec(ErrorInfoSchema).encode(toErrorInfo(error))),
  );
  return new CallError(error, metadata);
}

class CallError extends Error implements ServiceError {
  readonly code: status;
  readonly details: string;
  readonly metadata: Metadata;

  constructor(error: ParleyError, metadata: Metadata) {
    super(error.message, { cause: error });
    this.name = 'CallError';
    this.code = STATUS[error.code];
    this.details = `${error.reason}: ${error.message}`;
    this.metadata = metadata;
  }
}

function toErrorInfo(error: ParleyError): {
  reason: string;
  retryAfterMs: number;
  metadata: Record<string, string>;
} {
  const metadata = Object.fromEntries(
    Object.entries(error.details).map(([name, value]) => [name, String(value)]),
  );
  return { reason: error.reason, retryAfterMs: error.retryAfterMs ?? 0, metadata };
}

/** The attributes shared by all gRPC call spans. */
export const RPC_ATTRIBUTES = { 'rpc.system': 'grpc' } as const;

/** Returns the caller's span, or '' if the caller did not send one. */
export function readTraceparent(metadata: Metadata): string {
  return metadata.get('traceparent')[0]?.toString() ?? '';
}

/** Builds the error response for a single send on the stream. */
export function toPublishError(error: ParleyError): Fields<broker.PublishResponse> {
  return { error: { code: error.code, message: error.message, info: toErrorInfo(error) } };
}
