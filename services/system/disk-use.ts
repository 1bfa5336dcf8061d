/** Measures a directory's disk usage and the free space on its disk. */
import { lstat, readdir, statfs } from 'node:fs/promises';
import { dirname, join } from 'node:path';

/** The unit of `st_blocks`, which is the same on every system. */
const BLOCK_BYTES = 512;

interface DiskUse {
  readonly usedBytes: number;
  readonly freeBytes: number;
}

/** Skips files that disappear during the scan or that this account cannot read. */
export async function diskUseOf(folder: string): Promise<DiskUse> {
  const { freeBytes } = await diskOf(folder);
  return { usedBytes: await bytesBelow(folder), freeBytes };
}

/** Returns the disk that holds a directory. For a directory that does not exist yet, it uses the parent's disk. */
export async function diskOf(
  folder: string,
): Promise<{ readonly freeBytes: number; readonly totalBytes: number }> {
  try {
    const { bavail, blocks, bsize } = await statfs(folder);
    return { freeBytes: bavail * bsize, totalBytes: blocks * bsize };
  } catch {
    const parent = dirname(folder);
    return parent === folder ? { freeBytes: 0, totalBytes: 0 } : await diskOf(parent);
  }
}

async function bytesBelow(folder: string): Promise<number> {
  let bytes = 0;
  const entries = await readdir(folder, { withFileTypes: true }).catch(() => []);
  for (const entry of entries) {
    const path = join(folder, entry.name);
    if (entry.isDirectory()) bytes += await bytesBelow(path);
    else
      bytes += await lstat(path).then(
        ({ blocks }) => blocks * BLOCK_BYTES,
        () => 0,
      );
  }
  return bytes;
}
