/** Measures a directory's disk usage and the free space on its disk. */
import { dirname, join } from 'node:path';
import { toDiskSpace } from '../../core/disk-space.ts';
import { ParleyError } from '../../core/errors.ts';
import { Drive } from './drives.ts';

/** The unit of `st_blocks`, which is the same on every system. */
const BLOCK_BYTES = 512;

interface DiskUsage {
  readonly usedBytes: number;
  readonly freeBytes: number;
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

async function measureDirectory(folder: string): Promise<number> {
  let bytes = 0;
  const drive = new Drive(folder, { isLocal: true });
  const entries = await drive.readdir(folder).catch(() => []);
  for (const entry of entries) {
    const path = join(folder, entry.name);
    if (entry.isDirectory()) bytes += await measureDirectory(path);
    else
      bytes += await drive.lstat(path).then(
        ({ blocks }) => blocks * BLOCK_BYTES,
        () => 0,
      );
  }
  return bytes;
}
