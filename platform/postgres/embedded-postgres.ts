/**
 * The embedded PostgreSQL server. It runs the real PostgreSQL binaries from npm, stores its data in `<data
 * dir>/postgres` and listens on a socket in that directory. It starts and stops with the Parley server. If Parley is
 * killed, PostgreSQL keeps running until the next startup or a guard process stops it.
 */
import { spawn, type ChildProcess } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import {
  closeSync,
  existsSync,
  fchownSync,
  mkdirSync,
  openSync,
  readFileSync,
  renameSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { createServer, Socket } from 'node:net';
import { dirname, join, resolve } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import pg from 'pg';
import type { Timer } from '../../core/clock.ts';
import { getErrorCode, ParleyError, wrapError } from '../../core/errors.ts';
import { buildClientConfig } from '../database/database-target.ts';
import { resolveAccount, chownRecursive, type RunAs } from './postgres-account.ts';
import { findInstalledBinaries, prepareBinaries } from './postgres-binaries.ts';
import {
  spawnError,
  getSpawnSettings,
  toStartupError,
  createCluster,
  POSTGRES_DATABASE,
  POSTGRES_USER,
  buildServerArguments,
  SOCKET_PORT,
  type Listen,
} from './postgres-cluster.ts';
import {
  isPostgresOn,
  findPostgresProcesses,
  LSOF_OPTIONS,
  processExists,
  readPostmaster,
  removeStaleFiles,
  stopPostmaster,
  waitUntilNotListening,
  waitUntil,
} from './postmaster.ts';
import { HAS_PROC, PROCESS_TOOL_ENV } from '../data-directory/process-state.ts';
import { REAL_TIMERS } from '../system/real-time.ts';
import { Secret } from '../system/secret.ts';

/** The connection parameters. `host` is a directory (Unix socket) or 127.0.0.1. */
export interface PostgresConnection {
  readonly host: string;
  readonly port: number;
  readonly user: string;
  readonly password: Secret;
  readonly database: string;
}

/** Returns the URL in the format of PARLEY_POSTGRES_URL. */
export function formatPostgresUrl(connection: PostgresConnection): string {
  const { host, port, user, password, database } = connection;
  const account = `${encodeURIComponent(user)}:${encodeURIComponent(password.reveal())}`;
  const query = new URLSearchParams({ host, sslmode: 'disable' });
  return `postgresql://${account}@localhost:${port}/${database}?${query.toString()}`;
}

export interface EmbeddedPostgresOptions {
  /** The server's data directory, which must exist. */
  readonly dataDir: string;
  /** How long PostgreSQL may outlive a killed server. The default allows a minute for a restart. */
  readonly orphanLingerMs?: number;
  /** How long to wait at startup if a PostgreSQL instance in another container is still using the same data directory. */
  readonly othersWaitMs?: number;
  /** Called before a new cluster is created, which takes several seconds. */
  readonly onCreate?: () => void;
  /** Called when PostgreSQL has died and is being restarted, and on each failed restart. */
  readonly onError?: (error: ParleyError) => void;
}

const ORPHAN_LINGER_MS = 60_000;
/** Crash recovery takes a few seconds for up to 64 MB of WAL. This deadline leaves room for a slow disk. */
const READY_DEADLINE_MS = 60_000;
const CONNECT_DEADLINE_MS = 5_000;
const STOP_DEADLINE_MS = 6_000;
const WATCH_PERIOD_MS = 1_000;
const REVIVE_WAIT_MAX_MS = 10_000;
const PORT_ATTEMPTS_MAX = 5;
const LOG_BYTES_MAX = 4 * 1024 * 1024;
/** On the most restrictive platform, sun_path holds 104 bytes, including the null terminator. */
const SOCKET_PATH_BYTES_MAX = 103;

/** If PostgreSQL was killed too, its pid file remains, and another program may have its PID. */
const IS_STILL_POSTGRES = HAS_PROC
  ? '[ "/proc/$2/cwd" -ef . ]'
  : `PATH=${PROCESS_TOOL_ENV['PATH']} lsof ${LSOF_OPTIONS} . | grep -qx "$2"`;
/** The guard script, which runs alongside PostgreSQL and stops it after a delay once our end of the pipe closes. */
const GUARD = `read -r _; sleep "$1"
read -r pid < postmaster.pid && [ "$pid" = "$2" ] || exit 0
${IS_STILL_POSTGRES} || exit 0
kill -INT "$2"`;

export class EmbeddedPostgres {
  readonly #options: EmbeddedPostgresOptions;
  readonly #clusterDir: string;
  #runAs: RunAs | undefined;
  #listen: Listen | undefined;
  #pid: number | undefined;
  #guard: ChildProcess | undefined;
  #watchTimer: Timer | undefined;
  #restarting: Promise<void> | undefined;
  #isStopping = false;

  constructor(options: EmbeddedPostgresOptions) {
    this.#options = options;
    this.#clusterDir = join(resolve(options.dataDir), 'postgres');
  }

  /** The postmaster's process ID while it is running. */
  get pid(): number | undefined {
    return this.#pid;
  }

  /**
   * Creates or starts the cluster. When this method returns, PostgreSQL is accepting connections and the database
   * exists. The caller holds the data directory's lock, so two servers never start the same cluster at once. If another
   * container is running PostgreSQL on the same files, this method waits for that instance to exit and fails if it does
   * not.
   */
  async start(): Promise<PostgresConnection> {
    this.#isStopping = false;
    try {
      return await this.#open();
    } catch (thrown) {
      throw toFileError(this.#clusterDir, thrown);
    }
  }

  async #open(): Promise<PostgresConnection> {
    const clusterDir = this.#clusterDir;
    const { dataDir } = this.#options;
    const owner = existsSync(clusterDir) ? statSync(clusterDir).uid : undefined;
    this.#runAs = resolveAccount(owner);
    if (owner === 0 && this.#runAs !== undefined) chownRecursive(clusterDir, this.#runAs);
    const isNew = !existsSync(join(clusterDir, 'PG_VERSION'));
    const password = isNew ? createPassword(dataDir) : readPassword(dataDir);
    const { initdb } = this.#getBinaries();
    if (isNew) this.#options.onCreate?.();
    await createCluster({ initdb, clusterDir, password: password.reveal(), runAs: this.#runAs });
    const connection = await this.#run(password);
    await ensureDatabase(connection);
    this.#watchTimer = REAL_TIMERS.every(WATCH_PERIOD_MS, () => this.#check());
    return connection;
  }

  /** Stops PostgreSQL within the deadline. Idempotent. Clients should disconnect first. */
  async stop(deadlineMs: number = STOP_DEADLINE_MS): Promise<void> {
    this.#isStopping = true;
    this.#watchTimer?.cancel();
    await this.#restarting;
    const pid = this.#pid;
    this.#pid = undefined;
    const isGone = pid === undefined || (await stopPostmaster(pid, deadlineMs));
    this.#guard?.removeAllListeners().kill('SIGKILL');
    this.#guard = undefined;
    if (!isGone)
      throw new ParleyError(
        'DEADLINE',
        `PostgreSQL (process ${pid}) did not stop in ${deadlineMs} ms`,
      );
  }

  /** Stops any PostgreSQL instance left running by a killed server. */
  async stopOrphan(): Promise<void> {
    const found = readPostmaster(this.#clusterDir);
    if (found === undefined || !isPostgresOn(found.pid, this.#clusterDir)) return;
    if (!(await stopPostmaster(found.pid, STOP_DEADLINE_MS)))
      throw new ParleyError(
        'BACKEND_UNAVAILABLE',
        `PostgreSQL (process ${found.pid}) is still running on ${this.#clusterDir} and does not stop: run kill -9 ${found.pid}, then start again`,
      );
  }

  async #run(password: Secret): Promise<PostgresConnection> {
    await this.stopOrphan();
    await this.#cleanUpAfterCrash();
    for (let attempt = 1; ; attempt++) {
      this.#listen ??= await chooseListen(this.#clusterDir);
      try {
        await this.#spawnPostmaster(this.#listen);
        break;
      } catch (thrown) {
        const isTaken = thrown instanceof ParleyError && thrown.details['cause'] === 'port-taken';
        if (!isTaken || attempt === PORT_ATTEMPTS_MAX) throw thrown;
        this.#listen = undefined;
      }
    }
    return buildConnection(this.#listen, this.#clusterDir, password);
  }

  /** After a crash, waits for orphaned backends to exit and then removes the pid file. */
  async #cleanUpAfterCrash(): Promise<void> {
    await this.#waitForOtherPostmasters();
    const remains = (): number[] => findPostgresProcesses(this.#clusterDir);
    const areGone = (): boolean => remains().length === 0;
    if (!(await waitUntil(areGone, performance.now() + STOP_DEADLINE_MS))) {
      for (const pid of remains()) process.kill(pid, 'SIGKILL');
      await waitUntil(areGone, performance.now() + STOP_DEADLINE_MS);
    }
    // The pid in these files may now belong to another program, which PostgreSQL would mistake for a postmaster.
    removeStaleFiles(this.#clusterDir);
  }

  /**
   * Any postmaster in this PID namespace has already been stopped, so a postmaster that is still listening must belong
   * to another container. Starting a second instance would overwrite data that the first has already acknowledged.
   */
  async #waitForOtherPostmasters(): Promise<void> {
    const waitMs = this.#options.othersWaitMs ?? STOP_DEADLINE_MS;
    if (!(await waitUntilNotListening(this.#clusterDir, waitMs)))
      throw new ParleyError(
        'BACKEND_UNAVAILABLE',
        `another container is running PostgreSQL on ${this.#clusterDir}: stop the server or admin command that uses it, then start again; if that process was killed, its PostgreSQL stops automatically within two minutes`,
      );
  }

  async #spawnPostmaster(listen: Listen): Promise<void> {
    const logPath = join(this.#options.dataDir, 'postgres.log');
    const log = openLog(logPath);
    const logStart = statSync(logPath).size;
    const program = this.#getBinaries().postgres;
    // Run detached, so that Ctrl-C in the terminal reaches only the server, which stops PostgreSQL after draining.
    const child = spawn(program, buildServerArguments(this.#clusterDir, listen), {
      ...getSpawnSettings(this.#clusterDir, this.#runAs),
      stdio: ['ignore', log, log],
      detached: true,
    });
    closeSync(log);
    let failure: Error | undefined;
    child.on('error', (cause) => (failure = spawnError(program, cause)));
    child.on('exit', () => {
      failure ??= new ParleyError('BACKEND_UNAVAILABLE', 'PostgreSQL exited');
      this.#check();
    });
    child.unref();
    // Start the guard immediately, because a server killed before PostgreSQL is ready also leaves an orphan. Limitation: if
    // the server is killed before this line, the orphan runs until the next start stops it.
    if (child.pid !== undefined) this.#startGuard(child.pid);
    const isSettled = (): boolean => {
      const found = readPostmaster(this.#clusterDir);
      return failure !== undefined || (found?.isReady === true && found.pid === child.pid);
    };
    const isInTime = await waitUntil(isSettled, performance.now() + READY_DEADLINE_MS);
    if (failure === undefined && isInTime) {
      this.#pid = child.pid;
      return;
    }
    if (child.pid === undefined) throw failure ?? spawnError(program, new Error('no process'));
    await stopPostmaster(child.pid, STOP_DEADLINE_MS);
    const output = readFileSync(logPath).subarray(logStart).toString();
    throw toStartupError(
      output,
      isInTime ? 'PostgreSQL did not start' : 'PostgreSQL did not become ready in time',
    );
  }

  #startGuard(pid: number): void {
    this.#guard?.removeAllListeners().kill('SIGKILL');
    const lingerMs = this.#options.orphanLingerMs ?? ORPHAN_LINGER_MS;
    const args = ['-c', GUARD, 'parley-postgres-guard', String(lingerMs / 1000), String(pid)];
    const guard = spawn('/bin/sh', args, {
      ...getSpawnSettings(this.#clusterDir, this.#runAs),
      stdio: ['pipe', 'ignore', 'ignore'],
      detached: true,
    });
    // Limitation: without /bin/sh, an orphaned PostgreSQL runs until the next startup stops it.
    guard.on('error', () => undefined);
    guard.stdin.on('error', () => undefined);
    guard.unref();
    if (guard.stdin instanceof Socket) guard.stdin.unref();
    this.#guard = guard;
  }

  /**
   * Restarts PostgreSQL if it has died, for example from running out of memory or being killed by accident. Clients
   * reconnect on their own.
   */
  #check(): void {
    if (this.#isStopping || this.#restarting !== undefined || this.#pid === undefined) return;
    if (processExists(this.#pid)) return;
    this.#restarting = this.#restart().finally(() => {
      this.#restarting = undefined;
    });
  }

  async #restart(): Promise<void> {
    this.#options.onError?.(
      new ParleyError('BACKEND_UNAVAILABLE', 'PostgreSQL exited unexpectedly; restarting it'),
    );
    for (let waitMs = 100; !this.#isStopping; waitMs = Math.min(2 * waitMs, REVIVE_WAIT_MAX_MS)) {
      try {
        await this.#run(readPassword(this.#options.dataDir));
        return;
      } catch (thrown) {
        // Keep retrying, because the cause may be temporary (a full disk, a missing file) and messaging keeps working
        // while the accounts database is down.
        this.#options.onError?.(toFileError(this.#clusterDir, thrown));
      }
      await sleep(waitMs, undefined, { ref: false });
    }
  }

  #getBinaries(): ReturnType<typeof prepareBinaries> {
    return prepareBinaries(findInstalledBinaries(), this.#runAs, this.#options.dataDir);
  }
}

/**
 * Returns the connection parameters for a data directory's embedded PostgreSQL if it is running, either under a server
 * or as an orphan. Used by operator tools. Does not stop PostgreSQL.
 */
export function findRunningPostgres(dataDir: string): PostgresConnection | undefined {
  const clusterDir = join(resolve(dataDir), 'postgres');
  const found = readPostmaster(clusterDir);
  if (found === undefined || !isPostgresOn(found.pid, clusterDir)) return undefined;
  return findConnection(clusterDir, readPassword(dataDir));
}

function findConnection(clusterDir: string, password: Secret): PostgresConnection | undefined {
  const found = readPostmaster(clusterDir);
  if (found?.isReady !== true) return undefined;
  const listen: Listen =
    found.address === '' ? { kind: 'socket' } : { kind: 'tcp', port: found.port };
  return buildConnection(listen, clusterDir, password);
}

function buildConnection(listen: Listen, clusterDir: string, password: Secret): PostgresConnection {
  const place =
    listen.kind === 'socket'
      ? { host: clusterDir, port: SOCKET_PORT }
      : { host: '127.0.0.1', port: listen.port };
  return { ...place, user: POSTGRES_USER, password, database: POSTGRES_DATABASE };
}

async function chooseListen(clusterDir: string): Promise<Listen> {
  const socket = join(clusterDir, `.s.PGSQL.${SOCKET_PORT}`);
  if (Buffer.byteLength(socket) <= SOCKET_PATH_BYTES_MAX) return { kind: 'socket' };
  const probe = createServer();
  const port = await new Promise<number>((found, reject) => {
    probe.on('error', reject);
    probe.listen(0, '127.0.0.1', () => {
      const address = probe.address();
      found(typeof address === 'object' && address !== null ? address.port : 0);
    });
  });
  await new Promise((closed) => probe.close(closed));
  return { kind: 'tcp', port };
}

async function ensureDatabase(connection: PostgresConnection): Promise<void> {
  const client = createClient(connection, 'postgres');
  try {
    await client.connect();
    const found = await client.query('select 1 from pg_database where datname = $1', [
      connection.database,
    ]);
    if (found.rowCount === 0) await client.query(`create database ${POSTGRES_DATABASE}`);
  } catch (cause) {
    throw toStartupError(
      `error: ${cause instanceof Error ? cause.message : ''}`,
      'PostgreSQL is running but cannot be used',
    );
  } finally {
    await client.end().catch(() => undefined);
  }
}

function createClient(connection: PostgresConnection, database: string): pg.Client {
  const client = new pg.Client({
    ...buildClientConfig({ ...connection, password: connection.password.reveal(), database }),
    connectionTimeoutMillis: CONNECT_DEADLINE_MS,
    query_timeout: READY_DEADLINE_MS,
  });
  client.on('error', () => undefined);
  return client;
}

/** Wraps an error from creating, chowning or reading files. The file system error code is used as the reason. */
function toFileError(clusterDir: string, cause: unknown): ParleyError {
  if (cause instanceof ParleyError) return cause;
  const code = getErrorCode(cause) ?? 'error';
  const advice =
    code === 'ENOSPC' || code === 'EDQUOT'
      ? 'the disk is full: free some space and start again'
      : 'check the owner and file system type of the data directory (it must support changing owners if the server runs as root), or set PARLEY_POSTGRES_URL';
  return wrapError(
    'BACKEND_UNAVAILABLE',
    `PostgreSQL cannot use ${clusterDir} (${code}): ${advice}`,
    cause,
  );
}

/** The password file is written before the cluster is created, and is reused if a crash occurs between the two steps. */
function createPassword(dataDir: string): Secret {
  mkdirSync(dataDir, { recursive: true, mode: 0o700 });
  const path = passwordPath(dataDir);
  if (!existsSync(path)) {
    const text = JSON.stringify({ password: randomBytes(24).toString('base64url') });
    writeFileSync(`${path}.new`, `${text}\n`, { mode: 0o600, flush: true });
    renameSync(`${path}.new`, path);
  }
  return readPassword(dataDir);
}

function readPassword(dataDir: string): Secret {
  const path = passwordPath(dataDir);
  try {
    const kept: unknown = JSON.parse(readFileSync(path, 'utf8'));
    if (typeof kept === 'object' && kept !== null && 'password' in kept) {
      const { password } = kept;
      if (typeof password === 'string') return new Secret(password);
    }
  } catch (cause) {
    throw wrapError(
      'BACKEND_UNAVAILABLE',
      `${path} (the password of the embedded PostgreSQL) cannot be read: restore it from a backup of the data directory`,
      cause,
    );
  }
  throw new ParleyError(
    'BACKEND_UNAVAILABLE',
    `${path} contains no password: restore it from a backup of the data directory`,
  );
}

function passwordPath(dataDir: string): string {
  return join(dataDir, 'postgres.json');
}

/** PostgreSQL logs to a file, because a pipe to this process would break if this process were killed. */
function openLog(path: string): number {
  if (existsSync(path) && statSync(path).size > LOG_BYTES_MAX) renameSync(path, `${path}.old`);
  const log = openSync(path, 'a', 0o600);
  // An operator may run a command as root against a service's data directory, and the service must still be able to use
  // the file afterward.
  const { uid, gid } = statSync(dirname(path));
  if (process.getuid?.() === 0) fchownSync(log, uid, gid);
  return log;
}
