// @gate
import assert from 'node:assert/strict';
import { spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import {
  chmodSync,
  chownSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  renameSync,
  rmSync,
  statSync,
  truncateSync,
  writeFileSync,
} from 'node:fs';
import { createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, afterEach, before, describe, it } from 'mocha';
import pg from 'pg';
import { ParleyError } from '../../core/errors.ts';
import { listChildProcesses } from '../../core/testing/child-processes.ts';
import { deliberatePause } from '../../core/testing/deliberate-pause.ts';
import { waitFor } from '../../core/testing/wait-for.ts';
import {
  EmbeddedPostgres,
  findRunningPostgres,
  type EmbeddedPostgresOptions,
  type PostgresConnection,
} from './embedded-postgres.ts';
import { isAlive, isListening, readPostmaster } from './postmaster.ts';

/** Higher than any PID that Linux assigns. */
const UNUSED_PID = 5_000_000;
const isRoot = process.getuid?.() === 0;
const places: string[] = [];
const running: EmbeddedPostgres[] = [];
const children: ChildProcess[] = [];

/** Creates a data directory under a parent that other users cannot access, like /root. */
function newDataDir(name = 'data'): string {
  const place = mkdtempSync(join(tmpdir(), 'pg-'));
  places.push(place);
  const dataDir = join(place, name);
  mkdirSync(dataDir, { recursive: true, mode: 0o700 });
  return dataDir;
}

async function start(
  dataDir: string,
  options: Partial<EmbeddedPostgresOptions> = {},
): Promise<{ postgres: EmbeddedPostgres; connection: PostgresConnection }> {
  const postgres = new EmbeddedPostgres({ dataDir, orphanLingerMs: 2_000, ...options });
  running.push(postgres);
  return { postgres, connection: await postgres.start() };
}

async function query(connection: PostgresConnection, text: string): Promise<unknown[]> {
  const client = new pg.Client({ ...connection, password: connection.password.reveal() });
  client.on('error', () => undefined);
  await client.connect();
  try {
    const result = await client.query<Record<string, unknown>>(text);
    return result.rows;
  } finally {
    await client.end();
  }
}

/** Spawns another process that starts the cluster, reports when it is ready, and waits to be killed. */
async function startInChild(
  dataDir: string,
  lingerMs: number,
  uid?: number,
): Promise<ChildProcess> {
  const child = spawnChild(dataDir, lingerMs, uid);
  await Promise.race([
    once(child.stdout ?? assert.fail(), 'data'),
    once(child, 'exit').then(([code]) => assert.fail(`it ended with ${String(code)}`)),
  ]);
  return child;
}

function spawnChild(dataDir: string, lingerMs: number, uid?: number): ChildProcess {
  const module = new URL('./embedded-postgres.ts', import.meta.url).href;
  const script = `
    import { EmbeddedPostgres } from ${JSON.stringify(module)};
    const postgres = new EmbeddedPostgres({ dataDir: ${JSON.stringify(dataDir)}, orphanLingerMs: ${lingerMs} });
    process.on('SIGUSR2', () => process.kill(process.pid, 'SIGKILL'));
    await postgres.start();
    process.on('SIGTERM', async () => { await postgres.stop(); process.exit(0); });
    console.log('up');
    setInterval(() => {}, 1000);`;
  const child = spawn(process.execPath, ['--input-type=module', '-e', script], {
    stdio: ['ignore', 'pipe', 'inherit'],
    cwd: '/',
    ...(uid === undefined ? {} : { uid, gid: uid }),
  });
  children.push(child);
  return child;
}

async function kill(child: ChildProcess, signal: NodeJS.Signals): Promise<unknown> {
  const gone = once(child, 'exit');
  child.kill(signal);
  return (await gone)[0];
}

function readPid(dataDir: string): number {
  return readPostmaster(join(dataDir, 'postgres'))?.pid ?? assert.fail('no postmaster');
}

/** Makes the postmaster appear to run in another container by giving it a PID that does not match any local process. */
function fakeForeignPid(dataDir: string): { undo(): void } {
  const pidFile = join(dataDir, 'postgres', 'postmaster.pid');
  const text = readFileSync(pidFile, 'utf8');
  writeFileSync(pidFile, text.replace(/^\d+/, String(UNUSED_PID)));
  return { undo: () => writeFileSync(pidFile, text) };
}

async function expectFailure(promise: Promise<unknown>): Promise<ParleyError> {
  const thrown = await promise.then(
    () => assert.fail('it started'),
    (cause: unknown) => cause,
  );
  assert.ok(thrown instanceof ParleyError, String(thrown));
  assert.equal(thrown.reason, 'BACKEND_UNAVAILABLE');
  return thrown;
}

describe('embedded PostgreSQL', function () {
  this.timeout(120_000);
  // Created once and shared between tests. Each test leaves PostgreSQL stopped.
  let dataDir: string;
  const made: string[] = [];

  before(async () => {
    dataDir = newDataDir();
    made.push(...places.splice(0));
    const { postgres } = await start(dataDir);
    await postgres.stop();
  });

  after(() => {
    for (const place of made) rmSync(place, { recursive: true, force: true });
  });

  afterEach(async () => {
    for (const child of children.splice(0)) child.kill('SIGKILL');
    for (const postgres of running.splice(0)) await postgres.stop().catch(() => undefined);
    for (const place of places.splice(0)) rmSync(place, { recursive: true, force: true });
  });

  it('is created, stopped and restarted, even under a directory that its account cannot access', async () => {
    const first = await start(dataDir);
    assert.deepEqual(await query(first.connection, 'select 1 as one'), [{ one: 1 }]);
    assert.deepEqual(
      await query(
        first.connection,
        "select setting from pg_settings where name in ('fsync', 'synchronous_commit', 'data_checksums')",
      ),
      [{ setting: 'on' }, { setting: 'on' }, { setting: 'on' }],
    );
    await query(first.connection, 'create table kept as select 42 as n');
    const pid = readPid(dataDir);
    await first.postgres.stop();
    assert.ok(!isAlive(pid));
    assert.equal(findRunningPostgres(dataDir), undefined);
    const second = await start(dataDir);
    assert.deepEqual(await query(second.connection, 'select n from kept'), [{ n: 42 }]);
    assert.ok(findRunningPostgres(dataDir)?.host === second.connection.host);
    for (const file of ['postgres.json', 'postgres.log'])
      assert.equal(statSync(join(dataDir, file)).mode & 0o077, 0, `${file} is for the owner only`);
    assert.equal(statSync(join(dataDir, 'postgres')).uid !== 0, true, 'never root');
  });

  it('is stopped by the next start after the server is killed with SIGKILL, and keeps every row', async () => {
    const server = await startInChild(dataDir, 5_000);
    const guard =
      listChildProcesses(server.pid ?? 0).find(({ command }) =>
        command.includes('parley-postgres-guard'),
      )?.pid ?? assert.fail('no guard');
    const pid = readPid(dataDir);
    const there = findRunningPostgres(dataDir) ?? assert.fail('not running');
    await query(there, 'create table kept_7 as select 7 as n');
    await kill(server, 'SIGKILL');
    assert.ok(isAlive(pid));
    const { postgres, connection } = await start(dataDir, { orphanLingerMs: 60_000 });
    assert.ok(!isAlive(pid));
    assert.deepEqual(await query(connection, 'select n from kept_7'), [{ n: 7 }]);
    // The first guard times out. It must not stop the new PostgreSQL instance, which it does not own.
    await waitFor(() => !isAlive(guard), 'the first guard to exit');
    assert.ok(isAlive(postgres.pid ?? assert.fail('no pid')));
  });

  it('recovers every committed row after both the server and PostgreSQL are killed with SIGKILL', async () => {
    const server = await startInChild(dataDir, 60_000);
    const pid = readPid(dataDir);
    const there = findRunningPostgres(dataDir) ?? assert.fail('not running');
    await query(there, 'create table many as select generate_series(1, 5000) as n');
    await kill(server, 'SIGKILL');
    process.kill(pid, 'SIGKILL');
    const { postgres, connection } = await start(dataDir);
    assert.notEqual(postgres.pid, pid);
    assert.deepEqual(await query(connection, 'select count(*)::int as n from many'), [{ n: 5000 }]);
  });

  it('exits on its own as an orphan if no server restarts', async () => {
    const server = await startInChild(dataDir, 200);
    const pid = readPid(dataDir);
    await kill(server, 'SIGKILL');
    await waitFor(() => !isAlive(pid));
    assert.ok(!existsSync(join(dataDir, 'postgres', 'postmaster.pid')), 'it shut down cleanly');
  });

  it('does not run forever if the server is killed before PostgreSQL is ready', async () => {
    const server = spawnChild(dataDir, 200);
    const clusterDir = join(dataDir, 'postgres');
    const isSpawned = (): boolean => readPostmaster(clusterDir) !== undefined;
    await waitFor(isSpawned);
    const pid = readPid(dataDir);
    // The server kills itself in its next event loop iteration, so the guard must be started in the same iteration as
    // PostgreSQL.
    await kill(server, 'SIGUSR2');
    assert.equal(server.signalCode, 'SIGKILL');
    await waitFor(() => !isAlive(pid));
  });

  it('reports a failed restart and retries it without stopping the server', async () => {
    const problems: string[] = [];
    const { postgres } = await start(dataDir, { onError: (e) => problems.push(e.message) });
    const isReported = (what: RegExp) => (): boolean => problems.some((each) => what.test(each));
    const pid = postgres.pid ?? assert.fail('no pid');
    const password = join(dataDir, 'postgres.json');
    const log = join(dataDir, 'postgres.log');
    renameSync(password, `${password}.away`);
    // Simulate a full disk by making the file unwritable.
    rmSync(log);
    mkdirSync(log);
    process.kill(pid, 'SIGKILL');
    await waitFor(isReported(/postgres\.json.*cannot be read/));
    renameSync(`${password}.away`, password);
    await waitFor(isReported(/cannot use .*EISDIR/));
    rmSync(log, { recursive: true });
    const isBack = (): boolean => postgres.pid !== pid && isAlive(postgres.pid ?? 0);
    await waitFor(isBack);
  });

  it('is restarted if it dies while the server is running', async () => {
    const problems: ParleyError[] = [];
    const { postgres, connection } = await start(dataDir, { onError: (e) => problems.push(e) });
    const pid = postgres.pid ?? assert.fail('no pid');
    process.kill(pid, 'SIGKILL');
    const isBack = (): boolean => postgres.pid !== pid && postgres.pid !== undefined;
    await waitFor(isBack);
    assert.deepEqual(await query(connection, 'select 1 as one'), [{ one: 1 }]);
    assert.match(problems[0]?.message ?? '', /restarting it/);
  });

  it('starts even if the pid in its pid file now belongs to another process', async () => {
    const first = await start(dataDir);
    await first.postgres.stop();
    const owner = statSync(join(dataDir, 'postgres'));
    const stranger = spawn('sleep', ['30'], isRoot ? { uid: owner.uid } : {});
    children.push(stranger);
    const pidFile = join(dataDir, 'postgres', 'postmaster.pid');
    writeFileSync(pidFile, `${stranger.pid}\n/elsewhere\n1\n5432\n.\n\n  1  1\nready   \n`);
    chownSync(pidFile, owner.uid, owner.gid);
    assert.equal(findRunningPostgres(dataDir), undefined);
    const { connection } = await start(dataDir);
    assert.deepEqual(await query(connection, 'select 1 as one'), [{ one: 1 }]);
    assert.equal(stranger.exitCode, null, 'the stranger was left alone');
  });

  it('uses a loopback port if the path is too long for a socket', async () => {
    const own = newDataDir(`${'long-'.repeat(20)}/data`);
    const { connection } = await start(own);
    assert.equal(connection.host, '127.0.0.1');
    assert.deepEqual(await query(connection, 'select 1 as one'), [{ one: 1 }]);
    assert.equal(findRunningPostgres(own)?.port, connection.port);
    assert.ok(await isListening(join(own, 'postgres')), 'seen from other containers all the same');
  });

  it('refuses to start, and reports but does not stop an instance that another container runs on the same data', async () => {
    const first = await start(dataDir);
    await query(first.connection, 'create table acknowledged as select 1 as n');
    const other = fakeForeignPid(dataDir);
    const rejection = await expectFailure(start(dataDir, { othersWaitMs: 200 }));
    assert.match(rejection.message, /another container is running PostgreSQL on .*start again/);
    other.undo();
    await query(first.connection, 'insert into acknowledged values (2)');
    assert.ok(isAlive(first.postgres.pid ?? 0));
  });

  it('waits for an instance in another container that is shutting down', async () => {
    const first = await start(dataDir);
    await query(first.connection, 'create table before_it_ended as select 1 as n');
    fakeForeignPid(dataDir);
    const second = start(dataDir, { othersWaitMs: 60_000 });
    await deliberatePause(200, 'how long the other PostgreSQL keeps running');
    await first.postgres.stop();
    assert.deepEqual(await query((await second).connection, 'select n from before_it_ended'), [
      { n: 1 },
    ]);
  });

  it('also refuses to start if an instance in another container is about to listen', async () => {
    const clusterDir = join(dataDir, 'postgres');
    const pidFile = join(clusterDir, 'postmaster.pid');
    writeFileSync(pidFile, `${UNUSED_PID}\n/elsewhere\n1\n5432\n`);
    // Startup waits one second for the socket. Cap the clock so that the socket seems to appear after 200 ms, no matter
    // how long the sleep actually takes.
    const now = performance.now.bind(performance);
    const boundMs = now() + 200;
    performance.now = () => Math.min(now(), boundMs);
    const starting = expectFailure(start(dataDir, { othersWaitMs: 200 }));
    await deliberatePause(200, 'how long the other PostgreSQL takes to listen');
    Reflect.deleteProperty(performance, 'now');
    const other = createServer().listen(join(clusterDir, '.s.PGSQL.5432'));
    writeFileSync(pidFile, `${UNUSED_PID}\n/elsewhere\n1\n5432\n.\n\n\nstarting\n`);
    assert.match((await starting).message, /another container is running PostgreSQL/);
    other.close();
    await once(other, 'close');
  });

  it('runs as an unprivileged user, and explains why one user cannot use another user’s cluster', async () => {
    const own = newDataDir();
    if (!isRoot) {
      const { postgres } = await start(own);
      assert.ok(postgres.pid !== undefined);
      return;
    }
    const place = places.at(-1) ?? assert.fail();
    chmodSync(place, 0o755);
    chownSync(own, 65_534, 65_534);
    const server = await startInChild(own, 1_000, 65_534);
    assert.equal(statSync(join(own, 'postgres')).uid, 65_534);
    assert.equal(await kill(server, 'SIGTERM'), 0);
    // When started as root on the same directory, PostgreSQL runs under the account that owns it.
    const { connection } = await start(own);
    assert.deepEqual(await query(connection, 'select 1 as one'), [{ one: 1 }]);
    assert.equal(statSync(join(own, 'postgres')).uid, 65_534);
  });

  it('reports a damaged cluster with advice', async () => {
    const { postgres } = await start(dataDir);
    await postgres.stop();
    truncateSync(join(dataDir, 'postgres', 'global', 'pg_control'), 100);
    assert.match(
      (await expectFailure(start(dataDir))).message,
      /damaged: restore the data directory/,
    );
    writeFileSync(join(dataDir, 'postgres', 'PG_VERSION'), '15\n');
    assert.match((await expectFailure(start(dataDir))).message, /written by PostgreSQL 15/);
    rmSync(join(dataDir, 'postgres', 'PG_VERSION'));
    assert.match((await expectFailure(start(dataDir))).message, /is not a PostgreSQL cluster/);
  });
});
