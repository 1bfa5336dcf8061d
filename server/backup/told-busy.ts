/** Whether people write, as the server tells the process of a backup: by a file that it keeps new while they do. */
import { statSync } from 'node:fs';
import { rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import type { Clock, Timers } from '../../core/clock.ts';
import { BACKUP_FOLDER } from './open-backups.ts';

interface BusyParts {
  readonly dataDir: string;
  /** Rows that the node's store has appended so far. */
  readonly rows: () => Promise<number>;
  readonly clock: Clock;
  readonly timers: Timers;
}

/** From so many rows a second on, a disk that copies at full speed would make many of them wait. */
const BUSY_ROWS = 100;
const LOOK_MS = 250;
/** An older file is that of a server that was killed. */
const TOLD_MS = 10_000;

function fileOf(dataDir: string): string {
  return join(dataDir, BACKUP_FOLDER, 'busy');
}

export function isBusyIn(dataDir: string): boolean {
  const told = statSync(fileOf(dataDir), { throwIfNoEntry: false });
  return told !== undefined && Math.abs(Date.now() - told.mtimeMs) < TOLD_MS;
}

/** Until the answer is called. When that resolves, the file is gone. */
export function tellBusy({ dataDir, rows, clock, timers }: BusyParts): () => Promise<void> {
  const file = fileOf(dataDir);
  let seen: { readonly rows: number; readonly atMs: number } | undefined;
  let looking: Promise<void> | undefined;
  const look = async (): Promise<void> => {
    const before = seen;
    seen = { rows: await rows(), atMs: clock.monotonicMs() };
    if (before === undefined) return;
    const isBusy = (seen.rows - before.rows) * 1000 >= BUSY_ROWS * (seen.atMs - before.atMs);
    await (isBusy ? writeFile(file, '') : rm(file, { force: true }));
  };
  const timer = timers.every(LOOK_MS, () => {
    looking ??= look()
      // The store is starting, or the folder is not made yet: the next look tells.
      .catch(() => undefined)
      .finally(() => (looking = undefined));
  });
  return async () => {
    timer.cancel();
    await looking;
    // A disk that refuses this fails the next backup, which then says why.
    await rm(file, { force: true }).catch(() => undefined);
  };
}
