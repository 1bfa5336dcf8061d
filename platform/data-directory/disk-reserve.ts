/** Releases the write-ahead log's reserve file, so that a node can start on a full disk. */
import { rmSync, statfsSync } from 'node:fs';
import { join } from 'node:path';
import { toDiskSpace } from '../../core/disk-space.ts';
import type { Logger } from '../../core/monitoring/observe.ts';
import { RESERVE } from '../../storage-engine/wal/segment-files.ts';
import { findOwnerPid } from './data-directory.ts';

/** Startup writes the lock file and the store's metadata, and PostgreSQL's crash recovery can need new 16 MiB segments. */
const STARTUP_BYTES: number = 64 << 20;

/**
 * Call this before locking the data directory, because the lock file needs space too. The log recreates the reserve once
 * the disk has enough free space.
 */
export function releaseReserveIfFull(dataDir: string, log: Logger): void {
  const file = join(dataDir, 'store-0', RESERVE);
  try {
    const { freeBytes } = toDiskSpace(statfsSync(file));
    if (freeBytes >= STARTUP_BYTES || findOwnerPid(dataDir) !== undefined) return;
    rmSync(file);
    log.warn('the disk is full: released the reserve in order to start; free up disk space', {
      file,
      freeBytes,
    });
  } catch {
    // Either there is no reserve, or the directory is not writable, which the attempt to lock it reports.
  }
}
