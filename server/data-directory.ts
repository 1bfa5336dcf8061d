/**
 * Ensures that one process at a time owns the data directory. A lock file names the owner by pid and start
 * time, so a killed process never blocks the next one, and another process with the same pid is not taken for
 * it.
 *
 * Pids mean nothing across containers: whether an owner from another pid namespace lives cannot be told by
 * the lock file. A server leaves that file and goes on, because the kernel's lock on its store will tell.
 * Only the process that holds the kernel's lock replaces the file.
 */
import {
  linkSync,
  mkdirSync,
  readFileSync,
  readdirSync,
  readlinkSync,
  renameSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import { ParleyError } from '../core/errors.ts';
import { isWithoutHardLinks } from '../storage-engine/first-file.ts';
import { processState } from './process-state.ts';

const LOCK = 'lock';
/** What may lie in a directory that nothing was stored in: a killed first start, a fresh volume. */
const NOT_DATA =
  /^(lock.*|node-number|founding|joining|(run|nodes|addresses)\.json(\.tmp)?|cluster\.json\.(\w+\.)?tmp|lost\+found)$/;
const ATTEMPTS_MAX = 3;
/** How long to wait for a killed process to end: one of some hundred MB takes a tenth of a second. */
const DYING_LOOKS_MAX = 40;
const LOOK_PERIOD_MS = 50;

export interface DataDirectory {
  readonly path: string;
  /** Nothing was stored here before. */
  readonly isNew: boolean;
  /**
   * Replaces a lock file that was left behind. The caller holds the kernel's lock on the store, so the
   * process that left it is gone.
   */
  claim(): void;
  /** Gives the lock up, if it is this process's. Idempotent. */
  release(): void;
}

interface TakeOptions {
  /**
   * How to treat the lock file of another pid namespace (another container). `left`: go on, because the
   * caller takes the kernel's lock on the store before it touches anything, and then claims the directory.
   * `running`: refuse.
   */
  readonly unseenOwner: 'left' | 'running';
}

interface Owner {
  readonly pid: number;
  readonly startedAt: string;
  /** The namespace that `pid` belongs to; '' where the system does not tell. */
  readonly pidNamespace: string;
}

interface Claim {
  readonly path: string;
  readonly me: Owner;
  readonly unseenOwner: 'gone' | 'left' | 'running';
}

/** Makes the directory if need be and takes it. Refuses with BACKEND_UNAVAILABLE and says why. */
export function takeDataDirectory(
  path: string,
  options: TakeOptions = { unseenOwner: 'running' },
): DataDirectory {
  try {
    mkdirSync(path, { recursive: true, mode: 0o700 });
  } catch (error) {
    const why = codeOf(error) === 'EEXIST' ? 'a file has that name' : codeOf(error);
    throw refused(
      `the data directory ${path} cannot be made (${why}); choose another with PARLEY_DATA_DIR`,
      error,
    );
  }
  const me: Owner = {
    pid: process.pid,
    startedAt: processState(process.pid)?.startedAt ?? '',
    pidNamespace: pidNamespace(),
  };
  lockFor({ path, me, ...options });
  const isNew = isUnused(readdirSync(path));
  return {
    path,
    isNew,
    claim: () => {
      if (!isMine(path, me)) lockFor({ path, me, unseenOwner: 'gone' });
    },
    release: () => release(path, me),
  };
}

/** Whether nothing was stored in a directory with these names. */
export function isUnused(names: readonly string[]): boolean {
  return names.every((name) => NOT_DATA.test(name));
}

/** Id of the running process that has taken the directory. One in another container is not seen. */
export function processUsing(path: string): number | undefined {
  const owner = ownerIn(textOf(join(path, LOCK)));
  if (owner === undefined || (owner.pidNamespace !== '' && owner.pidNamespace !== pidNamespace()))
    return undefined;
  return isRunning(owner) ? owner.pid : undefined;
}

function lockFor(claim: Claim): void {
  const { path, me } = claim;
  const mine = ownName(path, LOCK, me);
  try {
    writeFileSync(mine, JSON.stringify(me));
  } catch (error) {
    throw refused(
      `the data directory ${path} cannot be written to (${codeOf(error)}); check its owner and the free space`,
      error,
    );
  }
  try {
    link(mine, claim);
  } finally {
    rmSync(mine, { force: true });
  }
}

function link(mine: string, claim: Claim): void {
  const { path, me } = claim;
  const lock = join(path, LOCK);
  for (let attempt = 0; attempt < ATTEMPTS_MAX; attempt++) {
    try {
      place(mine, lock);
      return;
    } catch (error) {
      if (codeOf(error) !== 'EEXIST')
        throw refused(`the data directory ${path} cannot be locked (${codeOf(error)})`, error);
    }
    const judged = writtenTextOf(lock);
    const owner = ownerIn(judged);
    if (owner !== undefined && isUnseen(owner, me)) {
      if (claim.unseenOwner === 'left') return;
      if (claim.unseenOwner === 'running') throw elsewhere(path, owner);
    } else if (owner !== undefined && isRunning(owner)) throw inUse(path, owner);
    if (judged !== undefined) remove(path, judged, me);
  }
  throw refused(
    `the data directory ${path} is being taken by another process; start one server at a time`,
  );
}

/**
 * Gives a file the lock's name, or throws EEXIST. A hard link is made or not made, whatever else happens at
 * the same moment. Where the file system has none, the lock is made in its place and is empty at first.
 */
function place(file: string, lock: string): void {
  try {
    linkSync(file, lock);
  } catch (error) {
    if (!isWithoutHardLinks(error)) throw error;
    writeFileSync(lock, readFileSync(file), { flag: 'wx' });
  }
}

/** Text of the lock file. An incomplete one may be being written, so it is read twice. */
function writtenTextOf(lock: string): string | undefined {
  const text = textOf(lock);
  if (text === undefined || ownerIn(text) !== undefined) return text;
  pause(LOOK_PERIOD_MS);
  return textOf(lock);
}

/**
 * Renames a stale lock file instead of removing it: of two processes that judge it stale only one succeeds.
 * Should the renamed file be the new lock of a faster process, it is put back.
 */
function remove(path: string, judged: string, me: Owner): void {
  const lock = join(path, LOCK);
  const stale = ownName(path, `${LOCK}.stale`, me);
  try {
    renameSync(lock, stale);
    if (textOf(stale) !== judged) place(stale, lock);
  } catch {
    // Another process was faster; the next attempt sees its lock.
  } finally {
    rmSync(stale, { force: true });
  }
}

/** Unique to this process: one in another container may have the same pid. */
function ownName(path: string, name: string, me: Owner): string {
  return join(path, `${name}.${me.pid}.${me.pidNamespace.replaceAll(/\D/g, '')}`);
}

function isUnseen(owner: Owner, me: Owner): boolean {
  return owner.pidNamespace !== me.pidNamespace && owner.pidNamespace !== '';
}

function elsewhere(path: string, owner: Owner): ParleyError {
  return refused(
    `the data directory ${path} was taken by process ${owner.pid} of another container, which cannot be seen from here; run this where that server runs, or, if it is surely gone, start a server here or remove ${join(path, LOCK)}`,
  );
}

function inUse(path: string, owner: Owner): ParleyError {
  return refused(
    `the data directory ${path} is in use by process ${owner.pid}; stop that server, or give this one another PARLEY_DATA_DIR`,
  );
}

function textOf(path: string): string | undefined {
  try {
    return readFileSync(path, 'utf8');
  } catch {
    return undefined;
  }
}

/** Undefined: there is no lock file, or an incomplete one, which a living owner never leaves. */
function ownerIn(text: string | undefined): Owner | undefined {
  try {
    const owner: unknown = JSON.parse(text ?? '');
    if (typeof owner !== 'object' || owner === null || !('pid' in owner) || !('startedAt' in owner))
      return undefined;
    // Locks of versions before name no namespace.
    const space: unknown = 'pidNamespace' in owner ? owner.pidNamespace : '';
    if (typeof owner.pid !== 'number' || typeof owner.startedAt !== 'string') return undefined;
    return {
      pid: owner.pid,
      startedAt: owner.startedAt,
      pidNamespace: typeof space === 'string' ? space : '',
    };
  } catch {
    return undefined;
  }
}

/**
 * A killed process does not count as running, neither as a zombie nor when its pid was given away. While it
 * is dying it still holds its files, so that is waited for.
 */
function isRunning(owner: Owner): boolean {
  for (let look = 0; look < DYING_LOOKS_MAX; look++) {
    const state = processState(owner.pid);
    // Asked last: a process that has just ended has no state either.
    if (state === undefined) return exists(owner.pid);
    if (state.isDead || (owner.startedAt !== '' && state.startedAt !== owner.startedAt))
      return false;
    if (!state.isDying) return true;
    pause(LOOK_PERIOD_MS);
  }
  return true;
}

function exists(pid: number): boolean {
  try {
    process.kill(pid, 0);
    return true;
  } catch (error) {
    return codeOf(error) !== 'ESRCH';
  }
}

/** Blocks the thread, which has nothing else to do during a start. */
function pause(ms: number): void {
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, ms);
}

function pidNamespace(): string {
  try {
    return readlinkSync('/proc/self/ns/pid');
  } catch {
    return '';
  }
}

/** Removes only its own lock file: the process that holds the kernel's lock may have replaced it. */
function release(path: string, me: Owner): void {
  if (isMine(path, me)) remove(path, JSON.stringify(me), me);
}

function isMine(path: string, me: Owner): boolean {
  return textOf(join(path, LOCK)) === JSON.stringify(me);
}

function refused(message: string, cause?: unknown): ParleyError {
  return new ParleyError('BACKEND_UNAVAILABLE', message, {}, { cause });
}

function codeOf(error: unknown): string {
  return error instanceof Error && 'code' in error ? String(error.code) : String(error);
}
