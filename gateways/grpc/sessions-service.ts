/** Hands the `broker.v1.Sessions` streams of edges to the gateway thread. */
import { MessageChannel, type MessagePort } from 'node:worker_threads';
import type { DescService } from '@bufbuild/protobuf';
import type { ServerDuplexStream } from '@grpc/grpc-js';
import type { Timer, Timers } from '../../core/clock.ts';
import { ParleyError } from '../../core/errors.ts';
import { Sessions } from '../../proto/gen/parley/broker/v1/sessions_pb.ts';
import { bridgeStream } from '../edge/thread-bridge.ts';
import type { Admission } from '../../api/admission/admission.ts';
import { METHOD_RULES } from '../../api/methods/method-table.ts';
import { readToken, rejectStream, toRejection, type GrpcService } from './grpc-calls.ts';
import { onDraining } from './open-streams.ts';
import { TokenStreams } from './token-streams.ts';

interface SessionsServiceOptions {
  readonly admission: Pick<Admission, 'recheck'>;
  /** Passes the port to the gateway's `SessionHost`, or closes it if the gateway is not running. */
  readonly connectEdge: (port: MessagePort) => Promise<void>;
  readonly timers: Timers;
}

type BatchStream = ServerDuplexStream<Buffer, Uint8Array>;

const STREAMS_MAX = 256;
const TOKEN_CHECK_MS = 1000;

export class SessionsService implements GrpcService {
  readonly descriptor: DescService = Sessions;
  readonly handlers: GrpcService['handlers'] = {
    Connect: (stream: BatchStream) => {
      this.#accept(stream).catch((error: unknown) => rejectStream(stream, toRejection(error)));
    },
  };
  readonly #options: SessionsServiceOptions;
  readonly #streams = new TokenStreams((token, rule) =>
    this.#options.admission.recheck(rule, token).then(() => undefined),
  );
  #checkTimer: Timer | undefined;

  constructor(options: SessionsServiceOptions) {
    this.#options = options;
  }

  stop(): void {
    this.#checkTimer?.cancel();
  }

  async #accept(stream: BatchStream): Promise<void> {
    const { timers, connectEdge } = this.#options;
    const token = readToken(stream.metadata);
    if (this.#streams.count >= STREAMS_MAX)
      throw new ParleyError(
        'TOO_MANY_CONNECTIONS',
        `this node already serves ${STREAMS_MAX} streams: carry many sessions on one stream`,
      );
    this.#streams.add(stream, token, METHOD_RULES['Sessions.Connect']);
    this.#checkTimer ??= timers.every(TOKEN_CHECK_MS, () => void this.#streams.check());
    const { port1, port2 } = new MessageChannel();
    // The gateway sends its last frames and then closes the port.
    let drainError: ParleyError | undefined;
    onDraining(stream, (error) => (drainError = error));
    bridgeStream(stream, port1, (error) => rejectStream(stream, drainError ?? error));
    await connectEdge(port2);
  }
}
