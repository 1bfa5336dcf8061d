/**
 * Signals to the backup process that users are sending messages. The server does this by periodically updating a file
 * while it is busy.
 */
import { statSync } from 'node:fs';
import { rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import type { Clock, Timers } from '../../../../core/clock.ts';
import { BACKUP_FOLDER } from '../store/open-backups.ts';

interface BusySignalOptions {
  readonly dataDir: string;
  /** The number of rows that the node's store has appended so far. */
  readonly countRows: () => Promise<number>;
  readonly clock: Clock;
  readonly timers: Timers;
}

/** At or above this many rows per second, copying at full speed would delay many messages. */
const BUSY_ROWS = 100;
const POLL_MS = 250;
/** A file older than this was left behind by a server that was killed. */
const STALE_MS = 10_000;

function getBusyPath(dataDir: string): string {
  return join(dataDir, BACKUP_FOLDER, 'busy');
}

export function isServerBusy(dataDir: string): boolean {
  const stats = statSync(getBusyPath(dataDir), { throwIfNoEntry: false });
  return stats !== undefined && Math.abs(Date.now() - stats.mtimeMs) < STALE_MS;
}

/** Runs until the returned function is called. That function resolves once the file has been removed. */
export function startBusySignal({
  dataDir,
  countRows,
  clock,
  timers,
}: BusySignalOptions): () => Promise<void> {
  const file = getBusyPath(dataDir);
  let seen: { readonly rows: number; readonly atMs: number } | undefined;
  let looking: Promise<void> | undefined;
  const poll = async (): Promise<void> => {
    const before = seen;
    seen = { rows: await countRows(), atMs: clock.monotonicMs() };
    if (before === undefined) return;
    const isBusy = (seen.rows - before.rows) * 1000 >= BUSY_ROWS * (seen.atMs - before.atMs);
    await (isBusy ? writeFile(file, '') : rm(file, { force: true }));
  };
  const timer = timers.every(POLL_MS, () => {
    looking ??= poll()
      // The store is still starting or the directory does not exist yet. Try again on the next poll.
      .catch(() => undefined)
      .finally(() => (looking = undefined));
  });
  return async () => {
    timer.cancel();
    await looking;
    // If there is a disk error here, the next backup will also fail and report the cause.
    await rm(file, { force: true }).catch(() => undefined);
  };
}
