/**
 * admin.v1 as functions, typed by the contract. A call is its method and bytes, wherever it is answered:
 * by the running server behind its socket, or in this process when none runs.
 */
import { fromBinary, toBinary } from '@bufbuild/protobuf';
import type { DescMessage, DescMethod, Message, MessageShape } from '@bufbuild/protobuf';
import type { GenMessage } from '@bufbuild/protobuf/codegenv2';
import { codecOf, type Codec, type Fields, type Plain } from '../../proto/codec.ts';
import { DecodeError } from '../../proto/decode-error.ts';
import { AdminService } from '../../proto/gen/parley/admin/v1/admin_pb.ts';

type Methods = typeof AdminService.method;
type Request<N extends keyof Methods> = MessageShape<Methods[N]['input']>;
type Response<N extends keyof Methods> = MessageShape<Methods[N]['output']>;

/** The calls as an operator's command makes them. */
export type AdminCalls = {
  readonly [N in keyof Methods]: (request: Fields<Request<N>>) => Promise<Plain<Response<N>>>;
};

/** The same calls as the server answers them. */
export type AdminHandlers = {
  readonly [N in keyof Methods]: (request: Plain<Request<N>>) => Promise<Fields<Response<N>>>;
};

type SendCall = (method: DescMethod, request: Uint8Array) => Promise<Uint8Array>;

export const ADMIN_METHODS: readonly DescMethod[] = AdminService.methods;

export function callsVia(send: SendCall): AdminCalls {
  const calls = ADMIN_METHODS.map((method) => [
    method.localName,
    async (request: object): Promise<object> => {
      const answer = await send(method, anyCodec(method.input).encode(request));
      return anyCodec(method.output).decode(knownPart(method.output, answer));
    },
  ]);
  // One function for each method of the contract, with that method's own codecs.
  // oxlint-disable-next-line typescript/no-unsafe-type-assertion
  return Object.fromEntries(calls) as AdminCalls;
}

export async function answerCall(
  handlers: Partial<AdminHandlers>,
  method: DescMethod,
  request: Uint8Array,
): Promise<Uint8Array> {
  // The request is decoded by the codec of the very method whose handler gets it.
  // oxlint-disable-next-line typescript/no-unsafe-type-assertion
  const handler = handlers[method.localName as keyof Methods] as (
    request: object,
  ) => Promise<object>;
  return anyCodec(method.output).encode(await handler(anyCodec(method.input).decode(request)));
}

/** For whoever looks at a request on its way. */
export function requestCodec(method: DescMethod): Codec<Message> {
  return anyCodec(method.input);
}

export function answerCodec(method: DescMethod): Codec<Message> {
  return anyCodec(method.output);
}

/** A node of a newer version says more than this one knows of: the rest holds all the same. */
function knownPart(type: DescMessage, answer: Uint8Array): Uint8Array {
  try {
    return toBinary(type, fromBinary(type, answer, { readUnknownFields: false }));
  } catch {
    throw new DecodeError('malformed', '');
  }
}

/** Messages of the contract are generated ones; only their exact type is lost in a list of methods. */
function anyCodec(type: DescMessage): Codec<Message> {
  // oxlint-disable-next-line typescript/no-unsafe-type-assertion
  return codecOf(type as GenMessage<Message>);
}
