/** Test helper: a gateway reached over a real transport. */
import type { Clock } from '../../core/clock.ts';
import type { ConnectionLimits } from '../api/limits.ts';
import { runGateway, type RunningGateway } from './running-gateway.ts';
import type { ClientSocket } from './request-socket.ts';
import { TestClient, type TestClientOptions } from './test-client.ts';
import type { Format } from '../wire.ts';

interface StartedCarrier {
  readonly port: number;
  /** If absent, clients open a WebSocket. */
  dial?(format: Format): ClientSocket | undefined;
  stop(): Promise<void> | void;
}

/** Starts a transport on a free port and returns it with a function to stop it. */
export type StartCarrier = (running: RunningGateway) => Promise<StartedCarrier>;

/** A gateway behind a transport, and the clients of one test. */
export class CarrierHouse {
  running!: RunningGateway;
  url = '';
  port = 0;
  readonly format: Format;
  readonly #start: StartCarrier;
  readonly #clients: TestClient[] = [];
  #carrier: StartedCarrier | undefined;

  constructor(start: StartCarrier, format: Format) {
    this.#start = start;
    this.format = format;
  }

  async open(limits: Partial<ConnectionLimits> = {}, clock?: Clock): Promise<void> {
    this.running = runGateway(limits, clock);
    const carrier = await this.#start(this.running);
    this.port = carrier.port;
    this.url = `ws://127.0.0.1:${carrier.port}/v1/ws`;
    this.#carrier = carrier;
  }

  client(options: Partial<TestClientOptions> = {}): TestClient {
    const client = new TestClient({
      url: this.url,
      format: this.format,
      socket: this.#carrier?.dial?.(this.format),
      ...options,
    });
    this.#clients.push(client);
    return client;
  }

  async end(): Promise<void> {
    for (const client of this.#clients.splice(0)) client.close();
    await this.running.gateway.stop();
    await this.#carrier?.stop();
  }
}
