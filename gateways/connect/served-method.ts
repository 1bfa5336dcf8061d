/** Describes an API method that is served over the protocols in this directory. */
import type { DescMethod, Message } from '@bufbuild/protobuf';
import type { Policy } from '../../api/admission/admission.ts';
import type { Encoding } from './message-encoding.ts';
import type { RequestState } from './request-state.ts';

/** A call whose messages have already been unwrapped from their envelopes by the library. */
export interface ServedCall {
  readonly encoding: Encoding;
  readonly passage: RequestState;
  /** Aborted when the client disconnects or its timeout expires. */
  readonly signal: AbortSignal;
  readonly responseHeader: Headers;
}

export type ServedPolicy = Policy & { readonly bytesMax: number };

interface MethodSpec {
  readonly descriptor: DescMethod;
  /** Only for a method that has no row in the method table. */
  readonly policy?: ServedPolicy;
  /** If true, the handler receives a large message in `RequestState.largeMessage`, and must check it. */
  readonly takesLargeMessage?: boolean;
}

type UnaryHandler = (request: Message, call: ServedCall) => Promise<Message>;
type ServerStreamHandler = (request: Message, call: ServedCall) => AsyncIterable<Message>;
type BidiStreamHandler = (
  requests: AsyncIterable<Message>,
  call: ServedCall,
) => AsyncIterable<Message>;

/** All handlers report errors by throwing. */
export type ServedMethod = MethodSpec &
  (
    | { readonly kind: 'unary'; readonly handle: UnaryHandler }
    | { readonly kind: 'server_streaming'; readonly handle: ServerStreamHandler }
    | { readonly kind: 'bidi_streaming'; readonly handle: BidiStreamHandler }
  );
