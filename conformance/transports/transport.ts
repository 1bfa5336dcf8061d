/** The transport interface used by the test cases. It covers unary requests and connections that carry frames. */
import type { DescMethodUnary, DescService } from '@bufbuild/protobuf';
import type { Plain } from '../../proto/codec.ts';
import type { ServerFrame } from '../../proto/gen/parley/client/v1/session_pb.ts';

/** A message as shown in docs/build/protocol.md. Each transport converts it to its own encoding. */
export type Json = Readonly<Record<string, unknown>>;

/** A server frame. The response in `result` is still in the transport's encoding. */
export type DownFrame = Omit<Plain<ServerFrame>, 'result'> & { readonly result?: Encoded };
export type Encoded = { readonly json: unknown } | { readonly bytes: Uint8Array };

export interface Rejection {
  readonly reason: string;
  readonly code: string;
  readonly message: string;
  readonly metadata: Readonly<Record<string, string>>;
  /** 0 if not specified. */
  readonly retryAfterMs: number;
}

/** The response uses the generated types, except that 64-bit integers are numbers. */
export type CallResult = { readonly done: unknown } | { readonly refusal: Rejection };

export interface Call {
  readonly method: DescMethodUnary;
  readonly request: Json;
  /** Empty for an unauthenticated call. */
  readonly token: string;
}

export interface CloseInfo {
  /** 0 if the transport only reports the reason. */
  readonly code: number;
  readonly reason: string;
}

export interface Listener {
  onFrame(frame: DownFrame): void;
  /** Called once, after all other callbacks. */
  onClose(how: CloseInfo): void;
}

/** The client side of one live connection. */
export interface Line {
  send(frame: Json): void;
  /** Drops the connection without a clean close, like a phone that loses its signal. */
  drop(): void;
}

export interface OpenOptions {
  /** The first frame. If undefined, the client does not send anything. */
  readonly first: Json | undefined;
  readonly token: string;
  readonly listener: Listener;
}

export interface ClientTransport {
  readonly name: string;
  /** Absent if calls are sent as frames on a live connection. */
  readonly call?: (call: Call) => Promise<CallResult>;
  /** Absent if the transport does not support live connections. */
  readonly open?: (opening: OpenOptions) => Line;
  /**
   * True if the connection is established before `hello` is sent. The server must then reject a connection whose first
   * frame is missing or is not `hello`.
   */
  readonly hasFreeStart: boolean;
  readonly isJson: boolean;
  /** Releases the resources shared by all of the transport's connections. */
  readonly close?: () => void;
}

/** Returns a method's name as used in `call` frames and in the docs, such as `Messages.List`. */
export function getMethodName(method: {
  readonly name: string;
  readonly parent: DescService;
}): string {
  return `${method.parent.name.replace(/Service$/, '')}.${method.name}`;
}
