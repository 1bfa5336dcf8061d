// @no-rerun
// @covers server/run server/node server/threads server/health-port
/** Tests the server lifecycle from an operator's point of view, from the first ready line to the exit code. */
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { randomBytes, randomUUID } from 'node:crypto';
import { existsSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { after, afterEach, before, describe, it } from 'mocha';
import pg from 'pg';
import { type Client, createClient, memoryStore } from '@parley/sdk';
import { createAuth } from '@parley/sdk/auth';
import { nodeWebSocket } from '@parley/sdk/node';
import { call } from '../../harness/users/accounts.ts';
import { getProcessTree, readResidentBytes } from '../../harness/machine.ts';
import { deliberatePause } from '../../../core/testing/deliberate-pause.ts';
import { findFreePort } from '../../../core/testing/free-port.ts';
import { waitFor } from '../../../core/testing/wait-for.ts';
import { SEEN_BATCH_MS } from '../../../gateways/live/last-seen.ts';
import { TestClient } from '../../../gateways/testing/test-client.ts';
import {
  EmbeddedPostgres,
  type PostgresConnection,
} from '../../../platform/postgres/embedded-postgres.ts';
import { formatKey, KEY_BYTES } from '../../../storage-engine/key-file.ts';
import { createUser, type Account } from '../conformance/accounts.ts';
import { closeAfterEach, goOnline, type ApiClient } from '../conformance/transports.ts';
import { assertStartFails } from './lifecycle-checks.ts';
import { waitForReadyUrl } from '../../harness/ready-line.ts';
import { isAlive, ServerUnderTest } from '../../harness/server-under-test.ts';

const ROOT = fileURLToPath(new URL('../../..', import.meta.url));
const IDLE_BYTES_MAX = 350 * 1024 * 1024;
const SENDS = 200;

describe('a running server', () => {
  const server = new ServerUnderTest();
  after(() => server.remove());
  closeAfterEach();

  it('prints one line with the address to open and is ready', async () => {
    await server.start({ PARLEY_NO_SUCH_THING: '1' });
    await waitFor(
      () => /unknown setting/.test(server.log) && /Save a copy/.test(server.log),
      () => server.log,
    );
    assert.match(
      server.readyLine,
      /^Parley is ready: open http:\/\/\S+ .*WebSocket ws:.*gRPC .*data .*\n$/,
    );
    assert.equal((await page('/livez')).status, 200);
    for (const path of ['/readyz', '//readyz', '//livez'])
      assert.match(await (await fetch(server.url + path)).text(), /^(ready|live)\n$/, path);
    assert.match(server.log, /Created a new key file: .*data\.key[\s\S]*Save a copy/);
    assert.match(server.log, /PARLEY_NO_SUCH_THING: unknown setting/);
  });

  it('serves metrics in Prometheus text format, with a type and a number for every sample', async () => {
    const { status, type, text } = await page('/metrics');
    assert.equal(status, 200);
    assert.match(type, /^text\/plain; version=0\.0\.4/);
    const types = new Map<string, string>();
    let samples = 0;
    for (const line of text.split('\n').filter(Boolean)) {
      const [, what, name = '', value = ''] = /^# (HELP|TYPE) (\S+) (.*)$/.exec(line) ?? [];
      if (what === 'TYPE') types.set(name, value);
      if (what !== undefined) continue;
      const sample = /^([a-z_:][a-z0-9_:]*)(\{.*\})? (\S+)$/i.exec(line);
      assert.ok(sample !== null, line);
      const family = (sample[1] ?? '').replace(/_(bucket|sum|count)$/, '');
      assert.ok(types.has(sample[1] ?? '') || types.has(family), line);
      assert.ok(!Number.isNaN(Number(sample[3]?.replace('+Inf', 'Infinity'))), line);
      samples++;
    }
    for (const part of ['parley_store_', 'parley_gateway_', 'parley_process_'])
      assert.ok(
        [...types.keys()].some((name) => name.startsWith(part)),
        part,
      );
    assert.ok(samples > 30);
  });

  it('keeps total idle memory, including PostgreSQL, below the limit', async () => {
    assert.equal(await server.stop(), 0);
    await server.start();
    const used = (): number => readResidentBytes([...getProcessTree(server.pid), ...postgres()]);
    // Memory that is needed only for startup is released within seconds.
    await waitFor(() => used() < IDLE_BYTES_MAX, 'idle memory');
    process.stdout.write(
      `      idle memory with PostgreSQL ${Math.round(used() / 1048576)} MiB (PSS)\n`,
    );
  });

  it('case 32: closes a session that was signed out elsewhere with 4502 and rejects its token with 401', async () => {
    const phone = await createUser(server.url, 'revoked');
    const { socket } = await goOnline(server.url, phone);
    const path = `/v1/auth/sessions/${phone.sessionId}`;
    const laptop = await call(server.url, 'POST', '/v1/auth/login', {
      body: {
        username: phone.username,
        password: 'correct horse battery',
        device: { name: 'laptop' },
      },
    });
    const { accessToken } = laptop.body['tokens'] as Account;
    assert.equal((await call(server.url, 'DELETE', path, { token: accessToken })).status, 204);
    assert.equal((await socket.ended).code, 4502);
    const refused = await call(server.url, 'GET', '/v1/conversations', {
      token: phone.accessToken,
    });
    assert.equal(refused.status, 401);
    assert.equal(refused.body['reason'], 'SESSION_REVOKED');
  });

  it('reports the public address behind a proxy and counts users by their own addresses', async () => {
    await server.stop();
    await server.start({
      PARLEY_PUBLIC_URL: 'https://chat.example.org',
      PARLEY_TRUSTED_PROXIES: '127.0.0.0/8',
      PARLEY_REQUEST_RATE: '2',
    });
    const { body } = await call(server.url, 'GET', '/v1/meta');
    assert.equal(body['webSocketUrl'], 'wss://chat.example.org/v1/ws');
    const statuses: number[] = [];
    for (const address of ['198.51.100.1', '198.51.100.1', '198.51.100.1', '198.51.100.2']) {
      const { status } = await fetch(`${server.url}/v1/auth/login`, {
        method: 'POST',
        headers: { 'content-type': 'application/json', 'x-forwarded-for': `6.6.6.6, ${address}` },
        body: '{"username":"nobody","password":"irrelevant here"}',
      });
      statuses.push(status);
    }
    assert.deepEqual(statuses, [401, 401, 429, 401]);
  });

  function postgres(): number[] {
    const pid = server.readPostmasterPid();
    return pid === undefined ? [] : getProcessTree(pid);
  }

  async function page(path: string): Promise<{ status: number; type: string; text: string }> {
    const response = await fetch(new URL(path, server.url));
    const type = response.headers.get('content-type') ?? '';
    return { status: response.status, type, text: await response.text() };
  }
});

describe('a server that is shutting down (R144, R224; case 31)', () => {
  const server = new ServerUnderTest();
  before(() => server.start());
  after(() => server.remove());
  closeAfterEach();

  for (const signal of ['SIGTERM', 'SIGINT'] as const)
    it(`on ${signal} under load, becomes not ready, notifies clients, ensures every send is answered or safely resent, and exits with 0`, async () => {
      const ana = await createUser(server.url, 'ana');
      const bob = await createUser(server.url, 'bob');
      const sender = await goOnline(server.url, ana);
      const stays = await connectToHttpPort(bob);
      const to = `direct:${bob.userId}`;
      const replies = Array.from({ length: SENDS }, (_, i) => pipelined(sender, to, i + 1));
      await replies[10];
      const ended = server.stop(signal);
      process.kill(server.pid, signal);
      await waitFor(async () => (await readyStatus()) === 503, 'not ready');
      const drainFrame = await stays.waitFor((frame) => frame.drain !== undefined);
      assert.ok((drainFrame.drain?.reconnectAfterMs ?? -1) >= 0);
      assert.equal(await ended, 0);
      assert.equal(server.readPostmasterPid(), undefined, 'PostgreSQL ended too');
      const { code } = await stays.ended;
      assert.ok(code === 1006 || code < 4500, `a device may come back after ${code}`);
      await server.start();
      await sendAgain(ana, to, await Promise.all(replies));
    });

  it('records the shutdown time as last seen for connected users (R051)', async () => {
    const cyd = await createUser(server.url, 'cyd');
    const path = `/v1/users/${cyd.userId}`;
    await goOnline(server.url, cyd);
    await deliberatePause(
      2 * SEEN_BATCH_MS,
      'the connection must outlast the write of its first last-seen time',
    );
    const stopRequestedMs = Date.now();
    assert.equal(await server.stop(), 0);
    await server.start();
    const watcher = await createUser(server.url, 'dan');
    const { body } = await call(server.url, 'GET', path, { token: watcher.accessToken });
    const lastMs = Number(body['lastSeenTimeMs']);
    assert.ok(lastMs >= stopRequestedMs, `${stopRequestedMs - lastMs} ms before`);
  });

  it('stops cleanly on a signal forwarded by npm start, and npm exits with 0', async () => {
    await server.stop();
    const npm = spawn('npm', ['start'], {
      cwd: ROOT,
      env: { ...process.env, ...server.settings },
      stdio: ['ignore', 'pipe', 'inherit'],
    });
    server.url = await waitForReadyUrl(npm);
    npm.kill('SIGTERM');
    const [code] = (await once(npm, 'exit')) as [number | null];
    assert.equal(code, 0);
    assert.equal(await readyStatus(), 0, 'nobody listens any more');
  });

  it('also stops during startup, and the next start opens the data', async () => {
    await server.stop();
    for (const ms of [0, 250, 500]) {
      // Shutdown waits for startup to finish, which can take longer than the default deadline on a busy machine.
      const child = server.spawn({ PARLEY_DRAIN_DEADLINE_MS: '60000' });
      await waitFor(() => existsSync(join(server.dataDir, 'lock')), 'the lock');
      await deliberatePause(ms, 'the moment of the signal');
      assert.equal(await server.stop(), 0, `after ${ms} ms: ${server.log}`);
      assert.equal(child.signalCode, null);
    }
    await server.start();
  });

  /** Connects a device to the HTTP port. The device reads all frames and never disconnects on its own. */
  async function connectToHttpPort(account: Account): Promise<TestClient> {
    const url = `${server.url.replace('http', 'ws')}/v1/ws`;
    const client = new TestClient({ url, format: 'proto' });
    assert.ok((await client.hello(account.accessToken)).ready !== undefined);
    return client;
  }

  async function readyStatus(): Promise<number> {
    return fetch(`${server.url}/readyz`).then(
      (response) => response.status,
      () => 0,
    );
  }

  const outbox = crypto.randomUUID();
  const messageIds = Array.from({ length: SENDS }, () => crypto.randomUUID());

  function frame(to: string, clientSeq: number): object {
    return {
      to,
      outboxId: outbox,
      clientSeq,
      after: clientSeq - 1,
      clientMessageId: messageIds[clientSeq - 1],
      body: { message: { text: { body: `m${clientSeq}` } } },
    };
  }

  async function pipelined(from: ApiClient, to: string, clientSeq: number): Promise<boolean> {
    // At most 32 sends may be in flight per conversation, and the sender must enforce that window.
    await deliberatePause(Math.floor(clientSeq / 16) * 25, 'paces the sends');
    // If the connection closes before a response arrives, we cannot tell whether the send was committed.
    const reply = await Promise.race([
      from.socket?.request({ send: frame(to, clientSeq) }),
      from.socket?.ended.then(() => undefined),
    ]);
    return reply?.commit !== undefined;
  }

  async function sendAgain(account: Account, to: string, known: readonly boolean[]): Promise<void> {
    const client = await goOnline(server.url, account);
    const sequences: number[] = [];
    for (let clientSeq = 1; clientSeq <= SENDS; clientSeq++) {
      const { commit, error } = await client.socket.request({ send: frame(to, clientSeq) });
      // The server only remembers the 32 most recent commits. Older ones are only in the log.
      if (error?.reason === 'TOO_OLD' && known[clientSeq - 1]) continue;
      assert.ok(commit !== undefined, `${clientSeq}: ${JSON.stringify(error)}`);
      if (known[clientSeq - 1]) assert.equal(commit.replayed, true, `${clientSeq} was committed`);
      sequences.push(commit.sequence);
    }
    assert.equal(sequences.at(-1), SENDS, 'each once, none twice');
    const { messages } = await client.callOk('Messages.List', { conversationId: to, limit: 200 });
    assert.deepEqual(
      messages.map((message) => message.content?.message?.text?.body),
      Array.from({ length: SENDS }, (_, i) => `m${i + 1}`),
    );
  }
});

describe('a server that is killed during startup', () => {
  const server = new ServerUnderTest();
  afterEach(() => server.remove());

  it('recovers automatically on the next start, at whatever point the first or a later start was killed', async () => {
    for (const ms of [60, 200, 350, 500, 800, 1200, 1800, 600, 900]) {
      const child = server.spawn();
      await Promise.race([deliberatePause(ms, 'the moment of the kill'), once(child, 'exit')]);
      assert.equal(child.exitCode, null, `a start refused after a kill: ${server.log}`);
      if (ms % 200 === 0) await server.killAll();
      else await server.kill();
    }
    await server.start();
    const ana = await createUser(server.url, 'ana');
    assert.equal(await server.stop(), 0);
    await server.start();
    const { status } = await call(server.url, 'GET', '/v1/users/me', { token: ana.accessToken });
    assert.equal(status, 200);
  });
});

describe('accounts on an external PostgreSQL', () => {
  const server = new ServerUnderTest();
  const directory = mkdtempSync(join(tmpdir(), 'parley-pg-'));
  const postgres = new EmbeddedPostgres({ dataDir: directory });
  let target: PostgresConnection;
  before(async () => {
    target = await postgres.start();
  });
  after(async () => {
    await server.remove();
    await postgres.stop();
    rmSync(directory, { recursive: true, force: true });
  });

  it('work with PARLEY_POSTGRES_URL without starting the bundled PostgreSQL', async () => {
    await server.start({ PARLEY_POSTGRES_URL: toPostgresUrl(target) });
    assert.equal(server.readPostmasterPid(), undefined);
    const ana = await createUser(server.url, 'ana');
    const client = await goOnline(server.url, ana);
    assert.equal((await client.sendText(`direct:${ana.userId}`, 'noted')).sequence, 1);
    client.socket.close();
    assert.equal(await server.stop(), 0);
    assert.ok(isAlive(postgres.pid ?? 0), 'it is not ours to end');
    assert.ok(!server.log.includes(target.password.reveal()), 'the password is in no log');
  });

  it('are shared by two nodes that start concurrently on an empty database', async () => {
    const name = 'shared';
    const empty = new pg.Client({ ...toClientConfig(target), database: 'postgres' });
    await empty.connect();
    await empty.query(`create database ${name}`);
    await empty.end();
    const keyFile = join(directory, 'shared.key');
    writeFileSync(keyFile, formatKey(randomBytes(KEY_BYTES)), { mode: 0o600 });
    const nodes = [new ServerUnderTest(), new ServerUnderTest()];
    try {
      const shared = { PARLEY_POSTGRES_URL: toPostgresUrl({ ...target, database: name }) };
      const cluster = {
        PARLEY_KEY_FILE: keyFile,
        PARLEY_MEDIA_DIR: join(directory, 'media'),
        PARLEY_CLUSTER_NODES: `1=127.0.0.1:${await findFreePort()},2=127.0.0.1:${await findFreePort()}`,
      };
      await Promise.all(
        nodes.map((node, i) =>
          node.start({ ...shared, ...cluster, PARLEY_NODE_ID: String(i + 1) }),
        ),
      );
      const [one, two] = nodes;
      assert.ok(one !== undefined && two !== undefined);
      const ana = await createUser(one.url, 'ana');
      const body = { username: ana.username, password: 'correct horse battery' };
      const again = await call(two.url, 'POST', '/v1/auth/login', { body });
      assert.equal(again.status, 200, JSON.stringify(again.body));
      const me = await call(two.url, 'GET', '/v1/users/me', { token: ana.accessToken });
      assert.equal(me.status, 200, 'a token of one is good at the other');
    } finally {
      for (const node of nodes) await node.remove();
    }
  });

  it('let signed-in users keep chatting if the database is down at startup, and only sign-ins wait', async () => {
    const env = { PARLEY_POSTGRES_URL: toPostgresUrl(target) };
    await server.start(env);
    const ana = await createUser(server.url, 'ana.away');
    const bo = await createUser(server.url, 'bo.away');
    const first = await goOnline(server.url, ana);
    assert.equal((await first.sendText(`direct:${bo.userId}`, 'before')).sequence, 1);
    first.socket.close();
    assert.equal(await server.stop(), 0);
    await postgres.stop();
    await server.start(env);
    const token = ana.accessToken;
    const listed = await call(server.url, 'GET', '/v1/conversations', { token });
    assert.equal(listed.status, 200);
    const client = await goOnline(server.url, ana);
    assert.equal((await client.sendText(`direct:${bo.userId}`, 'noted')).sequence, 2);
    client.socket.close();
    const message = {
      clientMessageId: randomUUID(),
      body: { message: { text: { body: 'by REST' } } },
    };
    const to = `/v1/conversations/direct:${bo.userId}/messages`;
    const sent = await call(server.url, 'POST', to, { token, body: message });
    assert.equal(sent.status, 201, JSON.stringify(sent.body));
    const body = { username: ana.username, password: 'correct horse battery' };
    const logIn = (): ReturnType<typeof call> =>
      call(server.url, 'POST', '/v1/auth/login', { body });
    const refused = await logIn();
    assert.equal(refused.status, 503);
    assert.match(JSON.stringify(refused.body), /BACKEND_UNAVAILABLE/);
    assert.match(server.log, /the accounts database is unavailable/);
    target = await postgres.start();
    assert.equal(toPostgresUrl(target), env.PARLEY_POSTGRES_URL, 'the same one is back');
    await waitFor(async () => (await logIn()).status === 200, 'sign-ins go on');
    assert.equal(await server.stop(), 0);
  });

  it('let signed-in users stay connected and reconnect after their tokens expire during an outage', async () => {
    const env = { PARLEY_POSTGRES_URL: toPostgresUrl(target), PARLEY_ACCESS_TOKEN_TTL_MS: '10000' };
    await server.start(env);
    const { url } = server;
    const auth = createAuth({ url });
    const bo = await auth.signUp({ username: 'bo.grace', password: 'correct horse battery' });
    const options = { url, credential: auth.credential, store: memoryStore() };
    const transports = [await nodeWebSocket()];
    let sdk: Client = createClient({ ...options, transports });
    try {
      await sdk.start();
      await sdk.stop();
      const revoked = await createUser(url, 'cy.grace');
      await call(url, 'DELETE', '/v1/auth/sessions/current', { token: revoked.accessToken });
      const ana = await createUser(url, 'ana.grace');
      const staying = await goOnline(url, ana);
      assert.equal((await staying.sendText(`direct:${bo.userId}`, 'before')).sequence, 1);
      const last = await auth.credential('expiring');
      await postgres.stop();
      const getReason = async (path: string, token: string): Promise<unknown> =>
        ((await call(url, 'GET', path, { token })).body as { reason?: string }).reason;
      await waitFor(
        async () => (await getReason('/v1/auth/sessions', last.token)) === 'TOKEN_EXPIRED',
        'the newest token to expire',
        { timeoutMs: 60_000 },
      );
      assert.equal((await staying.sendText(`direct:${bo.userId}`, 'during')).sequence, 2);
      staying.socket.close();
      assert.equal(await getReason('/v1/conversations', last.token), undefined);
      assert.equal(await getReason('/v1/conversations', revoked.accessToken), 'SESSION_REVOKED');
      for (const path of ['/v1/export', '/parley.admin.v1.AdminService/ListUsers'])
        assert.equal(
          (await call(url, 'POST', path, { token: last.token, body: {} })).status,
          401,
          path,
        );
      sdk = createClient({ ...options, transports });
      await sdk.start();
      const sent = await sdk.direct(ana.userId).send({ text: { body: 'reconnected' } }).accepted;
      assert.equal(sent.sequence, 3);
      target = await postgres.start();
      await waitFor(async () => (await auth.current())?.accessToken !== last.token, 'the renewal', {
        timeoutMs: 60_000,
      });
      await waitFor(
        () => /the token grace period is ending/.test(server.log),
        'the end of the outage',
      );
      assert.equal(sdk.connection.get().phase, 'live');
    } finally {
      await sdk.stop();
    }
    assert.equal(await server.stop(), 0);
  });

  it('report an unreachable database or a wrong password without revealing the password, so that a supervisor retries', async () => {
    const { host, port, user, database } = target;
    const socket = `host=${encodeURIComponent(host)}&port=${port}`;
    for (const [url, what] of [
      ['postgresql://parley:top-secret@127.0.0.1:9/parley', /ECONNREFUSED/],
      [`postgresql://${user}:top-secret@/${database}?${socket}`, /28P01/],
    ] as const) {
      const env = { PARLEY_POSTGRES_URL: url };
      // Expect exit code 75, because PostgreSQL may still be starting after a power outage and the systemd unit does
      // not restart on exit code 1.
      const { stderr } = await assertStartFails(server, [what, /PARLEY_POSTGRES_URL/], env, 75);
      assert.ok(!stderr.includes('top-secret'), stderr);
    }
  });
});

function toClientConfig({ host, port, user, password }: PostgresConnection): pg.ClientConfig {
  return { host, port, user, password: password.reveal() };
}

function toPostgresUrl({ host, port, user, password, database }: PostgresConnection): string {
  const secret = encodeURIComponent(password.reveal());
  return `postgresql://${user}:${secret}@/${database}?host=${encodeURIComponent(host)}&port=${port}`;
}
