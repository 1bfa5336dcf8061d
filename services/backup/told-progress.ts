/** The progress of the backup process, stored in a small file that the server reads on request. */
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { REAL_CLOCK } from '../system/real-time.ts';
import { BACKUP_FOLDER } from './open-backups.ts';

interface ToldProgress {
  readonly doneBytes: number;
  readonly allBytes: number;
}

const EVERY_MS = 300;
const NOTHING: ToldProgress = { doneBytes: 0, allBytes: 0 };

function fileOf(dataDir: string): string {
  return join(dataDir, BACKUP_FOLDER, 'progress');
}

export function progressInto(dataDir: string): (doneBytes: number, allBytes: number) => void {
  let toldMs = -Infinity;
  return (doneBytes, allBytes) => {
    if (REAL_CLOCK.monotonicMs() - toldMs < EVERY_MS) return;
    toldMs = REAL_CLOCK.monotonicMs();
    writeFileSync(fileOf(dataDir), JSON.stringify({ doneBytes, allBytes }));
  };
}

export function progressIn(dataDir: string): ToldProgress {
  try {
    // The backup process wrote this file with the code above, and may be writing it right now.
    // oxlint-disable-next-line typescript/no-unsafe-type-assertion
    return JSON.parse(readFileSync(fileOf(dataDir), 'utf8')) as ToldProgress;
  } catch {
    return NOTHING;
  }
}
