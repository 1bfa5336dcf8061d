/** The node's side of `broker.v1.Sessions`. It presents each session to the gateway as a socket or an HTTP request. */
import type { MessagePort } from 'node:worker_threads';
import type { Timers } from '../../core/clock.ts';
import { gauge, type Metered, type MetricSample } from '../../core/monitoring/observe.ts';
import { ClientAddresses } from '../../core/client-addresses.ts';
import type { Gateway } from '../live/gateway.ts';
import type { HttpHandler } from '../http/exchange.ts';
import type { Socket } from '../live/socket.ts';
import type { Batch, Format } from '../live/wire.ts';
import {
  CLOSE_TRY_AGAIN,
  EXTRA_SESSIONS_MAX,
  Multiplexer,
  type IncomingEvent,
  type Session,
} from './multiplexer.ts';
import { serveRequest } from './serve-request.ts';
import { createAcknowledger, postBatch, type BridgeMessage } from './thread-bridge.ts';

interface SessionHostOptions {
  readonly gateway: Gateway;
  readonly handle: HttpHandler;
  readonly isReady: () => boolean;
  readonly timers: Timers;
}

/** How often an idle stream checks whether the node's status has changed. */
const STATUS_INTERVAL_MS = 1000;

export class SessionHost implements Metered {
  readonly #options: SessionHostOptions;
  readonly #addresses = new ClientAddresses([]);
  readonly #streams = new Map<MessagePort, Multiplexer>();
  #requestCount = 0;
  #isRunning = false;
  #onRequestsFinished: (() => void) | undefined;

  constructor(options: SessionHostOptions) {
    this.#options = options;
  }

  start(): void {
    this.#isRunning = true;
  }

  /** Serves one authenticated stream, which `bridgeStream` has connected to the other end of the port. */
  serve(port: MessagePort): void {
    if (!this.#isRunning) return port.close();
    const { timers, isReady } = this.#options;
    const stream = new Multiplexer({
      timers,
      isReady,
      write: (batch) => postBatch(port, batch),
      onError: ({ message }) => port.postMessage(message),
      onOpen: (session, event) => this.#accept(session, event),
    });
    this.#streams.set(port, stream);
    const acknowledge = createAcknowledger(port);
    port.on('message', (message: Exclude<BridgeMessage, string>) => {
      if (typeof message === 'number') return stream.onWritten(message);
      stream.receive(message);
      acknowledge(message);
    });
    const statusTimer = timers.every(STATUS_INTERVAL_MS, () => stream.flush());
    port.once('close', () => {
      statusTimer.cancel();
      this.#streams.delete(port);
      stream.stop();
    });
    stream.flush();
  }

  flush(): void {
    for (const stream of this.#streams.values()) stream.flush();
  }

  /** Rejects new streams and sessions, and gives in-flight HTTP requests up to `graceMs` to finish. */
  async stop(graceMs: number): Promise<void> {
    this.#isRunning = false;
    if (this.#requestCount > 0)
      await new Promise<void>((resolve) => {
        const deadline = this.#options.timers.after(graceMs, resolve);
        this.#onRequestsFinished = () => resolve(deadline.cancel());
      });
    this.flush();
    for (const port of this.#streams.keys()) port.close();
  }

  metrics(): readonly MetricSample[] {
    const help = 'WebSockets and HTTP requests that are open through edges';
    return [
      gauge('parley_gateway_edge_streams', 'Open streams from edges', this.#streams.size),
      gauge('parley_gateway_edge_sessions', help, this.#countSessions()),
    ];
  }

  #countSessions(): number {
    let count = 0;
    for (const stream of this.#streams.values()) count += stream.sessionCount;
    return count;
  }

  #accept(session: Session, { open, request }: IncomingEvent): void {
    const { connectionsMax } = this.#options.gateway.surroundings.limits;
    // The two kinds are counted separately, so that HTTP requests cannot lock out WebSockets.
    const count =
      open === undefined ? this.#requestCount + 1 : this.#countSessions() - this.#requestCount;
    if (!this.#isRunning) session.close(CLOSE_TRY_AGAIN, 'BACKEND_UNAVAILABLE');
    else if (count > connectionsMax + EXTRA_SESSIONS_MAX)
      session.close(CLOSE_TRY_AGAIN, 'TOO_MANY_CONNECTIONS');
    else if (open !== undefined) this.#acceptSocket(session, open);
    else if (request !== undefined) this.#acceptRequest(session, request);
  }

  #acceptRequest(session: Session, head: NonNullable<IncomingEvent['request']>): void {
    serveRequest(session, head, (request) => {
      this.#requestCount++;
      request.onFinished(() => {
        if (--this.#requestCount === 0) this.#onRequestsFinished?.();
      });
      return this.#options.handle(request);
    }).catch(() => session.close());
  }

  #acceptSocket(session: Session, open: NonNullable<IncomingEvent['open']>): void {
    const { gateway } = this.#options;
    const { origin, host, subprotocol, clientAddress } = open;
    const protocols = subprotocol === '' ? [] : [subprotocol];
    const { format, refusal } = gateway.checkHandshake({ origin, host, protocols });
    const address = this.#addresses.resolve(clientAddress, '');
    const socket = new SessionSocket(session, format, address);
    const connection = gateway.accept(socket, refusal);
    session.listen({
      onData: (payload, isText) => {
        connection.message(payload, isText);
        socket.consume(payload.length);
      },
      onEvent: ({ drain }) => {
        if (drain === undefined) return;
        connection.protocol.drain(drain.afterMs, gateway.nowMs());
        connection.perform();
      },
      onDrain: () => connection.onDrain(),
      onClose: () => connection.onClose(),
    });
  }
}

/** A session's credit plays the role of a TCP window, so the usual slow-consumer limits bound its queue. */
class SessionSocket implements Socket {
  readonly format: Format;
  readonly address: string;
  readonly #session: Session;
  /** While paused, the sizes of the payloads whose credit is withheld. */
  #withheld: number[] | undefined;

  constructor(session: Session, format: Format, address: string) {
    this.#session = session;
    this.format = format;
    this.address = address;
  }

  get bufferedBytes(): number {
    return this.#session.queuedBytes;
  }

  send(batch: Batch): void {
    this.#session.send(batch.payload(), this.format === 'json');
  }

  consume(bytes: number): void {
    if (this.#withheld === undefined) this.#session.consume(bytes);
    else this.#withheld.push(bytes);
  }

  setPaused(isPaused: boolean): void {
    for (const bytes of this.#withheld ?? []) this.#session.consume(bytes);
    this.#withheld = isPaused ? [] : undefined;
  }

  close(code: number, reason: string): void {
    this.#session.close(code, reason);
  }
}
