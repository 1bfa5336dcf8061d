/** A server for the mobile app's scenarios, and the users on the other side. */
import { randomUUID } from 'node:crypto';
import { type Client, createClient } from '@parley/sdk';
import { createAuth } from '@parley/sdk/auth';
import { nodeWebSocket } from '@parley/sdk/node';
import type { Browser, Page } from 'playwright-core';
import { waitFor } from '../../../core/testing/wait-for.ts';
import type { FaultyProxy } from '../../harness/peers/faulty-proxy.ts';
import { type Caller, logIn } from '../api.ts';
import type { ServerEnv } from '../../harness/settings.ts';
import { RunningServer } from '../running-server.ts';
import * as web from '../user-actions.ts';
import { connectPhones } from './phone-network.ts';
import { execParley } from '../../harness/cli.ts';

export interface Person extends Caller {
  readonly username: string;
  /** `route` is a method and a path, such as `GET /v1/devices`. */
  call<T = Record<string, unknown>>(route: string, body?: unknown): Promise<T>;
}

let browser: Promise<Browser> | undefined;

export async function closeBrowser(): Promise<void> {
  await (await browser)?.close();
  browser = undefined;
}

export class DayServer extends RunningServer {
  /** Only phones use this proxy. */
  proxy!: FaultyProxy;
  #owner!: Person;
  #promoting: Promise<unknown> | undefined;
  readonly #closers: (() => Promise<unknown>)[] = [];

  static async launch(env: ServerEnv | ((url: string) => ServerEnv) = {}): Promise<DayServer> {
    const server = new DayServer((url) => ({
      PARLEY_RATE_LIMITS: 'off',
      ...(typeof env === 'function' ? env(url) : env),
    }));
    await server.start();
    server.proxy = await connectPhones(server.url);
    return server;
  }

  /** The username is derived from the name, and the password is `PASSWORD`. */
  async signUp(displayName: string): Promise<Person> {
    const username = web.uniqueUsername(/[a-z]+/.exec(displayName.toLowerCase())?.[0] ?? 'user');
    await createAuth({ url: this.url }).signUp({ username, password: web.PASSWORD, displayName });
    return this.logIn(username);
  }

  /** Like `signUp`, but leaves no device signed in. A device without encryption would keep new DMs unencrypted. */
  async register(displayName: string): Promise<{ url: string; username: string }> {
    const username = web.uniqueUsername('user');
    const auth = createAuth({ url: this.url });
    await auth.signUp({ username, password: web.PASSWORD, displayName });
    await auth.signOut();
    return { url: this.url, username };
  }

  async logIn(username: string): Promise<Person> {
    const caller = await logIn(this.url, username);
    const call = async <T>(route: string, body?: unknown): Promise<T> => {
      const [method = '', path = ''] = route.split(' ');
      const headers = {
        authorization: `Bearer ${caller.token}`,
        'content-type': 'application/json',
        'idempotency-key': randomUUID(),
      };
      const content = method === 'GET' ? null : JSON.stringify(body ?? {});
      const response = await fetch(this.url + path, { method, headers, body: content });
      const text = await response.text();
      if (!response.ok) throw new Error(`${route}: ${response.status} ${text}`);
      return JSON.parse(text) as T;
    };
    return { ...caller, username, call };
  }

  /** Runs a `parley` command on this server, and returns its output. */
  async run(...args: string[]): Promise<string> {
    const env = { ...process.env, PARLEY_DATA_DIR: this.dataDir };
    return (await execParley(args, { env })).stdout;
  }

  /** Calls a method of `AdminService`. The first call signs up an admin. */
  async admin<T = Record<string, unknown>>(method: string, request: object = {}): Promise<T> {
    await (this.#promoting ??= this.#createAdmin());
    return this.#owner.call<T>(`POST /parley.admin.v1.AdminService/${method}`, request);
  }

  /** Returns a live SDK client without encryption, which costs much less than a browser. */
  async connect({ token, userId }: Person): Promise<Client> {
    const credential = () => Promise.resolve({ token, userId });
    const client = createClient({ url: this.url, credential, transports: [await nodeWebSocket()] });
    this.#closers.push(() => client.stop());
    await client.start();
    await waitFor(() => client.connection.get().phase === 'live', 'the connection');
    return client;
  }

  /** Returns a signed-in page of the web client. */
  async openWeb({ username }: Pick<Person, 'username'>): Promise<Page> {
    browser ??= import('../browser.ts').then(({ openBrowser }) => openBrowser());
    const device = await web.openDevice(await browser, () => this.url, web.LIGHT_DEVICE);
    this.#closers.push(() => web.closeDevice(device));
    return web.signIn(device, username);
  }

  /** Closes the pages and the SDK clients. */
  async closeClients(): Promise<void> {
    await Promise.all(this.#closers.splice(0).map((close) => close()));
  }

  async #createAdmin(): Promise<void> {
    const { username } = await this.signUp('Operator');
    await this.run('user', 'role', username, 'admin');
    this.#owner = await this.logIn(username);
  }
}
