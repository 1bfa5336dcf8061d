/**
 * Manages the embedded cluster on disk: creates it, configures it and interprets its error messages.
 *
 * PostgreSQL is started with its data directory as the working directory, which it accesses as /proc/self/cwd on Linux.
 * Its account therefore does not need access to the parent directories. This matters because on a small server, the
 * data directory is often under /root with mode 0700.
 */
import { spawn } from 'node:child_process';
import {
  chmodSync,
  chownSync,
  closeSync,
  existsSync,
  mkdirSync,
  openSync,
  readFileSync,
  readdirSync,
  renameSync,
  rmSync,
  unlinkSync,
  writeSync,
} from 'node:fs';
import { randomBytes } from 'node:crypto';
import { basename, dirname, join } from 'node:path';
import { ParleyError, wrapError } from '../../core/errors.ts';
import { readMachineResources } from '../system/machine-resources.ts';
import type { RunAs } from './postgres-account.ts';

/** The major version of the pinned binaries. A cluster with a different version is rejected and never modified. */
const POSTGRES_MAJOR = '18';
export const POSTGRES_USER = 'parley';
export const POSTGRES_DATABASE = 'parley';
/** The port number that appears in the socket's file name. We do not actually listen on this TCP port. */
export const SOCKET_PORT = 5432;

const ADVICE =
  'restore the data directory from a backup, or set PARLEY_POSTGRES_URL to another server';

/**
 * Tuned for low memory use, few processes and full durability. These settings are passed on the command line, so they
 * take effect on every startup.
 */
const SETTINGS: Readonly<Record<string, string>> = {
  shared_buffers: '32MB',
  huge_pages: 'off',
  // `parley cluster` starts up to nine nodes that share this server, and each may open 35 connections.
  max_connections: '320',
  superuser_reserved_connections: '2',
  work_mem: '4MB',
  maintenance_work_mem: '16MB',
  wal_buffers: '1MB',
  min_wal_size: '16MB',
  max_wal_size: '64MB',
  // Recycled WAL files would retain erased data under new names.
  wal_recycle: 'off',
  wal_level: 'minimal',
  max_wal_senders: '0',
  io_method: 'sync',
  jit: 'off',
  max_worker_processes: '1',
  // Only a query that lowers this cost gets the worker, as message search does. The process exits with the query.
  parallel_setup_cost: '1e12',
  max_parallel_workers: readMachineResources().cores >= 2 ? '1' : '0',
  max_parallel_maintenance_workers: '0',
  max_logical_replication_workers: '0',
  autovacuum_max_workers: '1',
  autovacuum_worker_slots: '2',
  fsync: 'on',
  synchronous_commit: 'on',
  full_page_writes: 'on',
  log_checkpoints: 'off',
  log_statement: 'none',
  log_min_error_statement: 'panic',
  log_parameter_max_length_on_error: '0',
  password_encryption: 'scram-sha-256',
};

/**
 * Clients connect to a socket in the cluster's directory, or to a loopback port if that path is too long. The socket
 * exists in both cases, so that another server process can detect at startup that this PostgreSQL is running.
 */
export type Listen = { readonly kind: 'socket' } | { readonly kind: 'tcp'; readonly port: number };

interface CreateClusterOptions {
  readonly initdb: string;
  /** The directory that the cluster is moved to once it has been fully created. */
  readonly clusterDir: string;
  readonly password: string;
  readonly runAs: RunAs | undefined;
}

/** Spawn options for running a program in the cluster's directory, as the account that owns the cluster. */
interface SpawnSettings {
  readonly cwd: string;
  readonly env: Record<string, string>;
  readonly uid?: number;
  readonly gid?: number;
}

export function getSpawnSettings(cwd: string, runAs: RunAs | undefined): SpawnSettings {
  const env = { PATH: process.env['PATH'] ?? '/usr/bin:/bin', LC_ALL: 'C', TZ: 'UTC' };
  return runAs === undefined ? { cwd, env } : { cwd, env, uid: runAs.uid, gid: runAs.gid };
}

/** The path that PostgreSQL uses for its working directory. */
function getCwdPath(cwd: string): string {
  return process.platform === 'linux' ? '/proc/self/cwd' : cwd;
}

/** On macOS, a plain fsync leaves data in the disk's cache, where a power failure can lose it (PostgreSQL, wal_sync_method). */
function getSyncSettings(platform: NodeJS.Platform): Readonly<Record<string, string>> {
  return platform === 'darwin' ? { wal_sync_method: 'fsync_writethrough' } : {};
}

export function buildServerArguments(
  clusterDir: string,
  listen: Listen,
  platform: NodeJS.Platform = process.platform,
): string[] {
  const place: Record<string, string> =
    listen.kind === 'socket'
      ? { listen_addresses: '', port: String(SOCKET_PORT) }
      : { listen_addresses: '127.0.0.1', port: String(listen.port) };
  const fixed = { ...SETTINGS, ...getSyncSettings(platform) };
  const settings = Object.entries({ ...fixed, unix_socket_directories: '.', ...place });
  return ['-D', getCwdPath(clusterDir), ...settings.flatMap(([k, v]) => ['-c', `${k}=${v}`])];
}

const UNFINISHED = '.new-';

/**
 * Creates the cluster if it does not exist. The cluster is built under a temporary name and renamed once it is complete
 * and synced, so a crash cannot leave behind a partial directory that would later be mistaken for a cluster.
 */
export async function createCluster(making: CreateClusterOptions): Promise<void> {
  const { clusterDir } = making;
  if (existsSync(join(clusterDir, 'PG_VERSION'))) return checkVersion(clusterDir);
  if (existsSync(clusterDir))
    throw new ParleyError(
      'BACKEND_UNAVAILABLE',
      `${clusterDir} exists but is not a PostgreSQL cluster (PG_VERSION is missing): ${ADVICE}; if it contains nothing that you need, remove it`,
    );
  // Use a unique name, because an initdb left over from a killed server may still be writing to the previous directory.
  removeUnfinished(clusterDir);
  const filling = `${clusterDir}${UNFINISHED}${randomBytes(4).toString('hex')}`;
  mkdirSync(filling, { mode: 0o700 });
  chmodSync(filling, 0o700);
  if (making.runAs !== undefined) chownSync(filling, making.runAs.uid, making.runAs.gid);
  await runInitdb(making, filling);
  renameSync(filling, clusterDir);
}

/**
 * Removes directories left behind by servers that were killed during startup. A directory that is still being written
 * to is left for the next startup.
 */
function removeUnfinished(clusterDir: string): void {
  const names = readdirSync(dirname(clusterDir));
  for (const name of names.filter((one) => one.startsWith(`${basename(clusterDir)}${UNFINISHED}`)))
    try {
      rmSync(join(dirname(clusterDir), name), { recursive: true, force: true });
    } catch {
      // ENOTEMPTY means that an orphaned initdb is still writing. It will exit on its own.
    }
}

async function runInitdb(making: CreateClusterOptions, filling: string): Promise<void> {
  const where = ['-D', getCwdPath(filling), '-U', POSTGRES_USER, '--wal-segsize=4'];
  const language = ['--encoding=UTF8', '--locale=C', '--locale-provider=builtin'];
  const access = ['--auth=scram-sha-256', '--pwfile=/dev/stdin', '--no-instructions'];
  const args = [...where, ...language, '--builtin-locale=C.UTF-8', ...access];
  const password = openPasswordFile(making);
  const { status, output } = await new Promise<{ status: number | null; output: string }>(
    (resolve, reject) => {
      const child = spawn(making.initdb, args, {
        ...getSpawnSettings(filling, making.runAs),
        stdio: [password, 'pipe', 'pipe'],
      });
      let output = '';
      const keep = (chunk: Buffer): void => {
        output = (output + chunk.toString()).slice(-8_000);
      };
      child.stdout?.on('data', keep);
      child.stderr?.on('data', keep);
      child.on('error', (cause) => reject(spawnError(making.initdb, cause)));
      child.on('close', (status) => resolve({ status, output }));
    },
  ).finally(() => closeSync(password));
  if (status === 0) return;
  rmSync(filling, { recursive: true, force: true });
  throw toStartupError(output, 'PostgreSQL could not initialize its cluster');
}

/**
 * Returns an open, already unlinked file that contains the password, so that the password never appears in an argument
 * or a persistent file. initdb reopens the file through /dev/stdin, so it must be owned by PostgreSQL's account.
 */
function openPasswordFile(making: CreateClusterOptions): number {
  const path = `${making.clusterDir}.pw-${randomBytes(8).toString('hex')}`;
  const writing = openSync(path, 'wx', 0o600);
  writeSync(writing, `${making.password}\n`);
  closeSync(writing);
  if (making.runAs !== undefined) chownSync(path, making.runAs.uid, making.runAs.gid);
  const reading = openSync(path, 'r');
  unlinkSync(path);
  return reading;
}

function checkVersion(clusterDir: string): void {
  const found = readFileSync(join(clusterDir, 'PG_VERSION'), 'utf8').trim();
  if (found !== POSTGRES_MAJOR)
    throw new ParleyError(
      'BACKEND_UNAVAILABLE',
      `${clusterDir} was written by PostgreSQL ${found}, but the installed version is ${POSTGRES_MAJOR}: install the version of Parley that wrote it, dump and restore, or set PARLEY_POSTGRES_URL`,
    );
}

/** Builds the error for a program that could not be started. */
export function spawnError(program: string, cause: Error): ParleyError {
  const code = 'code' in cause ? String(cause.code) : '';
  let why = cause.message;
  if (code === 'ENOENT' && existsSync(program))
    why = 'the system lacks the C library that it was built for (glibc; Alpine has musl)';
  if (code === 'EACCES')
    why = 'its account is not allowed to execute it (mode bits, noexec or an ACL)';
  return wrapError(
    'BACKEND_UNAVAILABLE',
    `${program} cannot be started: ${why}; set PARLEY_POSTGRES_URL to your own PostgreSQL server`,
    cause,
  );
}

const PORT_TAKEN = /Address already in use|could not bind/;
const MEANINGS: readonly (readonly [RegExp, string])[] = [
  // The kernel reports this as a full disk. macOS allows only 32 segments, and a killed PostgreSQL leaves one behind.
  [
    /could not create shared memory segment: No space left/,
    'the system has no free shared memory segment: list them with ipcs -m, and remove unused ones with ipcrm',
  ],
  [
    /No space left on device|Disk quota exceeded/,
    'the disk is full: free some space and start again',
  ],
  [
    /could not resize shared memory|could not map anonymous shared memory|Cannot allocate memory/,
    'there is not enough memory (or /dev/shm is too small)',
  ],
  [/Read-only file system/, 'the data directory is on a read-only file system'],
  [
    /could not look up effective user ID/,
    'its user ID has no entry in /etc/passwd: run the server as an existing user',
  ],
  [
    /database files are incompatible with server|incompatible with this (?:version|server)/,
    `the files were written by another version, or are damaged: ${ADVICE}`,
  ],
  [PORT_TAKEN, 'its port is taken by another program'],
  [
    /lock file "postmaster\.pid" already exists|pre-existing shared memory block/,
    'another PostgreSQL still uses the directory',
  ],
  [
    /could not find the database system|could not open file "[^"]*pg_control"/,
    `some of its files are missing: ${ADVICE}`,
  ],
  [
    /Permission denied/,
    'its account cannot access the data directory: check the owner of its files',
  ],
  [
    /could not locate a valid checkpoint record|could not locate required checkpoint|invalid (?:primary )?checkpoint|incorrect checksum in control file|could not open file "global\/pg_control"|is not a (?:valid )?database cluster|invalid (?:data|page) |PANIC:/,
    `its files are damaged: ${ADVICE}`,
  ],
];

/** Converts the output of a failed PostgreSQL process into a single error for the operator. */
export function toStartupError(output: string, what: string): ParleyError {
  const [matched, meaning] = MEANINGS.find(([pattern]) => pattern.test(output)) ?? [];
  const lines = output
    .split('\n')
    .filter((line) => /\b(FATAL|PANIC|ERROR|HINT)\b|error:/.test(line));
  const detail = (lines.length > 0 ? lines : output.trim().split('\n'))
    .slice(-3)
    .join(' | ')
    .trim();
  return new ParleyError(
    'BACKEND_UNAVAILABLE',
    `${what}${meaning === undefined ? '' : `: ${meaning}`}${detail === '' ? '' : ` (PostgreSQL reported: ${detail})`}`,
    matched === PORT_TAKEN ? { cause: 'port-taken' } : {},
  );
}
