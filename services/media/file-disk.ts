/** Keeps files out of the disk space that messages need. */
import { ParleyError } from '../../core/errors.ts';
import { GIB, MINUTE } from '../../core/units.ts';
import { getDiskSpace } from '../../platform/system/disk-usage.ts';
import type { Config } from '../../platform/config/config-table.ts';
import { getFileDirectory } from '../../platform/config/media-settings.ts';

export interface DiskRoom {
  readonly totalBytes: number;
  /** The space for new uploads. It is negative once they are rejected. */
  readonly uploadBytes: number;
  /** The space for writes. It is larger, so that accepted uploads can finish and get their renditions. */
  readonly writeBytes: number;
}

export const DISK_FULL =
  'the server’s remaining disk space is reserved for messages: ask your admin to free up space';

export class FileDisk {
  readonly #directory: string;
  readonly #freePercentMin: number;
  #writingBytes = 0;

  /** Messages are rejected below `freePercentMin`. */
  constructor(directory: string, freePercentMin: number) {
    this.#directory = directory;
    this.#freePercentMin = freePercentMin;
  }

  async measure(): Promise<DiskRoom> {
    return computeDiskRoom(await getDiskSpace(this.#directory), this.#freePercentMin);
  }

  /** Runs a write of this size, or rejects with OVERLOADED. */
  async write<T>(bytes: number, work: () => Promise<T>): Promise<T> {
    this.#writingBytes += bytes;
    const neededBytes = this.#writingBytes;
    try {
      if (neededBytes > (await this.measure()).writeBytes)
        throw new ParleyError('OVERLOADED', DISK_FULL, { limit: 'disk' }, { retryAfterMs: MINUTE });
      return await work();
    } finally {
      this.#writingBytes -= bytes;
    }
  }
}

/** Returns undefined if files are stored in a bucket. */
export function openFileDisk(config: Config): FileDisk | undefined {
  if (!config.mediaS3Url.isEmpty()) return undefined;
  return new FileDisk(getFileDirectory(config), config.diskFreePercentMin);
}

function computeDiskRoom(
  { freeBytes, totalBytes, freeInodeShare }: Awaited<ReturnType<typeof getDiskSpace>>,
  freePercentMin: number,
): DiskRoom {
  // Some network file systems report no size.
  if (totalBytes === 0) return { totalBytes, uploadBytes: Infinity, writeBytes: Infinity };
  // A fixed percentage would waste much of a large disk, and a fixed size all of a small one.
  const marginBytes = Math.min(0.15 * totalBytes, 2 * GIB + 0.01 * totalBytes);
  // Tiny files can use up the inodes first.
  const leftBytes = Math.min(freeBytes, freeInodeShare * totalBytes);
  const uploadBytes = leftBytes - (totalBytes * freePercentMin) / 100 - marginBytes;
  return { totalBytes, uploadBytes, writeBytes: uploadBytes + marginBytes / 4 };
}
