/** The progress of the backup process, stored in a small file that the server reads on request. */
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { REAL_CLOCK } from '../../../platform/system/real-time.ts';
import { BACKUP_FOLDER } from './store/open-backups.ts';

export interface BackupProgress {
  readonly doneBytes: number;
  readonly allBytes: number;
}

const EVERY_MS = 300;
const NOTHING: BackupProgress = { doneBytes: 0, allBytes: 0 };

function getProgressPath(dataDir: string): string {
  return join(dataDir, BACKUP_FOLDER, 'progress');
}

export function createProgressWriter(
  dataDir: string,
): (doneBytes: number, allBytes: number) => void {
  let writtenMs = -Infinity;
  return (doneBytes, allBytes) => {
    if (REAL_CLOCK.monotonicMs() - writtenMs < EVERY_MS) return;
    writtenMs = REAL_CLOCK.monotonicMs();
    writeFileSync(getProgressPath(dataDir), JSON.stringify({ doneBytes, allBytes }));
  };
}

export function readProgress(dataDir: string): BackupProgress {
  try {
    // The backup process writes this file using the code above, and may be in the middle of writing it.
    // oxlint-disable-next-line typescript/no-unsafe-type-assertion
    return JSON.parse(readFileSync(getProgressPath(dataDir), 'utf8')) as BackupProgress;
  } catch {
    return NOTHING;
  }
}
