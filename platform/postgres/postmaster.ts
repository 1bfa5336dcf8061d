/**
 * Inspects and stops a running PostgreSQL instance, whose main process is the postmaster. This module reads the pid
 * file and verifies that the process really is PostgreSQL and is using this directory. The postmaster keeps running if
 * the server is killed, so it may still be there at the next startup.
 */
import {
  closeSync,
  openSync,
  readdirSync,
  readFileSync,
  readlinkSync,
  realpathSync,
  rmSync,
} from 'node:fs';
import { spawnSync } from 'node:child_process';
import { connect } from 'node:net';
import { basename, join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { getErrorCode, ParleyError } from '../../core/errors.ts';
import { withSocketPath } from '../data-directory/socket-path.ts';
import { HAS_PROC, PROCESS_TOOL_ENV, readProcessState } from '../data-directory/process-state.ts';

interface Postmaster {
  readonly pid: number;
  readonly port: number;
  /** The host that PostgreSQL listens on in addition to its Unix socket, or '' if there is none. */
  readonly address: string;
  /** True if the socket exists. If not, the pid file may have just been written and the socket may be about to appear. */
  readonly isBound: boolean;
  /** True if PostgreSQL accepts connections or is about to. False while it is starting, recovering or stopping. */
  readonly isReady: boolean;
}

const POLL_MS = 5;
/** A postmaster creates its socket about 20 ms after its pid file. */
const BIND_MS = 1_000;
const POLL_PERIOD_MS = 50;
const PID_FILE = 'postmaster.pid';
const SOCKET = '.s.PGSQL.';
/** Errors that indicate that nothing is listening. */
const NOT_LISTENING = new Set(['ENOENT', 'ECONNREFUSED', 'ENOTSOCK']);

/** Returns the contents of postmaster.pid, or undefined if it is missing or incomplete. */
export function readPostmaster(clusterDir: string): Postmaster | undefined {
  let lines: string[];
  try {
    lines = readFileSync(join(clusterDir, PID_FILE), 'utf8').split('\n');
  } catch {
    return undefined;
  }
  const pid = Number(lines[0]);
  if (!Number.isInteger(pid) || pid <= 0) return undefined;
  const [, , , port = '', socket = '', address = '', , status = ''] = lines;
  const isReady = status.trim() === 'ready';
  return { pid, port: Number(port), address, isBound: socket !== '', isReady };
}

/**
 * Whether PostgreSQL is listening on the socket in its directory. Connections go through the socket file, so this check
 * works across all containers that share the volume, where PIDs are meaningless. PostgreSQL starts listening before its
 * first write and stops after its last, so the check also covers recovery and shutdown.
 *
 * Limitation: Unix sockets only work within one kernel, so this cannot detect an instance on another machine that shares a
 * network volume. It also cannot detect a backend that outlives a killed postmaster, but such a backend exits on its
 * own.
 */
export async function isListening(clusterDir: string): Promise<boolean> {
  const directory = openSync(clusterDir, 'r');
  // A socket path is limited to about a hundred bytes, so use a short alias for the directory.
  const place = HAS_PROC ? `/proc/self/fd/${directory}` : clusterDir;
  try {
    for (const name of listSocketFiles(clusterDir))
      if (await withSocketPath(join(place, name), canConnect)) return true;
    return false;
  } finally {
    closeSync(directory);
  }
}

/**
 * Waits until PostgreSQL is neither listening in the directory nor about to listen. Returns false if it is still
 * listening after the timeout.
 */
export async function waitUntilNotListening(clusterDir: string, waitMs: number): Promise<boolean> {
  const isBound = (): boolean => readPostmaster(clusterDir)?.isBound !== false;
  await waitUntil(isBound, performance.now() + BIND_MS);
  const untilMs = performance.now() + waitMs;
  while (await isListening(clusterDir)) {
    if (performance.now() >= untilMs) return false;
    await sleep(POLL_PERIOD_MS);
  }
  return true;
}

/** Removes the pid file and sockets of a killed postmaster. */
export function removeStaleFiles(clusterDir: string): void {
  for (const name of [PID_FILE, ...listSocketFiles(clusterDir)])
    rmSync(join(clusterDir, name), { force: true });
}

/**
 * Whether `pid` is a PostgreSQL process running in `clusterDir`. PostgreSQL always runs in its data directory, so the
 * working directory reported by the kernel is reliable, unlike the pid file's contents.
 */
export function isPostgresOn(pid: number, clusterDir: string): boolean {
  if (!HAS_PROC) return findPostgresWithLsof(clusterDir).includes(pid);
  try {
    const program = basename(readlinkSync(`/proc/${pid}/exe`).replace(/ \(deleted\)$/, ''));
    return (
      program === 'postgres' &&
      readlinkSync(`/proc/${pid}/cwd`) === realpathSync(clusterDir) &&
      readProcessState(pid)?.isDead !== true
    );
  } catch {
    return false;
  }
}

/**
 * Returns every PostgreSQL process that uses the directory, whether it is a postmaster or an orphaned backend. Starting
 * PostgreSQL while such a process is running would corrupt the cluster, and PostgreSQL's own check no longer works once
 * its pid file is removed.
 */
export function findPostgresProcesses(clusterDir: string): number[] {
  if (!HAS_PROC) return findPostgresWithLsof(clusterDir);
  return readdirSync('/proc')
    .filter((name) => /^\d+$/.test(name))
    .map(Number)
    .filter((pid) => isPostgresOn(pid, clusterDir));
}

export function isAlive(pid: number): boolean {
  return processExists(pid) && readProcessState(pid)?.isDead !== true;
}

/** Also true for a process that has exited and has not been reaped. Unlike `isAlive`, this never runs a program. */
export function processExists(pid: number): boolean {
  try {
    return process.kill(pid, 0);
  } catch (thrown) {
    return getErrorCode(thrown) === 'EPERM';
  }
}

/**
 * Stops a postmaster within the deadline by escalating from a smart shutdown (wait for clients to disconnect) to a fast
 * one (disconnect them) to an immediate one (recover from the WAL on the next startup). Returns true once it has
 * exited.
 */
export async function stopPostmaster(pid: number, deadlineMs: number): Promise<boolean> {
  const started = performance.now();
  const steps: readonly (readonly [NodeJS.Signals, number])[] = [
    ['SIGTERM', 0.1],
    ['SIGINT', 0.7],
    ['SIGQUIT', 1],
  ];
  for (const [signal, until] of steps) {
    if (!sendSignal(pid, signal)) return true;
    if (await waitUntil(() => !isAlive(pid), started + deadlineMs * until)) return true;
  }
  return false;
}

/** Polls until the condition is true or `performance.now()` passes `untilMs`. */
export async function waitUntil(holds: () => boolean, untilMs: number): Promise<boolean> {
  while (!holds()) {
    if (performance.now() >= untilMs) return false;
    await sleep(POLL_MS);
  }
  return true;
}

/** Returns the socket and the accompanying files that identify its owner. */
function listSocketFiles(clusterDir: string): string[] {
  return readdirSync(clusterDir).filter((name) => name.startsWith(SOCKET));
}

function canConnect(path: string): Promise<boolean> {
  return new Promise((done) => {
    const socket = connect(path);
    socket.once('connect', () => {
      socket.destroy();
      done(true);
    });
    socket.once('error', (error: NodeJS.ErrnoException) =>
      done(!NOT_LISTENING.has(error.code ?? '')),
    );
  });
}

function sendSignal(pid: number, signal: NodeJS.Signals): boolean {
  try {
    process.kill(pid, signal);
    return true;
  } catch {
    return false;
  }
}

/** Without the anchors, `lsof` would match every program whose name starts with `postgres`, such as `postgrest`. */
export const LSOF_OPTIONS = '-t -a -c /^postgres$/ -d cwd -f --';

/** `lsof` compares inodes, so symlinks and the case of the path do not matter. */
function findPostgresWithLsof(clusterDir: string): number[] {
  const { error, stdout } = spawnSync('lsof', [...LSOF_OPTIONS.split(' '), clusterDir], {
    env: PROCESS_TOOL_ENV,
    encoding: 'utf8',
  });
  if (error !== undefined)
    throw new ParleyError(
      'BACKEND_UNAVAILABLE',
      `cannot check for PostgreSQL processes, because this system has no /proc and lsof failed (${error.message}): install lsof, or set PARLEY_POSTGRES_URL`,
    );
  return (stdout.match(/\d+/g) ?? []).map(Number);
}
