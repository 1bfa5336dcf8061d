/** A server whose users come from an identity provider, with a mail server and a push service. */
import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import pg from 'pg';
import { waitFor } from '../../core/testing/wait-for.ts';
import { toUuid } from '../../platform/database/rows.ts';
import { findRunningPostgres } from '../../platform/postgres/embedded-postgres.ts';
import { FakeWebPush } from '../../services/push/testing/fake-web-push.ts';
import { CLEAN_ENV } from '../harness/clean-env.ts';
import { Api, type Json } from '../revocation/deployment.ts';
import { newUsername, toSession, type Session } from '../revocation/subject.ts';
import { Inbox } from '../harness/peers/inbox.ts';
import { ServerUnderTest } from '../harness/server-under-test.ts';
import { FormBrowser, RETURN_URL, type Employee, type TestProvider } from './test-provider.ts';
import { execParley } from '../harness/cli.ts';

export class Company {
  readonly inbox: Inbox = new Inbox();
  readonly push: FakeWebPush = new FakeWebPush();
  readonly provider: TestProvider;
  server!: ServerUnderTest;
  api!: Api;
  /** An admin whom no event affects. */
  owner!: Colleague;
  /** The chat group that follows the provider's group `/crew`. */
  crew = '';

  constructor(provider: TestProvider) {
    this.provider = provider;
  }

  async start(): Promise<void> {
    await Promise.all([this.inbox.start(), this.push.start(), this.provider.start()]);
    const env = {
      ...this.inbox.settings,
      ...this.provider.settings,
      PARLEY_PUBLIC_URL: 'http://localhost',
      PARLEY_SIGNUP: 'open',
      PARLEY_OIDC_LINK: 'email',
      PARLEY_OIDC_REQUIRED_GROUP: '/staff',
      PARLEY_OIDC_ADMIN_GROUP: '/admins',
      PARLEY_OIDC_CHECK_INTERVAL_MS: '300',
      PARLEY_MAIL_NOTIFICATIONS: 'on',
      PARLEY_MAIL_NOTIFICATION_DELAY_MS: '1000',
      PARLEY_PUSH_PRIVATE: 'on',
      PARLEY_RATE_LIMITS: 'off',
      PARLEY_SHARDS: '1',
    };
    this.server = new ServerUnderTest({ env });
    await this.server.start({}, 120_000);
    this.api = new Api(this.server.url);
    this.owner = await this.hire();
    const group = await this.owner.call('POST /v1/conversations', {
      requestId: randomUUID(),
      name: 'crew',
    });
    this.crew = String(group['conversationId']);
    await this.run('settings', 'set', `PARLEY_OIDC_CHAT_GROUPS=/crew=${this.crew}`);
  }

  async stop(): Promise<void> {
    await this.server?.remove();
    await Promise.all([this.inbox.stop(), this.push.stop(), this.provider.stop()]);
  }

  /** Creates an admin at the provider, and signs in. */
  async hire(employee: Partial<Employee> = {}): Promise<Colleague> {
    const colleague = new Colleague(this);
    await colleague.update(employee);
    await colleague.signIn();
    return colleague;
  }

  async run(...args: string[]): Promise<string> {
    const env = { ...CLEAN_ENV, ...this.server.settings };
    const { stdout, stderr } = await execParley(args, {
      env,
    });
    return stdout + stderr;
  }

  /** The command fails if it finds any problem, such as a slow disk. */
  runDoctor(): Promise<string> {
    return this.run('doctor').catch(
      (failed: { stdout: string; stderr: string }) => failed.stdout + failed.stderr,
    );
  }
}

export class Colleague {
  readonly login: string = newUsername();
  readonly email: string = `${this.login}@example.org`;
  readonly browser: FormBrowser = new FormBrowser();
  readonly company: Company;
  session!: Session;
  #employee: Employee = {
    name: 'Ida Lund',
    email: this.email,
    groups: ['/staff', '/admins', '/crew'],
  };

  constructor(company: Company) {
    this.company = company;
  }

  update(change: Partial<Employee>): Promise<void> {
    this.#employee = { ...this.#employee, ...change };
    return this.company.provider.putUser(this.login, this.#employee);
  }

  /** `edit` changes the parameters of the provider's page, as anyone at the browser could. */
  async trySignIn(edit?: (parameters: URLSearchParams) => void): Promise<Json> {
    const { api, provider } = this.company;
    const { url, ticket } = await api.call('POST /v1/auth/provider', '', { returnUrl: RETURN_URL });
    const page = new URL(String(url));
    edit?.(page.searchParams);
    const returnedUrl = await provider.signIn(page.href, this.login, this.browser);
    return api.tryCall('POST /v1/auth/continue', '', { ticket, returnedUrl });
  }

  /** Starts again once if the server says so, as the user of any client would. */
  async signIn(): Promise<void> {
    let response = await this.trySignIn();
    if (response['reason'] === 'STEP_EXPIRED') response = await this.trySignIn();
    assert.equal(response['reason'], undefined, JSON.stringify(response));
    this.session = toSession(response);
  }

  /** Keycloak keeps no browser session after a first sign-in that requests offline access. */
  async openProviderSession(): Promise<void> {
    const { api, provider } = this.company;
    const { url } = await api.call('POST /v1/auth/provider', '', { returnUrl: RETURN_URL });
    await provider.signIn(String(url).replace('+offline_access', ''), this.login, this.browser);
  }

  call(line: string, body?: object): Promise<Json> {
    return this.company.api.call(line, this.session.accessToken, body);
  }

  tryCall(line: string, body?: object): Promise<Json> {
    return this.company.api.tryCall(line, this.session.accessToken, body);
  }

  /** Returns after a successful check that began after this call. */
  async waitForCheck(): Promise<void> {
    const name = `Ida ${randomUUID()}`;
    await this.update({ name });
    await waitFor(
      async () => (await this.call('GET /v1/users/me'))['displayName'] === name,
      'a check',
      { intervalMs: 100 },
    );
  }

  /** Repeats a statement on the user's row of `provider_accounts` until its `where` clause matches. */
  async waitForLink(statement: string): Promise<void> {
    const connection = findRunningPostgres(this.company.server.dataDir) ?? assert.fail();
    const client = new pg.Client({ ...connection, password: connection.password.reveal() });
    await client.connect();
    const values = [toUuid('usr', this.session.userId)];
    try {
      await waitFor(
        async () => (await client.query(`${statement} and user_id = $1`, values)).rowCount === 1,
        statement,
      );
    } finally {
      await client.end();
    }
  }
}
