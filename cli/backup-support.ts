/** The parts that `parley backup` and `parley restore` have in common. */
import { constants, setPriority } from 'node:os';
import type { Command } from 'commander';
import type { Config } from '../platform/config/config.ts';
import type { BackupNode } from '../services/recovery/backup/backup-node.ts';
import type { BackupStore } from '../services/recovery/backup/store/backup-store.ts';
import { loadSettings } from './command-support.ts';
import { Progress } from './progress.ts';

const MB = 1e6;
export const PLACE =
  'a directory or a bucket URL such as https://KEY:SECRET@host/bucket/folder (default: PARLEY_BACKUP_TO)';

export async function openBackupStore(
  command: Command,
  place: string,
  isForWriting = false,
): Promise<{ readonly config: Config; readonly node: BackupNode; readonly backups: BackupStore }> {
  const config = loadSettings(command);
  const { getOwnFolder, openBackups, openDestination } = await import(
    '../services/recovery/backup/store/open-backups.ts'
  );
  // Lower the priority so that user traffic comes first.
  setPriority(constants.priority.PRIORITY_BELOW_NORMAL);
  const context = { config, env: process.env };
  const backups = await (isForWriting
    ? openDestination(context, place, getOwnFolder(config))
    : openBackups(context, place));
  const { createBackupNode } = await import('../server/workers/backup-node.ts');
  return { config, node: createBackupNode(config), backups };
}

/** Formats a time in a form that `--at` accepts. */
export function formatTimestamp(timeMs: number): string {
  return `${new Date(timeMs).toISOString().slice(0, 19)}Z`;
}

/** A progress bar that shows progress in MB. */
export class ProgressBar {
  #progress: Progress | undefined;
  #doneMb = 0;

  readonly update = (doneBytes: number, allBytes: number): void => {
    if (allBytes === 0) return;
    this.#progress ??= new Progress('MB', Math.ceil(allBytes / MB));
    const doneMb = Math.floor(doneBytes / MB);
    if (doneMb === this.#doneMb) return;
    this.#progress.add(doneMb - this.#doneMb, Math.ceil(allBytes / MB));
    this.#doneMb = doneMb;
  };

  end(isComplete = true): void {
    if (isComplete) this.#progress?.complete();
    this.#progress?.end();
  }
}
