/** Converts the result of `statfs` to bytes. */

interface BlockCounts {
  readonly bavail: number;
  readonly blocks: number;
  /** The preferred transfer size. On virtiofs, which Docker Desktop uses, it is 256 times `frsize`. */
  readonly bsize: number;
  /** The unit of the counts. */
  readonly frsize: number;
}

export function toDiskSpace({ bavail, blocks, bsize, frsize }: BlockCounts): {
  readonly freeBytes: number;
  readonly totalBytes: number;
} {
  const unitBytes = frsize > 0 ? frsize : bsize;
  return { freeBytes: bavail * unitBytes, totalBytes: blocks * unitBytes };
}
