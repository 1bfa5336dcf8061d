/** The clients of one workspace. Each reports its requests and the bytes that it receives to the meter. */
import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import type * as Sdk from '@parley/sdk';
import { getModuleUrl } from '../../../tests/harness/checkout.ts';
import { runParley } from '../../../tests/harness/cli.ts';
import { LOAD_SETTINGS } from '../../../tests/harness/settings.ts';
import { call, PASSWORD, type Account } from '../../../tests/harness/users/accounts.ts';
import type { StartedServer } from '../../load/server-process.ts';
import { ROLES, type Role } from './history.ts';
import type { Meter } from './meter.ts';

/** The SDK has finished when it has had no request in flight for this long. */
const SETTLE_MS = 40;
const SETTLE_MS_MAX = 120_000;

export class Clients {
  readonly server: StartedServer;
  readonly meter: Meter;
  readonly users = {} as Record<Role, Account>;
  #serviceToken = '';
  readonly #devices: Sdk.Client[] = [];
  /** The IDs of each SDK connection's requests in flight. */
  readonly #pending = new Set<Set<number>>();
  #lastFrameMs = 0;

  constructor(server: StartedServer, meter: Meter) {
    this.server = server;
    this.meter = meter;
  }

  async signIn(route: 'signup' | 'login', serviceToken: string): Promise<void> {
    this.#serviceToken = serviceToken;
    for (const username of ROLES) {
      const body = { username, password: PASSWORD };
      const response = await this.#call<{ tokens: Account }>(
        undefined,
        `POST /v1/auth/${route}`,
        body,
      );
      this.users[username] = response.tokens;
    }
  }

  /** `route` is a path below /v1/, after the method unless that is GET. */
  rest<T>(role: Role, route: string, body?: object): Promise<T> {
    return this.#call(this.users[role].accessToken, addPrefix('/v1/', route), body);
  }

  backend<T>(route: string, body?: object): Promise<T> {
    return this.#call(this.#serviceToken, addPrefix('/v1/server/', route), body);
  }

  admin<T>(method: string, body: object = {}): Promise<T> {
    const route = `POST /parley.admin.v1.AdminService/${method}`;
    return this.#call(this.users.operator.accessToken, route, body);
  }

  async send(role: Role, to: string, message: object): Promise<number> {
    const body = { clientMessageId: randomUUID(), body: { message } };
    const route = `POST conversations/${to}/messages`;
    return Number((await this.rest<{ sequence: number }>(role, route, body)).sequence);
  }

  /** `codes` are the exit codes that count as success. */
  async cli(args: readonly string[], codes: readonly number[] = [0]): Promise<string> {
    const { code, out, output } = await runParley([...args, '--data-dir', this.server.dataDir], {
      env: { ...process.env, ...LOAD_SETTINGS },
    });
    assert.ok(codes.includes(code ?? -1), `parley ${args.join(' ')} failed: ${output}${out}`);
    this.meter.bytes += Buffer.byteLength(out);
    return out;
  }

  /** Starts the measured checkout's SDK, and waits until it has caught up. */
  async connect(role: Role, options: Partial<Sdk.ClientOptions> = {}): Promise<Sdk.Client> {
    const sdk = await importSdk<typeof Sdk>('index');
    const { accessToken: token, userId, deviceId } = this.users[role];
    const client = sdk.createClient({
      url: this.server.url,
      credential: () => Promise.resolve({ token, userId, deviceId }),
      transports: [this.#meterTransport(sdk.webSocketTransport())],
      ...options,
    });
    this.#devices.push(client);
    await client.start();
    await this.settle(() => client.connection.get().phase === 'live');
    return client;
  }

  async settle(isDone: () => boolean = () => true): Promise<void> {
    const deadline = AbortSignal.timeout(SETTLE_MS_MAX);
    const isBusy = (): boolean =>
      this.#pending.values().some(({ size }) => size > 0) ||
      performance.now() - this.#lastFrameMs < SETTLE_MS;
    do {
      assert.ok(!deadline.aborted, 'the SDK did not finish within two minutes');
      await sleep(SETTLE_MS);
    } while (isBusy() || !isDone());
  }

  async disconnect(): Promise<void> {
    for (const client of this.#devices.splice(0)) await client.stop();
    this.#pending.clear();
  }

  async #call<T>(token: string | undefined, route: string, body?: object): Promise<T> {
    const [method = '', path = ''] = route.split(' ');
    const response = await call(this.server.url, method, path, { body, ...(token && { token }) });
    const text = JSON.stringify(response.body);
    assert.ok(response.status < 300, `${route} failed: ${text}`);
    this.meter.requests += 1;
    this.meter.bytes += Buffer.byteLength(text);
    return response.body as T;
  }

  #meterTransport(webSocket: Sdk.Transport): Sdk.Transport {
    const open: Sdk.Transport['open'] = (url, events) => {
      const pending = new Set<number>();
      this.#pending.add(pending);
      const socket = webSocket.open(url, {
        opened: () => events.opened(),
        closed: (code, reason) => {
          pending.clear();
          events.closed(code, reason);
        },
        frames: (frames) => {
          this.#lastFrameMs = performance.now();
          this.meter.bytes += Buffer.byteLength(JSON.stringify(frames));
          for (const { id = 0, ready } of frames) {
            pending.delete(id);
            // A test of the fast port would open a second socket.
            if (ready) Reflect.deleteProperty(ready, 'fastPort');
          }
          events.frames(frames);
        },
      });
      return {
        send: (frames) => {
          const ids = frames.flatMap(({ id }) => id ?? []);
          for (const id of ids) pending.add(id);
          this.meter.requests += ids.length;
          socket.send(frames);
        },
        close: (code, reason) => {
          pending.clear();
          socket.close(code, reason);
        },
      };
    };
    return { name: 'websocket', open };
  }
}

export function importSdk<T>(entry: string): Promise<T> {
  return import(getModuleUrl(`clients/sdk/dist/clients/sdk/src/${entry}.js`)) as Promise<T>;
}

function addPrefix(prefix: string, route: string): string {
  return route.includes(' ') ? route.replace(' ', ` ${prefix}`) : `GET ${prefix}${route}`;
}
