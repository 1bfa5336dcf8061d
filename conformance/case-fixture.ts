/** The fixtures for a test case: users on the transport under test, and the server as its operator configured it. */
import type { ClientTransport, Json } from './transports/transport.ts';
import { fetchJson, type HttpReply, type HttpRequest } from './transports/http-json.ts';
import {
  PrerequisiteError,
  FeatureDisabledError,
  UnsupportedTransportError,
} from './skip-errors.ts';
import type { Account, AccountPool } from './account-pool.ts';
import { TestClient } from './test-client.ts';

export interface Server {
  readonly url: string;
  /** The response to `GET /v1/meta`. */
  readonly meta: Json;
  readonly people: AccountPool;
  readonly transports: readonly ClientTransport[];
  /** The same transports, connected to another node. */
  readonly elsewhere: readonly ClientTransport[];
}

export class CaseFixture {
  readonly transport: ClientTransport;
  readonly server: Server;
  readonly #borrowed: Account[] = [];
  readonly #clients: TestClient[] = [];

  constructor(server: Server, transport: ClientTransport) {
    this.server = server;
    this.transport = transport;
  }

  /** Returns existing users. They may already have exchanged messages, so the case should create a new group. */
  async getUsers(count: number): Promise<TestClient[]> {
    const accounts = await this.server.people.acquire(count);
    this.#borrowed.push(...accounts);
    return accounts.map((account) => this.createClient(this.transport, account));
  }

  /** Returns new users, for cases that test first messages or modify accounts. */
  async createUsers(count: number): Promise<TestClient[]> {
    if (this.server.people.areNamed)
      throw new PrerequisiteError('new accounts instead of those from --account');
    const accounts = await this.server.people.create(count);
    return accounts.map((account) => this.createClient(this.transport, account));
  }

  /** Returns another device for the same user. */
  async addDevice(
    { account }: TestClient,
    transport: ClientTransport = this.transport,
  ): Promise<TestClient> {
    return this.createClient(transport, await this.server.people.addDevice(account));
  }

  createClient(transport: ClientTransport, account: Account): TestClient {
    const client = new TestClient(account, transport);
    this.#clients.push(client);
    return client;
  }

  /** Call this at the start of any case that needs a live connection. */
  requireLive(): void {
    if (this.transport.open === undefined)
      throw new UnsupportedTransportError('this transport has no live connection');
  }

  /** Whether `features` in GET /v1/meta lists the feature. */
  hasFeature(feature: string): boolean {
    const { features } = this.server.meta;
    return Array.isArray(features) && features.includes(feature);
  }

  /** Call this at the start of any case that depends on features that an operator can disable. */
  requireFeatures(...features: readonly string[]): void {
    const lacking = features.find((feature) => !this.hasFeature(feature));
    if (lacking !== undefined) throw new FeatureDisabledError(lacking);
  }

  /** Call this at the start of any HTTP-only case. */
  requireHttp(what: string): void {
    if (this.transport.name !== 'REST') throw new UnsupportedTransportError(what);
  }

  /** Returns this transport, connected to another node. */
  getRemoteTransport(): ClientTransport {
    const there = this.server.elsewhere.find(({ name }) => name === this.transport.name);
    if (there === undefined) throw new PrerequisiteError('a second node in the cluster');
    return there;
  }

  http(request: HttpRequest): Promise<HttpReply> {
    return fetchJson(this.server.url, request);
  }

  close(): void {
    for (const client of this.#clients) client.disconnect();
    this.server.people.release(this.#borrowed);
  }
}
