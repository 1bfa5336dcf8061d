/** Ends the open streams with DRAINING. A client would report a reset stream as INTERNAL. */
import type { Http2Session, ServerHttp2Stream } from 'node:http2';
import type { Writable } from 'node:stream';
import type { ServerInterceptor } from '@grpc/grpc-js';
import type { ParleyError } from '../../core/errors.ts';
import { Sessions } from '../../proto/gen/parley/broker/v1/sessions_pb.ts';
import { drainError } from '../http/drain-error.ts';
import { rejectStream, type GrpcService } from './grpc-calls.ts';

const DRAINING = Symbol('draining');

/** Lets a handler finish its work in progress. It then ends the stream with the error itself. */
export function onDraining(stream: Writable, finish: (error: ParleyError) => void): void {
  stream.once(DRAINING, finish);
}

export class OpenStreams {
  readonly #open = new Map<Writable, { readonly isEdge: boolean }>();
  /** The connections that have carried a backend's call. */
  readonly #connections = new Set<Http2Session>();
  readonly #error = drainError();
  #isDraining = false;

  /** Returns the service with handlers that register each of its streams. */
  track({ descriptor, codecs = {}, handlers }: GrpcService): GrpcService {
    const tracked = { ...handlers };
    for (const { name, proto } of descriptor.methods) {
      const handle = handlers[name] as ((stream: Writable) => void) | undefined;
      if (handle === undefined || !proto.serverStreaming) continue;
      tracked[name] = (stream: Writable): void => {
        if (this.#isDraining) return rejectStream(stream, this.#error);
        this.#open.set(stream, { isEdge: descriptor === Sessions });
        stream.once('close', () => this.#open.delete(stream));
        handle(stream);
      };
    }
    return { descriptor, codecs, handlers: tracked };
  }

  /** Wraps an interceptor that receives the library's own call. */
  trackConnections(inner: ServerInterceptor): ServerInterceptor {
    return (method, call) => {
      const { session } = Reflect.get(call, 'stream') as ServerHttp2Stream;
      const isBackend =
        method.path.startsWith('/parley.') && !method.path.includes(Sessions.typeName);
      if (isBackend && session !== undefined && !this.#connections.has(session)) {
        this.#connections.add(session);
        session.once('close', () => this.#connections.delete(session));
      }
      return inner(method, call);
    };
  }

  /** Edges keep their streams, because the gateway moves each of their clients. */
  endBackendStreams(): void {
    // Without GOAWAY, a client would open its next stream on the same connection, and bypass the load balancer.
    for (const connection of this.#connections) connection.close();
    for (const [stream, { isEdge }] of this.#open)
      if (!isEdge && !stream.writableEnded) rejectStream(stream, this.#error);
  }

  /** A second call also ends the streams whose handlers have not finished. */
  drain(): void {
    this.#isDraining = true;
    for (const stream of this.#open.keys())
      if (!stream.writableEnded && !stream.emit(DRAINING, this.#error))
        rejectStream(stream, this.#error);
  }
}
