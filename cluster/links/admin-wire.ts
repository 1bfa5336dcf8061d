/** admin.v1 calls over gRPC. Requests and responses are passed as bytes. The codecs are in platform/service/admin-calls.ts. */
import {
  Metadata,
  status,
  type Client,
  type sendUnaryData,
  type Server,
  type ServerUnaryCall,
  type ServiceError,
} from '@grpc/grpc-js';
import type { DescMethod } from '@bufbuild/protobuf';
import { isReason, ParleyError } from '../../core/errors.ts';
import { truncate } from '../../core/portable/text/text-cleanup.ts';
import { toRejection, toServiceError } from '../../gateways/grpc/grpc-calls.ts';

/** `operator` is the OS username of the user who runs the command. It is empty for calls from another node. */
export type CallHandler = (
  method: DescMethod,
  request: Uint8Array,
  operator: string,
) => Promise<Uint8Array>;

const OPERATOR = 'parley-operator';
const NAME_MAX = 100;

const toBuffer = (bytes: Uint8Array): Buffer => Buffer.from(bytes);

export function addMethods(
  server: Server,
  methods: readonly DescMethod[],
  answer: CallHandler,
): void {
  for (const method of methods) {
    const definition = {
      path: getMethodPath(method),
      requestStream: false,
      responseStream: false,
      requestSerialize: toBuffer,
      requestDeserialize: toBuffer,
      responseSerialize: toBuffer,
      responseDeserialize: toBuffer,
    };
    const handle = (
      { request, metadata }: ServerUnaryCall<Uint8Array, Uint8Array>,
      done: sendUnaryData<Uint8Array>,
    ): void => {
      answer(method, request, readOperator(metadata)).then(
        (response) => done(null, response),
        (error: unknown) => done(toServiceError(toRejection(error))),
      );
    };
    server.addService({ [method.name]: definition }, { [method.name]: handle });
  }
}

/** Rejects with the returned error, or with the result of `noResponseError` if there is no response. */
export function callMethod(
  client: Client,
  method: DescMethod,
  request: Uint8Array,
  options: {
    readonly deadlineMs: number;
    /** The caller's name. Omitted if the caller is another node. */
    readonly operator?: string;
    readonly noResponseError: (error: ServiceError | null) => ParleyError;
  },
): Promise<Uint8Array> {
  const deadline = Date.now() + options.deadlineMs;
  const metadata = new Metadata();
  // Names may contain characters that are not allowed in a header.
  metadata.set(OPERATOR, encodeURIComponent(options.operator ?? ''));
  return new Promise((done, fail) => {
    client.makeUnaryRequest<Uint8Array, Uint8Array>(
      getMethodPath(method),
      toBuffer,
      toBuffer,
      request,
      metadata,
      { deadline },
      (error, response) => {
        if (error === null && response !== undefined) done(response);
        else fail(parseRejection(error) ?? options.noResponseError(error));
      },
    );
  });
}

function readOperator(metadata: Metadata): string {
  const [name] = metadata.get(OPERATOR);
  try {
    return typeof name === 'string' ? truncate(decodeURIComponent(name), NAME_MAX) : '';
  } catch {
    return '';
  }
}

/** Returns true if the peer is running a version that does not implement the method. */
export function isUnknownMethod(error: ServiceError | null): boolean {
  return error?.code === status.UNIMPLEMENTED;
}

function parseRejection(error: ServiceError | null): ParleyError | undefined {
  const [reason] = error?.metadata.get('parley-reason') ?? [];
  if (error === null || typeof reason !== 'string' || !isReason(reason)) return undefined;
  return new ParleyError(reason, error.details.replace(`${reason}: `, ''));
}

function getMethodPath(method: DescMethod): string {
  return `/${method.parent.typeName}/${method.name}`;
}
