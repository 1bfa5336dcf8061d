/**
 * Lifts two throughput limits of the grpc-js server, which has no options for them. It waits for each response to reach
 * the socket before it writes the next, and its HTTP/2 windows admit only 64 KiB per round trip. Both fixes need the
 * call's HTTP/2 stream, which is a private field. grpc-port.full.test.ts fails if a library update removes the field.
 */
import type { Http2Session, ServerHttp2Stream } from 'node:http2';
import {
  ServerInterceptingCall,
  type ServerInterceptingCallInterface,
  type ServerInterceptor,
} from '@grpc/grpc-js';

export const STREAM_WINDOW_BYTES: number = 1024 * 1024;
const CONNECTION_WINDOW_BYTES = 4 * STREAM_WINDOW_BYTES;
/** A call's handler sees backpressure once this many bytes are waiting for the socket. */
export const UNSENT_BYTES_MAX: number = 64 * 1024;

/** Must receive the library's own call, not another interceptor's wrapper. */
export function createTuningInterceptor(): ServerInterceptor {
  const tuned = new WeakSet<Http2Session>();
  return (method, call) => {
    const stream = Reflect.get(call, 'stream') as ServerHttp2Stream;
    const { session } = stream;
    if (session !== undefined && !session.destroyed && !tuned.has(session)) {
      tuned.add(session);
      session.settings({ initialWindowSize: STREAM_WINDOW_BYTES });
      session.setLocalWindowSize(CONNECTION_WINDOW_BYTES);
    }
    return method.responseStream
      ? new CoalescingCall(call, stream)
      : new ServerInterceptingCall(call);
  };
}

/** Sends the responses of one tick in a single write. */
class CoalescingCall extends ServerInterceptingCall {
  readonly #stream: ServerHttp2Stream;

  constructor(call: ServerInterceptingCallInterface, stream: ServerHttp2Stream) {
    super(call);
    this.#stream = stream;
  }

  override sendMessage(message: unknown, onAccepted: () => void): void {
    const stream = this.#stream;
    if (!stream.writable || stream.writableLength >= UNSENT_BYTES_MAX)
      return super.sendMessage(message, onAccepted);
    if (stream.writableCorked === 0) {
      stream.cork();
      process.nextTick(() => stream.uncork());
    }
    super.sendMessage(message, () => undefined);
    onAccepted();
  }
}
