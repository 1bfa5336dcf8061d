/** Runs a real Keycloak from Maven Central on 127.0.0.1, with single-use refresh tokens. */
import assert from 'node:assert/strict';
import { execFile, spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { createServer, request } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { findFreePort } from '../../core/testing/free-port.ts';
import { waitFor } from '../../core/testing/wait-for.ts';
import { JVM_OPTIONS, MAVEN_ENV } from '../jvm-options.ts';
import { sendSignal } from '../harness/server-under-test.ts';
import {
  CLIENT_SECRET,
  FormBrowser,
  REDIRECTS_MAX,
  RETURN_URL,
  type Employee,
  type TestProvider,
} from './test-provider.ts';

const VERSION = '26.7.3';
const START_MS_MAX = 480_000;
const PASSWORD = 'a long rope';
const GROUPS = ['staff', 'admins', 'crew'];
const CLIENT = {
  id: 'parley',
  clientId: 'parley',
  secret: CLIENT_SECRET,
  redirectUris: [RETURN_URL],
  protocolMappers: [
    {
      name: 'groups',
      protocol: 'openid-connect',
      protocolMapper: 'oidc-group-membership-mapper',
      config: { 'claim.name': 'groups', 'full.path': 'true', 'id.token.claim': 'true' },
    },
  ],
};

interface Resource {
  readonly id: string;
  readonly name: string;
}

export class Keycloak implements TestProvider {
  isDown = false;
  #directory = '';
  #port = 0;
  #issuer = '';
  #adminToken = '';
  #child: ChildProcess | undefined;
  readonly #proxy = createServer((incoming, response) => {
    if (this.isDown) return void response.writeHead(503).end();
    const { url: path, method, headers } = incoming;
    const target = { host: '127.0.0.1', port: this.#port, path, method, headers };
    const forwarded = request(target, (answer) =>
      answer.pipe(response.writeHead(answer.statusCode ?? 502, answer.headers)),
    );
    incoming.pipe(forwarded).on('error', () => response.destroy());
  });

  get settings(): Readonly<Record<string, string>> {
    return {
      PARLEY_OIDC_ISSUER: this.#issuer,
      PARLEY_OIDC_CLIENT_ID: CLIENT.clientId,
      PARLEY_OIDC_CLIENT_SECRET: CLIENT_SECRET,
    };
  }

  async start(): Promise<void> {
    await this.#launch();
    await this.#call('PUT /master', { accessTokenLifespan: 1800 });
    await this.#signInAsAdmin();
    const groups = GROUPS.map((name) => ({ name }));
    const passwordPolicy = 'hashAlgorithm(pbkdf2-sha256) and hashIterations(1)';
    await this.#call('POST ', {
      realm: 'staff',
      enabled: true,
      revokeRefreshToken: true,
      groups,
      passwordPolicy,
    });
    await this.#call('POST /staff/clients', CLIENT);
    await once(this.#proxy.listen(0, '127.0.0.1'), 'listening');
    this.#issuer = `http://127.0.0.1:${(this.#proxy.address() as AddressInfo).port}/realms/staff`;
  }

  async stop(): Promise<void> {
    this.#proxy.close().closeAllConnections();
    if (this.#child?.pid !== undefined && this.#child.exitCode === null) {
      sendSignal(this.#child.pid, 'SIGKILL');
      await once(this.#child, 'exit');
    }
    if (this.#directory !== '') rmSync(this.#directory, { recursive: true, force: true });
  }

  async putUser(username: string, employee: Employee | undefined): Promise<void> {
    const find = async (): Promise<string | undefined> =>
      (await this.#call(`GET /staff/users?exact=true&username=${username}`))[0]?.id;
    const credentials = [{ type: 'password', value: PASSWORD }];
    if ((await find()) === undefined)
      await this.#call('POST /staff/users', { username, credentials });
    const path = `/staff/users/${await find()}`;
    if (employee === undefined) {
      await this.#call(`DELETE ${path}`);
      return;
    }
    const { name, email, groups = [], isDisabled, isUnverified } = employee;
    const [firstName, lastName] = name.split(' ');
    await this.#call(`PUT ${path}`, {
      username,
      firstName,
      lastName,
      email,
      emailVerified: !isUnverified,
      enabled: !isDisabled,
    });
    for (const group of await this.#call('GET /staff/groups'))
      await this.#call(
        `${groups.includes(`/${group.name}`) ? 'PUT' : 'DELETE'} ${path}/groups/${group.id}`,
      );
    const roles = `${path}/role-mappings/realm`;
    if (employee.lacksOfflineAccess)
      await this.#call(`DELETE ${roles}`, await this.#call(`GET ${roles}`));
  }

  async setClientSecret(secret: string): Promise<void> {
    await this.#call(`PUT /staff/clients/${CLIENT.id}`, { secret });
  }

  async removeOfflineScope(): Promise<void> {
    const path = `/staff/clients/${CLIENT.id}/optional-client-scopes`;
    const scope = (await this.#call(`GET ${path}`)).find(({ name }) => name === 'offline_access');
    await this.#call(`DELETE ${path}/${scope?.id}`);
  }

  async expireSession(browser: FormBrowser): Promise<void> {
    const url = `${this.#issuer}/protocol/openid-connect/auth?client_id=parley&response_type=code&scope=openid&prompt=none&redirect_uri=${RETURN_URL}`;
    const hasExpired = async (): Promise<boolean> =>
      (await browser.open(url)).location?.includes('login_required') === true;
    assert.equal(await hasExpired(), false);
    await this.#call('PUT /staff', { ssoSessionIdleTimeout: 1, ssoSessionMaxLifespan: 5 });
    await waitFor(hasExpired, 'the session to time out', { intervalMs: 2000 });
    await this.#call('PUT /staff', { ssoSessionIdleTimeout: 1800, ssoSessionMaxLifespan: 36_000 });
  }

  async signIn(
    pageUrl: string,
    username: string,
    browser: FormBrowser = new FormBrowser(),
  ): Promise<string> {
    let url = pageUrl;
    for (let i = 0; i < REDIRECTS_MAX && url.startsWith(this.#issuer); i++) {
      let page = await browser.open(url);
      if (page.body.includes('name="password"')) {
        browser.logins++;
        const action =
          /id="kc-form-login"[^>]* action="([^"]+)"/.exec(page.body)?.[1] ?? assert.fail(page.body);
        page = await browser.open(action.replaceAll('&amp;', '&'), {
          username,
          password: PASSWORD,
        });
      }
      url = page.location ?? assert.fail(page.body);
    }
    return url;
  }

  async #launch(): Promise<void> {
    const cwd = (this.#directory = mkdtempSync(join(tmpdir(), 'parley-keycloak-')));
    const run = promisify(execFile);
    const artifact = `-Dartifact=org.keycloak:keycloak-quarkus-dist:${VERSION}:tar.gz`;
    await run('mvn', ['-q', '-B', 'dependency:copy', artifact, `-DoutputDirectory=${cwd}`], {
      cwd,
      env: MAVEN_ENV,
    });
    await run('tar', ['xzf', `keycloak-quarkus-dist-${VERSION}.tar.gz`, '--strip-components=1'], {
      cwd,
    });
    this.#port = await findFreePort();
    const env = {
      ...process.env,
      KC_BOOTSTRAP_ADMIN_USERNAME: 'admin',
      KC_BOOTSTRAP_ADMIN_PASSWORD: PASSWORD,
      JAVA_OPTS: ['-Xmx768m', ...JVM_OPTIONS].join(' '),
    };
    const args = [
      'start-dev',
      '--cache=local',
      '--http-host=127.0.0.1',
      `--http-port=${this.#port}`,
    ];
    const child = (this.#child = spawn(join(cwd, 'bin/kc.sh'), args, { cwd, env }));
    let log = '';
    for (const stream of [child.stdout, child.stderr])
      stream.on('data', (bytes: Buffer) => (log = (log + bytes.toString()).slice(-8000)));
    const isReady = (): Promise<boolean> => {
      assert.equal(child.exitCode, null, log);
      return this.#signInAsAdmin().then(
        () => true,
        () => false,
      );
    };
    await waitFor(isReady, () => `Keycloak to start:\n${log}`, {
      timeoutMs: START_MS_MAX,
      intervalMs: 1000,
    });
  }

  async #signInAsAdmin(): Promise<void> {
    const response = await fetch(
      `http://127.0.0.1:${this.#port}/realms/master/protocol/openid-connect/token`,
      {
        method: 'POST',
        body: new URLSearchParams({
          grant_type: 'password',
          client_id: 'admin-cli',
          username: 'admin',
          password: PASSWORD,
        }),
      },
    );
    const { access_token: token } = (await response.json()) as { access_token?: string };
    this.#adminToken = token ?? assert.fail(`HTTP ${response.status}`);
  }

  async #call(line: string, body?: object): Promise<readonly Resource[]> {
    const [method = '', path = ''] = line.split(' ');
    const response = await fetch(`http://127.0.0.1:${this.#port}/admin/realms${path}`, {
      method,
      headers: { authorization: `Bearer ${this.#adminToken}`, 'content-type': 'application/json' },
      ...(body && { body: JSON.stringify(body) }),
    });
    const text = await response.text();
    assert.ok(response.ok, `${line}: ${response.status} ${text}`);
    return JSON.parse(text || '[]') as Resource[];
  }
}
