/** Measures a directory's disk usage and the free space on its disk. */
import { dirname, join, resolve } from 'node:path';
import type { Clock } from '../../core/clock.ts';
import { toDiskSpace } from '../../core/disk-space.ts';
import { ParleyError } from '../../core/errors.ts';
import { Drive } from './drives.ts';

/** The unit of `st_blocks`, which is the same on every system. */
const BLOCK_BYTES = 512;

interface DiskUsage {
  readonly usedBytes: number;
  readonly freeBytes: number;
}

/** A directory whose size is known without examining its files. */
interface RecordedDirectory {
  readonly path: string;
  /** If this rejects, the files are examined. */
  readonly sumBytes: () => Promise<number>;
}

const CACHE_MS = 60_000;

/** Reuses a directory's size for a minute. The free space is always current. */
export class DiskUsageCache {
  readonly #folder: string;
  readonly #clock: Pick<Clock, 'monotonicMs'>;
  readonly #recorded: RecordedDirectory | undefined;
  #usedBytes: Promise<number> | undefined;
  #expiryMs = Infinity;

  constructor(folder: string, clock: Pick<Clock, 'monotonicMs'>, recorded?: RecordedDirectory) {
    this.#folder = resolve(folder);
    this.#clock = clock;
    this.#recorded = recorded && { ...recorded, path: resolve(recorded.path) };
  }

  async measure(): Promise<DiskUsage> {
    const { freeBytes } = await getDiskSpace(this.#folder);
    if (this.#clock.monotonicMs() >= this.#expiryMs) this.#usedBytes = undefined;
    return { usedBytes: await (this.#usedBytes ??= this.#measureUsed()), freeBytes };
  }

  async #measureUsed(): Promise<number> {
    this.#expiryMs = Infinity;
    const bytes = await measureDirectory(this.#folder, this.#recorded);
    this.#expiryMs = this.#clock.monotonicMs() + CACHE_MS;
    return bytes;
  }
}

/** Skips files that disappear during the scan or that the current OS user cannot read. */
export async function measureDiskUsage(folder: string): Promise<DiskUsage> {
  const { freeBytes } = await getDiskSpace(folder);
  return { usedBytes: await measureDirectory(folder), freeBytes };
}

/** Returns the free and total space of the disk that holds a directory. If the directory does not exist yet, uses its parent. */
export async function getDiskSpace(folder: string): Promise<{
  readonly freeBytes: number;
  readonly totalBytes: number;
  readonly freeInodeShare: number;
}> {
  try {
    const { ffree, files, ...counts } = await new Drive(folder, { isLocal: true }).statfs();
    // File systems without an inode limit report zeros.
    const freeInodeShare = files > 0 && ffree > 0 ? ffree / files : 1;
    return { ...toDiskSpace(counts), freeInodeShare };
  } catch (error) {
    // The parent may be on the same hung drive.
    if (error instanceof ParleyError) throw error;
    const parent = dirname(folder);
    return parent === folder
      ? { freeBytes: 0, totalBytes: 0, freeInodeShare: 1 }
      : await getDiskSpace(parent);
  }
}

async function measureDirectory(folder: string, recorded?: RecordedDirectory): Promise<number> {
  if (folder === recorded?.path) return recorded.sumBytes().catch(() => measureDirectory(folder));
  let bytes = 0;
  const drive = new Drive(folder, { isLocal: true });
  const entries = await drive.readdir(folder).catch(() => []);
  for (const entry of entries) {
    const path = join(folder, entry.name);
    if (entry.isDirectory()) bytes += await measureDirectory(path, recorded);
    else
      bytes += await drive.lstat(path).then(
        ({ blocks }) => blocks * BLOCK_BYTES,
        () => 0,
      );
  }
  return bytes;
}
