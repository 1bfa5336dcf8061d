/** Ends the open streams with DRAINING before the port closes. A client would report a reset stream as INTERNAL. */
import type { Writable } from 'node:stream';
import { ParleyError } from '../../core/errors.ts';
import { rejectStream, type GrpcService } from './grpc-calls.ts';

const DRAINING = Symbol('draining');

/** Lets a handler finish its work in progress. It then ends the stream with the error itself. */
export function onDraining(stream: Writable, finish: (error: ParleyError) => void): void {
  stream.once(DRAINING, finish);
}

export class OpenStreams {
  readonly #open = new Set<Writable>();
  readonly #error = new ParleyError('DRAINING', 'the server is stopping: open a new stream');
  #isDraining = false;

  /** Returns the service with handlers that register each of its streams. */
  track({ descriptor, codecs = {}, handlers }: GrpcService): GrpcService {
    const tracked = { ...handlers };
    for (const { name, proto } of descriptor.methods) {
      const handle = handlers[name] as ((stream: Writable) => void) | undefined;
      if (handle === undefined || !proto.serverStreaming) continue;
      tracked[name] = (stream: Writable): void => {
        if (this.#isDraining) return rejectStream(stream, this.#error);
        this.#open.add(stream);
        stream.once('close', () => this.#open.delete(stream));
        handle(stream);
      };
    }
    return { descriptor, codecs, handlers: tracked };
  }

  /** A second call also ends the streams whose handlers have not finished. */
  drain(): void {
    this.#isDraining = true;
    for (const stream of this.#open)
      if (!stream.writableEnded && !stream.emit(DRAINING, this.#error))
        rejectStream(stream, this.#error);
  }
}
