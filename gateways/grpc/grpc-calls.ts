/**
 * Adapts Parley's codec and errors to grpc-js. An error's reason is sent in the `parley-reason` trailer, a
 * `parley.v1.ErrorInfo` in `parley-error-bin`, and a `google.rpc.Status` in `grpc-status-details-bin`.
 */
import type { EventEmitter } from 'node:events';
import {
  Metadata,
  status,
  type handleUnaryCall,
  type ServerUnaryCall,
  type ServiceDefinition,
  type ServiceError,
  type UntypedServiceImplementation,
} from '@grpc/grpc-js';
import { create, toBinary, type DescService, type Message } from '@bufbuild/protobuf';
import type { GenMessage } from '@bufbuild/protobuf/codegenv2';
import { ParleyError, toParleyError, type Code } from '../../core/errors.ts';
import { getCodec, type Fields, type Plain } from '../../proto/codec.ts';
import { DecodeError } from '../../proto/decode-error.ts';
import { StatusSchema } from '../../proto/gen/google/rpc/status_pb.ts';
import type { PublishResponse } from '../../proto/gen/parley/broker/v1/broker_pb.ts';
import { ErrorInfoSchema } from '../../proto/gen/parley/v1/errors_pb.ts';
import { reportIfInternal } from './internal-errors.ts';
import { ClientAddresses } from '../../core/client-addresses.ts';
import { toErrorDetails, toMetadata } from '../http/error-details.ts';
import { checkProtobufBudget } from '../../api/codecs/decode-request.ts';

/** A service on the gRPC port. Handlers and codecs are keyed by method name, such as `Publish`. */
export interface GrpcService {
  readonly descriptor: DescService;
  readonly handlers: UntypedServiceImplementation;
  /** The handler of a method without a codec receives and returns bytes. */
  readonly codecs?: Readonly<Record<string, Partial<ServiceDefinition[string]>>>;
}

export interface MethodCodec<Request, Response> {
  readonly requestDeserialize: (bytes: Buffer) => Request;
  readonly responseSerialize: (response: Response) => Buffer;
}

const ADDRESSES = new ClientAddresses([]);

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

/** Decoding returns an error instead of throwing it, because grpc-js would respond with INTERNAL. */
export function createMethodCodec<I extends Message, O extends Message>(method: {
  readonly input: GenMessage<I>;
  readonly output: GenMessage<O>;
}): MethodCodec<Received<I>, Fields<O>> {
  const input = getCodec(method.input);
  const output = getCodec(method.output);
  return {
    requestDeserialize: (bytes) => {
      try {
        checkProtobufBudget(bytes, input);
        return input.decode(bytes);
      } catch (error) {
        return toRejection(error);
      }
    },
    responseSerialize: (response) => toBuffer(output.encode(response)),
  };
}

/** Does not copy the bytes. */
export function toBuffer(bytes: Uint8Array): Buffer {
  return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);
}

export function createUnaryHandler(
  respond: (call: ServerUnaryCall<Buffer, Uint8Array>) => Promise<Uint8Array>,
): handleUnaryCall<Buffer, Uint8Array> {
  return (call, done) => {
    respond(call).then(
      (response) => done(null, response),
      (error: unknown) => done(toServiceError(toRejection(error))),
    );
  };
}

/** Returns the call's token, or '' if there is none. */
export function readToken(metadata: Metadata): string {
  const [header] = metadata.get('authorization');
  const [, token = ''] =
    (typeof header === 'string' ? /^Bearer (\S+)$/i.exec(header) : undefined) ?? [];
  return token;
}

export function readAddress(call: { getPeer(): string }): string {
  // The library formats the peer as host:port, without brackets around an IPv6 address.
  return ADDRESSES.resolve(call.getPeer().replace(/:\d+$/, ''), '');
}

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
  reportIfInternal(error);
  const metadata = new Metadata();
  metadata.set('parley-reason', error.reason);
  metadata.set(
    'parley-error-bin',
    Buffer.from(getCodec(ErrorInfoSchema).encode(toErrorInfo(error))),
  );
  const callError = new CallError(error, metadata);
  const details = toErrorDetails(error, '').map(({ type, value }) => ({
    typeUrl: `type.googleapis.com/${type}`,
    value,
  }));
  // Some client libraries reject a status whose code or message differs from the call's.
  const rpcStatus = create(StatusSchema, {
    code: callError.code,
    message: callError.details,
    details,
  });
  metadata.set('grpc-status-details-bin', toBuffer(toBinary(StatusSchema, rpcStatus)));
  return callError;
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

function toErrorInfo(error: ParleyError) {
  const metadata = toMetadata(error);
  return { reason: error.reason, retryAfterMs: error.retryAfterMs ?? 0, metadata };
}

/** The attributes shared by all gRPC call spans. */
export const RPC_ATTRIBUTES = { 'rpc.system': 'grpc' } as const;

/** Returns the caller's span, or '' if the caller did not send one. */
export function readTraceparent(metadata: Metadata): string {
  return metadata.get('traceparent')[0]?.toString() ?? '';
}

/** Builds the error response for a single send on the stream. */
export function toPublishError(error: ParleyError): Fields<PublishResponse> {
  reportIfInternal(error);
  return { error: { code: error.code, message: error.message, info: toErrorInfo(error) } };
}
