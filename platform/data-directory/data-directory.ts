/**
 * Ensures that only one process at a time owns the data directory. A lock file identifies the owner by pid and start
 * time, so a killed process never blocks the next one, and another process with the same pid is not mistaken for the
 * owner.
 *
 * Pids are meaningless across containers, so the lock file cannot tell us whether an owner in another pid namespace is
 * still alive. In that case, the server leaves the file in place and continues, relying on the kernel-level file lock
 * on its store. Only the process that holds that lock replaces the file.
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
import { getErrorCode, ParleyError } from '../../core/errors.ts';
import { isLinkUnsupported } from '../../storage-engine/exclusive-file.ts';
import { readProcessState } from './process-state.ts';

const LOCK = 'lock';
/**
 * Files that can exist in a directory that has never held any data, for example on a fresh volume or if the first
 * startup was killed.
 */
const NOT_DATA =
  /^(lock.*|node-number|founding|joining|(run|nodes|addresses|cluster-map)\.json(\.tmp)?|cluster\.json\.(\w+\.)?tmp|lost\+found)$/;
const ATTEMPTS_MAX = 3;
/** How long to wait for a killed process to exit. A process using a few hundred MB of memory takes about 100 ms. */
const EXIT_POLLS_MAX = 40;
const POLL_INTERVAL_MS = 50;

export interface DataDirectory {
  readonly path: string;
  /** True if nothing has been stored here before. */
  readonly isNew: boolean;
  /** Replaces a leftover lock file. The caller holds the kernel-level lock on the store, so the previous owner must be gone. */
  claim(): void;
  /** Releases the lock if this process holds it. Idempotent. */
  release(): void;
}

interface LockOptions {
  /**
   * What to do about a lock file from another pid namespace (another container). With `left`, continue anyway, because
   * the caller takes the kernel-level lock on the store before touching anything and then claims the directory. With
   * `running`, fail.
   */
  readonly unseenOwner: 'left' | 'running';
}

interface Owner {
  readonly pid: number;
  readonly startedAt: string;
  /** The namespace that `pid` belongs to, or '' if the system does not report it. */
  readonly pidNamespace: string;
}

interface Claim {
  readonly path: string;
  readonly me: Owner;
  readonly unseenOwner: 'gone' | 'left' | 'running';
}

/** Creates the directory if necessary and locks it. Throws BACKEND_UNAVAILABLE with an explanation on failure. */
export function lockDataDirectory(
  path: string,
  options: LockOptions = { unseenOwner: 'running' },
): DataDirectory {
  try {
    mkdirSync(path, { recursive: true, mode: 0o700 });
  } catch (error) {
    const why =
      getErrorCode(error) === 'EEXIST'
        ? 'a file with that name exists'
        : (getErrorCode(error) ?? String(error));
    throw unavailableError(
      `the data directory ${path} cannot be created (${why}); choose another with PARLEY_DATA_DIR`,
      error,
    );
  }
  const me: Owner = {
    pid: process.pid,
    startedAt: readProcessState(process.pid)?.startedAt ?? '',
    pidNamespace: readPidNamespace(),
  };
  acquireLock({ path, me, ...options });
  const isNew = isUnused(readdirSync(path));
  return {
    path,
    isNew,
    claim: () => {
      if (!ownsLock(path, me)) acquireLock({ path, me, unseenOwner: 'gone' });
    },
    release: () => release(path, me),
  };
}

/** Returns true if these entries indicate that the directory has never stored data. */
export function isUnused(names: readonly string[]): boolean {
  return names.every((name) => NOT_DATA.test(name));
}

/** Returns the pid of the running process that owns the directory. Processes in other containers are not detected. */
export function findOwnerPid(path: string): number | undefined {
  const owner = parseOwner(tryReadText(join(path, LOCK)));
  if (
    owner === undefined ||
    (owner.pidNamespace !== '' && owner.pidNamespace !== readPidNamespace())
  )
    return undefined;
  return isRunning(owner) ? owner.pid : undefined;
}

function acquireLock(claim: Claim): void {
  const { path, me } = claim;
  const mine = getUniquePath(path, LOCK, me);
  try {
    writeFileSync(mine, JSON.stringify(me));
  } catch (error) {
    throw unavailableError(
      `the data directory ${path} is not writable (${getErrorCode(error) ?? String(error)}); check its owner and the free disk space`,
      error,
    );
  }
  try {
    linkWithRetry(mine, claim);
  } finally {
    rmSync(mine, { force: true });
  }
}

function linkWithRetry(mine: string, claim: Claim): void {
  const { path, me } = claim;
  const lock = join(path, LOCK);
  for (let attempt = 0; attempt < ATTEMPTS_MAX; attempt++) {
    try {
      linkLockFile(mine, lock);
      return;
    } catch (error) {
      if (getErrorCode(error) !== 'EEXIST')
        throw unavailableError(
          `the data directory ${path} cannot be locked (${getErrorCode(error) ?? String(error)})`,
          error,
        );
    }
    const inspected = readLockFile(lock);
    const owner = parseOwner(inspected);
    if (owner !== undefined && isInOtherNamespace(owner, me)) {
      if (claim.unseenOwner === 'left') return;
      if (claim.unseenOwner === 'running') throw otherContainerError(path, owner);
    } else if (owner !== undefined && isRunning(owner)) throw inUseError(path, owner);
    if (inspected !== undefined) removeLockFile(path, inspected, me);
  }
  throw unavailableError(
    `the data directory ${path} is being locked by another process; start one server at a time`,
  );
}

/**
 * Hard-links a file to the lock path, or throws EEXIST. Creating a hard link is atomic. On file systems without hard
 * links, the lock file is created in place and is briefly empty.
 */
function linkLockFile(file: string, lock: string): void {
  try {
    linkSync(file, lock);
  } catch (error) {
    if (!isLinkUnsupported(error)) throw error;
    writeFileSync(lock, readFileSync(file), { flag: 'wx' });
  }
}

/** Reads the lock file. If the file is incomplete, it is read a second time, because another process may still be writing it. */
function readLockFile(lock: string): string | undefined {
  const text = tryReadText(lock);
  if (text === undefined || parseOwner(text) !== undefined) return text;
  sleepSync(POLL_INTERVAL_MS);
  return tryReadText(lock);
}

/**
 * Renames a stale lock file instead of deleting it, so that only one of two racing processes succeeds. If the renamed
 * file turns out to be a fresh lock from a process that got there first, it is put back.
 */
function removeLockFile(path: string, inspected: string, me: Owner): void {
  const lock = join(path, LOCK);
  const stale = getUniquePath(path, `${LOCK}.stale`, me);
  try {
    renameSync(lock, stale);
    if (tryReadText(stale) !== inspected) linkLockFile(stale, lock);
  } catch {
    // Another process won the race. The next attempt will see its lock.
  } finally {
    rmSync(stale, { force: true });
  }
}

/** Returns a name unique to this process. A process in another container may have the same pid. */
function getUniquePath(path: string, name: string, me: Owner): string {
  return join(path, `${name}.${me.pid}.${me.pidNamespace.replaceAll(/\D/g, '')}`);
}

function isInOtherNamespace(owner: Owner, me: Owner): boolean {
  return owner.pidNamespace !== me.pidNamespace && owner.pidNamespace !== '';
}

function otherContainerError(path: string, owner: Owner): ParleyError {
  return unavailableError(
    `the data directory ${path} is locked by process ${owner.pid} in another container, which is not visible from here; run this command in that container or, if you are sure that it has stopped, start a server here or remove ${join(path, LOCK)}`,
  );
}

function inUseError(path: string, owner: Owner): ParleyError {
  return unavailableError(
    `the data directory ${path} is in use by process ${owner.pid}; stop that server, or use a different PARLEY_DATA_DIR`,
  );
}

function tryReadText(path: string): string | undefined {
  try {
    return readFileSync(path, 'utf8');
  } catch {
    return undefined;
  }
}

/** Returns undefined if the lock file is missing or incomplete. A live owner never leaves an incomplete file. */
function parseOwner(text: string | undefined): Owner | undefined {
  try {
    const owner: unknown = JSON.parse(text ?? '');
    if (typeof owner !== 'object' || owner === null || !('pid' in owner) || !('startedAt' in owner))
      return undefined;
    // Locks written by earlier versions do not include a namespace.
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
 * A killed process does not count as running, even if it is a zombie or its pid has been reused. A process that is in
 * the middle of exiting still has its files open, so this waits for it to finish.
 */
function isRunning(owner: Owner): boolean {
  for (let attempt = 0; attempt < EXIT_POLLS_MAX; attempt++) {
    const state = readProcessState(owner.pid);
    // Check this last, because the state is also undefined for a process that has only just exited.
    if (state === undefined) return processExists(owner.pid);
    if (state.isDead || (owner.startedAt !== '' && state.startedAt !== owner.startedAt))
      return false;
    if (!state.isDying) return true;
    sleepSync(POLL_INTERVAL_MS);
  }
  return true;
}

function processExists(pid: number): boolean {
  try {
    process.kill(pid, 0);
    return true;
  } catch (error) {
    return getErrorCode(error) !== 'ESRCH';
  }
}

/** Blocks the thread. This is fine during startup, when it has nothing else to do. */
function sleepSync(ms: number): void {
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, ms);
}

function readPidNamespace(): string {
  try {
    return readlinkSync('/proc/self/ns/pid');
  } catch {
    return '';
  }
}

/**
 * Removes the lock file only if it still belongs to this process, because the process holding the kernel-level lock may
 * have replaced it.
 */
function release(path: string, me: Owner): void {
  if (ownsLock(path, me)) removeLockFile(path, JSON.stringify(me), me);
}

function ownsLock(path: string, me: Owner): boolean {
  return tryReadText(join(path, LOCK)) === JSON.stringify(me);
}

function unavailableError(message: string, cause?: unknown): ParleyError {
  return new ParleyError('BACKEND_UNAVAILABLE', message, {}, { cause });
}
