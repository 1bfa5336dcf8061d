/** Test helper: a gateway that clients connect to over a real transport. */
import type { Clock } from '../../core/clock.ts';
import type { ConnectionLimits } from '../../api/validation/limits.ts';
import { runGateway, type RunningGateway } from './running-gateway.ts';
import type { ClientSocket } from './request-socket.ts';
import { TestClient, type TestClientOptions } from './test-client.ts';
import type { Format } from '../live/wire.ts';

interface StartedTransport {
  readonly port: number;
  /** If absent, clients open a WebSocket. */
  dial?(format: Format): ClientSocket | undefined;
  stop(): Promise<void> | void;
}

/** Starts a transport on a free port and returns it along with a function to stop it. */
export type StartTransport = (running: RunningGateway) => Promise<StartedTransport>;

/** A gateway behind a transport, along with the clients for a single test. */
export class TransportFixture {
  running!: RunningGateway;
  url = '';
  port = 0;
  readonly format: Format;
  readonly #start: StartTransport;
  readonly #clients: TestClient[] = [];
  #transport: StartedTransport | undefined;

  constructor(start: StartTransport, format: Format) {
    this.#start = start;
    this.format = format;
  }

  async open(limits: Partial<ConnectionLimits> = {}, clock?: Clock): Promise<void> {
    this.running = runGateway(limits, clock);
    const transport = await this.#start(this.running);
    this.port = transport.port;
    this.url = `ws://127.0.0.1:${transport.port}/v1/ws`;
    this.#transport = transport;
  }

  createClient(options: Partial<TestClientOptions> = {}): TestClient {
    const client = new TestClient({
      url: this.url,
      format: this.format,
      socket: this.#transport?.dial?.(this.format),
      ...options,
    });
    this.#clients.push(client);
    return client;
  }

  async close(): Promise<void> {
    for (const client of this.#clients.splice(0)) client.close();
    await this.running.gateway.stop();
    await this.#transport?.stop();
  }
}
