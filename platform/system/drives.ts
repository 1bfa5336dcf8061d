/** File system calls for directories that can be on a network drive. A command that sets no limits waits for the drive. */
import type { Dirent, Stats, StatsFs } from 'node:fs';
import fs from 'node:fs/promises';
import { join, resolve } from 'node:path';
import { getEnvironmentData, setEnvironmentData } from 'node:worker_threads';
import {
  type CallOptions,
  createDriveMemory,
  DriveLimiter,
  type DriveLimits,
} from './drive-limiter.ts';
import { REAL_TIMERS } from './real-time.ts';

interface DriveSettings extends Omit<DriveLimits, 'memory'> {
  /** Undefined for the limits that all other drives share. */
  readonly directory: string | undefined;
}

export interface DriveFile {
  read(into: Buffer, at: number, bytes: number, position: number): Promise<{ bytesRead: number }>;
  writev(buffers: readonly Buffer[]): Promise<{ readonly bytesWritten: number }>;
  writeFile(content: Uint8Array | string): Promise<void>;
  datasync(): Promise<void>;
  sync(): Promise<void>;
  close(): Promise<void>;
}

interface DriveOptions {
  /** The calls have no limit unless the directory is on one of the configured drives. */
  readonly isLocal?: boolean;
  readonly mapError?: (error: unknown) => unknown;
}

const DATA_KEY = 'parley.drives';
let limiters = createLimiters();

/** Call this before opening a drive or starting a thread. `onHang` runs before this thread's calls are rejected. */
export function limitDrives(
  drives: readonly DriveSettings[],
  onHang?: (error: Error) => void,
): void {
  const shared = drives.map((drive) => ({ ...drive, memory: createDriveMemory() }));
  setEnvironmentData(DATA_KEY, shared);
  limiters = createLimiters(onHang);
}

export function areDrivesIdle(): boolean {
  return limiters.every(({ limiter }) => limiter.isIdle);
}

/** Returns the innermost directories first. */
function createLimiters(
  onHang?: (error: Error) => void,
): readonly { readonly prefix: string; readonly limiter: DriveLimiter }[] {
  const drives = (getEnvironmentData(DATA_KEY) ?? []) as readonly (DriveSettings & DriveLimits)[];
  return drives
    .map((drive) => ({
      prefix: drive.directory === undefined ? '' : toPrefix(drive.directory),
      limiter: new DriveLimiter(drive, REAL_TIMERS, onHang),
    }))
    .sort((a, b) => b.prefix.length - a.prefix.length);
}

function toPrefix(directory: string): string {
  return join(resolve(directory), '/');
}

/** New files and directories are private to the current OS user. */
export class Drive {
  readonly #limiter: DriveLimiter | undefined;
  readonly #mapError: DriveOptions['mapError'];
  /** Network file systems do not answer `statfs` from a cache. */
  readonly #statfs: () => Promise<StatsFs>;

  constructor(directory: string, { isLocal = false, mapError }: DriveOptions = {}) {
    const own = toPrefix(directory);
    const found = limiters.find(({ prefix }) =>
      prefix === '' ? !isLocal : own.startsWith(prefix),
    );
    this.#limiter = found?.limiter;
    this.#mapError = mapError;
    this.#statfs = () => fs.statfs(directory);
  }

  get isHung(): boolean {
    return this.#limiter?.isHung === true;
  }

  async open(path: string, flags: string): Promise<DriveFile> {
    const close = (handle: fs.FileHandle): Promise<void> =>
      this.#run(() => handle.close(), { isCleanup: true });
    const file = await this.#run(() => fs.open(path, flags, 0o600), {
      discard: (late) => void close(late).catch(() => undefined),
    });
    return {
      read: (...range) => this.#run(() => file.read(...range)),
      writev: (buffers) => this.#run(() => file.writev(buffers)),
      writeFile: (content) => this.#run(() => file.writeFile(content)),
      datasync: () => this.#run(() => file.datasync()),
      sync: () => this.#run(() => file.sync()),
      close: () => close(file),
    };
  }

  readFile(path: string): Promise<Buffer> {
    return this.#run(() => fs.readFile(path));
  }

  readdir(path: string): Promise<Dirent[]> {
    return this.#run(() => fs.readdir(path, { withFileTypes: true }));
  }

  /** Also creates the parents, and returns the first directory that it created. */
  mkdir(path: string): Promise<string | undefined> {
    return this.#run(() => fs.mkdir(path, { recursive: true, mode: 0o700 }));
  }

  rename(from: string, to: string): Promise<void> {
    return this.#run(() => fs.rename(from, to));
  }

  /** Ignores a missing file. */
  rm(path: string): Promise<void> {
    return this.#run(() => fs.rm(path, { force: true }));
  }

  stat(path: string): Promise<Stats> {
    return this.#run(() => fs.stat(path));
  }

  lstat(path: string): Promise<Stats> {
    return this.#run(() => fs.lstat(path));
  }

  statfs(): Promise<StatsFs> {
    return this.#run(this.#statfs);
  }

  /** A new directory entry survives a power failure only after the directory is synced. */
  async syncDirectory(path: string): Promise<void> {
    const directory = await this.open(path, 'r');
    try {
      await directory.sync();
    } finally {
      await directory.close();
    }
  }

  async #run<T>(work: () => Promise<T>, options?: Omit<CallOptions<T>, 'probe'>): Promise<T> {
    try {
      return await (this.#limiter?.run(work, { ...options, probe: this.#statfs }) ?? work());
    } catch (error) {
      throw this.#mapError?.(error) ?? error;
    }
  }
}
