/** A real server with applications, their backends and users, and workspace accounts. */
import assert from 'node:assert/strict';
import { BUILT_IN_NAME, type ApplicationId } from '../../../core/rules/application.ts';
import type { UserId } from '../../../core/ids.ts';
import { ANY, type Permission } from '../../../core/rules/permissions.ts';
import type { Fields } from '../../../proto/codec.ts';
import type { UpdateApplicationRequest } from '../../../proto/gen/parley/server/v1/server_pb.ts';
import { createAdminCalls, type AdminCalls } from '../../../platform/service/admin-calls.ts';
import { findRunningPostgres } from '../../../platform/postgres/embedded-postgres.ts';
import { Database, type Row } from '../../../platform/database/database.ts';
import type { Tokens } from '../../../services/accounts/identity/contract.ts';
import { Backend, createServiceToken } from '../server-api/backend.ts';
import { ServerUnderTest } from '../../harness/server-under-test.ts';

type Settings = Fields<UpdateApplicationRequest>;

const SCOPES = ['server', 'act_as', 'broker', 'events:read', 'notify'];

export class TestUser {
  readonly #server: ServerUnderTest;
  readonly tokens: Tokens;
  readonly userId: UserId;
  readonly accessToken: string;
  readonly refreshToken: string;

  constructor(server: ServerUnderTest, tokens: Tokens) {
    this.#server = server;
    this.tokens = tokens;
    this.userId = tokens.userId;
    this.accessToken = tokens.accessToken;
    this.refreshToken = tokens.refreshToken;
  }

  /** `route` is a method and a path, such as `GET /v1/conversations`. */
  async request<T = { reason?: string; message?: string }>(
    route: string,
    body?: object,
  ): Promise<{ status: number; json: T }> {
    const [method = '', path = ''] = route.split(' ');
    const response = await fetch(this.#server.url + path, {
      method,
      headers: { authorization: `Bearer ${this.accessToken}`, 'content-type': 'application/json' },
      ...(body && { body: JSON.stringify(body) }),
    });
    return { status: response.status, json: JSON.parse((await response.text()) || '{}') as T };
  }

  /** Like `request`, but fails unless the call succeeds. */
  async call<T = Record<string, unknown>>(route: string, body?: object): Promise<T> {
    const { status, json } = await this.request<T>(route, body);
    assert.ok(status < 300, `${route}: ${JSON.stringify(json)}`);
    return json;
  }
}

export class TestApplication {
  readonly #fixture: ApplicationsFixture;
  readonly id: ApplicationId;
  readonly name: string;
  readonly token: string;

  constructor(fixture: ApplicationsFixture, id: ApplicationId, name: string, token: string) {
    this.#fixture = fixture;
    this.id = id;
    this.name = name;
    this.token = token;
  }

  get backend(): Backend {
    return new Backend(this.#fixture.server.url, this.token);
  }

  async update(settings: Settings): Promise<void> {
    await this.backend.call('PATCH application', settings);
  }

  /** Replaces the policy with one grant for every role and conversation type. */
  grant(...permissions: readonly Permission[]): Promise<void> {
    return this.update({ policy: { grants: [{ role: ANY, conversationType: ANY, permissions }] } });
  }

  async admit({ userId }: { readonly userId: string }): Promise<void> {
    await this.#fixture.admin.admitStaff({ name: this.name, user: userId });
  }

  /** Creates or updates the user, and opens a session. */
  async signIn(externalId: string, fields: object = {}): Promise<TestUser> {
    const path = `users/${encodeURIComponent(externalId)}`;
    await this.backend.call(`PUT ${path}`, fields);
    const tokens = await this.backend.call<Tokens>(`POST ${path}/tokens`, { refreshable: true });
    return new TestUser(this.#fixture.server, tokens);
  }
}

export class ApplicationsFixture {
  readonly server: ServerUnderTest;
  readonly adminToken: string;
  /** Calls the admin API over HTTP. The message of a rejection is the response body. */
  readonly admin: AdminCalls = createAdminCalls(async ({ name }, request) => {
    const response = await fetch(`${this.server.url}/parley.admin.v1.AdminService/${name}`, {
      method: 'POST',
      headers: { authorization: `Bearer ${this.adminToken}`, 'content-type': 'application/proto' },
      body: Buffer.from(request),
    });
    if (!response.ok) throw new Error(await response.text());
    return new Uint8Array(await response.arrayBuffer());
  });

  constructor(server: ServerUnderTest, adminToken: string) {
    this.server = server;
    this.adminToken = adminToken;
  }

  static async start(env: Readonly<Record<string, string>> = {}): Promise<ApplicationsFixture> {
    const defaults = {
      PARLEY_RATE_LIMITS: 'off',
      PARLEY_WEBHOOK_PRIVATE: 'on',
      PARLEY_SHARDS: '4',
    };
    const server = new ServerUnderTest({ env: { ...defaults, ...env } });
    try {
      await server.start({}, 120_000);
      return new ApplicationsFixture(server, await createServiceToken(server, 'admin'));
    } catch (error) {
      await server.remove();
      throw error;
    }
  }

  async createApplication(name: string, settings?: Settings): Promise<TestApplication> {
    await this.admin.createApplication({ name });
    const application = await this.#open(name);
    if (settings !== undefined) await application.update(settings);
    return application;
  }

  openBuiltIn(): Promise<TestApplication> {
    return this.#open(BUILT_IN_NAME);
  }

  /** Creates a workspace account and signs it in. */
  async createStaff(username: string): Promise<TestUser> {
    const { password } = await this.admin.createUser({ username });
    const response = await fetch(`${this.server.url}/v1/auth/login`, {
      method: 'POST',
      headers: { 'content-type': 'application/json' },
      body: JSON.stringify({ username, password }),
    });
    assert.equal(response.status, 200);
    return new TestUser(this.server, ((await response.json()) as { tokens: Tokens }).tokens);
  }

  async tighten(): Promise<void> {
    await this.admin.tightenApplication({});
  }

  openDatabase(): Database {
    const connection = findRunningPostgres(this.server.dataDir) ?? assert.fail();
    return new Database({
      target: { ...connection, password: connection.password.reveal() },
      poolMax: 1,
    });
  }

  async runSql(text: string): Promise<readonly Row[]> {
    const database = this.openDatabase();
    try {
      return await database.query({ name: '', text }, []);
    } finally {
      await database.stop();
    }
  }

  stop(): Promise<void> {
    return this.server.remove();
  }

  async #open(name: string): Promise<TestApplication> {
    const { application = assert.fail() } = await this.admin.getApplication({ name });
    const scopes =
      name === BUILT_IN_NAME ? [...SCOPES, 'application:read', 'application:write'] : [...SCOPES];
    if (!application.confined) scopes.push('workspace');
    const { text } = await this.admin.createToken({ name, scopes, application: name });
    return new TestApplication(this, application.number, name, text);
  }
}
