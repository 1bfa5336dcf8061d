/** Runs the process that creates or tests a backup, and tracks its progress. Only one such process runs at a time. */
import { constants } from 'node:os';
import { ParleyError, toParleyError } from '../../core/errors.ts';
import type { Fields } from '../../proto/codec.ts';
import type * as pb from '../../proto/gen/parley/admin/v1/backup_pb.ts';
import type { Backup, BackupTest } from './contract.ts';
import { runProgram } from '../system/launcher-client.ts';
import { REAL_CLOCK, REAL_TIMERS } from '../system/real-time.ts';
import { DAY } from '../../core/units.ts';
import type { BackupJob, BackupOutcome } from './backup-job.ts';
import { removeLeftovers } from './open-backups.ts';
import { startBusySignal } from './busy-signal.ts';
import { readProgress } from './backup-progress.ts';

/** Enough for a large server's file list and the conversations being compared. */
const HEAP_MB = 1024;

export interface BackupProcess {
  /** The path of the program that runs a job. */
  readonly path: string;
  /** Returns the settings and other environment variables that the program needs. */
  readonly inherited: () => Pick<BackupJob, 'settings' | 'environment'>;
}

interface BackupRequest {
  /** A location in the format of PARLEY_BACKUP_TO, or '' to use that setting. */
  readonly place: string;
  /** Same as in BackupJob. */
  readonly lastPlace?: string;
  /** True if an operator is waiting for the result. */
  readonly isAwaited: boolean;
}

export class BackupRunner {
  readonly #dataDir: string;
  readonly #process: BackupProcess;
  readonly #countRows: () => Promise<number>;
  #running: BackupJob['act'] | undefined;
  #last: BackupOutcome | undefined;

  /** `rows` returns the number of rows that the node's store has appended so far. */
  constructor(dataDir: string, backupProcess: BackupProcess, rows: () => Promise<number>) {
    this.#dataDir = dataDir;
    this.#process = backupProcess;
    this.#countRows = rows;
  }

  get running(): BackupJob['act'] | undefined {
    return this.#running;
  }

  /** Starts a job. Throws if one is already running. Any later failure is reported through the outcome. */
  start(act: BackupJob['act'], order: BackupRequest): { readonly ended: Promise<BackupOutcome> } {
    if (this.#running !== undefined)
      throw new ParleyError(
        'BACKEND_UNAVAILABLE',
        'a backup or backup test is already in progress: try again when it has finished',
      );
    this.#running = act;
    this.#last = undefined;
    return { ended: this.#run(act, order) };
  }

  getStatus(): Fields<pb.BackupWork> {
    if (this.#running !== undefined) return { running: true, ...readProgress(this.#dataDir) };
    const last = this.#last;
    if (last === undefined) return {};
    if (last.is === 'failed') return { fault: last.why };
    const test = last.is === 'tested' ? last.test : undefined;
    return { place: last.label, backup: toBackupInfo(last.backup, test) };
  }

  async #run(act: BackupJob['act'], order: BackupRequest): Promise<BackupOutcome> {
    const dataDir = this.#dataDir;
    const end = startBusySignal({
      dataDir,
      countRows: this.#countRows,
      clock: REAL_CLOCK,
      timers: REAL_TIMERS,
    });
    const outcome = await this.#runProcess(act, order);
    await end();
    await removeLeftovers(dataDir);
    this.#last = outcome;
    this.#running = undefined;
    return outcome;
  }

  async #runProcess(
    act: BackupJob['act'],
    { place, lastPlace = '', isAwaited }: BackupRequest,
  ): Promise<BackupOutcome> {
    const { PRIORITY_NORMAL, PRIORITY_BELOW_NORMAL } = constants.priority;
    const job: BackupJob = {
      act,
      place,
      lastPlace,
      ...this.#process.inherited(),
    };
    try {
      const lines = await runProgram({
        path: this.#process.path,
        input: JSON.stringify(job),
        msMax: DAY,
        heapMb: HEAP_MB,
        priority: isAwaited ? PRIORITY_NORMAL : PRIORITY_BELOW_NORMAL,
      });
      const lastLine = lines.at(-1);
      if (lastLine !== undefined) return JSON.parse(lastLine) as BackupOutcome;
      return { is: 'failed', why: 'the backup process exited before it finished' };
    } catch (error) {
      return { is: 'failed', why: toParleyError(error).message };
    }
  }
}

/** Converts a backup to the form reported to operators. */
export function toBackupInfo(backup: Backup, test: BackupTest | undefined): Fields<pb.Backup> {
  const { id: backupId, timeMs, endTimeMs, bytes, newBytes, files, users } = backup;
  return { backupId, timeMs, endTimeMs, bytes, newBytes, files, users, test };
}
