/**
 * Decides when a backup or test is due, and remembers the results. In a cluster, the destination is the shared record:
 * a node that finds a recent backup there adopts it, so no node has to be elected or replaced.
 */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Clock } from '../../../core/clock.ts';
import { gauge, type Logger, type MetricSample } from '../../../core/monitoring/observe.ts';
import { DAY, MINUTE } from '../../../core/units.ts';
import { computeBackoffMs } from '../../../core/portable/backoff.ts';
import { writeFileAtomic } from '../../../platform/system/atomic-write.ts';
import { withoutLists, type BackupOutcome } from './backup-job.ts';
import type { BackupSettings } from './backup-node.ts';
import type { BackupStore } from './store/backup-store.ts';
import { getTotalBytes, type Backup, type BackupTest } from './contract.ts';

export type BackupAct = 'make' | 'test';

/** The state that persists across server restarts. */
interface BackupState {
  /** By this node's clock, like `testedMs`. */
  readonly triedMs: number;
  /** The layout at the last attempt. */
  readonly layout: string;
  /** Empty if the last attempt succeeded. */
  readonly fault: string;
  readonly newest: Backup | undefined;
  /** The backup's location, or '' if unknown. */
  readonly place: string;
  readonly test: BackupTest | undefined;
  readonly testedMs: number;
  /** Identifies the last test that this node saw at the destination. */
  readonly seenTestMs: number;
  /** The work in progress. At startup, it is work that the server did not survive. */
  readonly running: Attempt | undefined;
  /** How many attempts in a row the server did not survive. */
  readonly crashes: Readonly<Record<BackupAct, number>>;
}

interface ScheduleOptions {
  readonly config: Pick<BackupSettings, 'dataDir' | 'backupMs'>;
  readonly cluster: { readonly epoch: number };
  /** Returns the current `Backup.layout`. */
  readonly getLayout: () => string;
  readonly clock: Clock;
  readonly log: Logger;
}

interface Attempt {
  readonly act: BackupAct;
  readonly begunMs: number;
  readonly layout: string;
  readonly isAwaited: boolean;
}

const FILE = 'backups.json';
const RETRY_MS: number = 10 * MINUTE;
const CRASHES_MAX = 3;
const TEST_MS: number = DAY;
/** Work that cannot be tried for this long counts as failed. */
const POSTPONED_MS_MAX: number = 5 * MINUTE;
const UNKNOWN: BackupState = {
  triedMs: 0,
  layout: '',
  fault: '',
  newest: undefined,
  place: '',
  test: undefined,
  testedMs: 0,
  seenTestMs: 0,
  running: undefined,
  crashes: { make: 0, test: 0 },
};

export class BackupSchedule {
  readonly #options: ScheduleOptions;
  /** The monotonic time at which each act was first postponed. */
  readonly #postponedMs = new Map<BackupAct, number>();
  #state: BackupState;

  constructor(options: ScheduleOptions) {
    this.#options = options;
    this.#state = readState(options.config.dataDir);
  }

  get state(): BackupState {
    return this.#state;
  }

  get due(): BackupAct | undefined {
    const { config, clock, getLayout } = this.#options;
    const { triedMs, layout, fault, newest, test, testedMs } = this.#state;
    const nowMs = clock.nowMs();
    // A time in the future means that the clock has been set back, by an unknown amount.
    const hasPassed = (sinceMs: number, waitMs: number): boolean =>
      nowMs < sinceMs || nowMs - sinceMs >= waitMs;
    // `restore --at` cannot reach the time between a move or split and the next backup.
    if (![layout, ''].includes(getLayout())) return 'make';
    const getRetryMs = (act: BackupAct, usualMs: number): number => {
      const excess = this.#state.crashes[act] - CRASHES_MAX;
      return excess < 0 ? usualMs : computeBackoffMs(excess, RETRY_MS, DAY);
    };
    const isBackupDue = hasPassed(
      triedMs,
      fault ? getRetryMs('make', Math.min(config.backupMs, RETRY_MS)) : config.backupMs,
    );
    const isTestDue =
      newest !== undefined &&
      hasPassed(testedMs, test?.conversations === -1 ? getRetryMs('test', RETRY_MS) : TEST_MS);
    if (isTestDue && nowMs >= triedMs) return 'test';
    return isBackupDue ? 'make' : undefined;
  }

  /** Call this before work starts, and without an attempt when the work has ended or the server stops. */
  setRunning(running?: Attempt): void {
    if (running !== this.#state.running) this.#tryUpdate({ running });
  }

  /** Call this at startup. Work that keeps crashing the server would otherwise run again after every restart. */
  countCrash(): void {
    const { running, crashes } = this.#state;
    if (running === undefined) return;
    const { act, layout } = running;
    const count = crashes[act] + 1;
    this.#tryUpdate({ running: undefined, crashes: { ...crashes, [act]: count } });
    if (count < CRASHES_MAX) return;
    const fault = `the server ended unexpectedly during the last ${count} attempts: check that it has enough memory`;
    this.#options.log.error('a backup or backup test keeps failing', { act, cause: fault });
    const timeMs = this.#options.clock.nowMs();
    const test = { conversations: -1, messages: 0, compared: 0, timeMs, fault };
    this.#tryUpdate(
      act === 'make' ? { triedMs: timeMs, layout, fault } : { test, testedMs: timeMs },
    );
  }

  /** Notes that due work cannot be tried now. Returns false once that has lasted too long. */
  postpone(act: BackupAct): boolean {
    const nowMs = this.#options.clock.monotonicMs();
    const sinceMs = this.#postponedMs.get(act) ?? nowMs;
    this.#postponedMs.set(act, sinceMs);
    return nowMs - sinceMs < POSTPONED_MS_MAX;
  }

  /** Call this when nothing is due. */
  resetPostponed(): void {
    this.#postponedMs.clear();
  }

  /** Whether a later backup or test by another node could clear a problem that this node reports. */
  get hasProblem(): boolean {
    const { fault, test, newest } = this.#state;
    return Boolean(fault || test?.fault || newest?.gaps?.length || newest?.warnings?.length);
  }

  metrics(): readonly MetricSample[] {
    const { newest, fault, test } = this.#state;
    const samples = [
      gauge('parley_backup_failed', '1 if the last backup attempt failed', fault ? 1 : 0),
      gauge('parley_backup_test_failed', '1 if the last backup test failed', test?.fault ? 1 : 0),
    ];
    if (newest === undefined) return samples;
    const ageSeconds = Math.max(0, this.#options.clock.nowMs() - newest.timeMs) / 1000;
    const gaps = newest.gaps?.length ?? 0;
    return [
      ...samples,
      gauge('parley_backup_age_seconds', 'Age of the latest backup', ageSeconds),
      gauge('parley_backup_bytes', 'Size of the data in the latest backup', getTotalBytes(newest)),
      gauge('parley_backup_gaps', 'Kinds of data that the latest backup lacks', gaps),
    ];
  }

  /** Takes over the results that other nodes have recorded at the destination. */
  async adopt(backups: BackupStore): Promise<void> {
    const { epoch } = this.#options.cluster;
    const known = this.#state;
    const [newest, test] = await Promise.all([
      backups.readNewest(epoch),
      backups.readNewestTest(epoch),
    ]);
    if (newest?.key !== backups.key.name || newest.stores === undefined) return;
    // This node has recorded a result in the meantime, which may be newer.
    if (known !== this.#state) return;
    const nowMs = this.#options.clock.nowMs();
    // Whatever the other node's clock shows, its work came after the last known success and before now.
    const toOwnTime = (timeMs: number, lastMs: number): number =>
      Math.min(nowMs, Math.max(timeMs, lastMs));
    if (newest.id !== known.newest?.id) {
      this.#postponedMs.delete('make');
      this.#update({
        triedMs: toOwnTime(newest.timeMs, known.fault ? 0 : known.triedMs),
        layout: newest.layout ?? known.layout,
        ...{ fault: '', newest: withoutLists(newest), place: backups.label },
      });
    }
    if (test !== undefined && test.timeMs !== known.seenTestMs) {
      this.#postponedMs.delete('test');
      const testedMs = toOwnTime(test.timeMs, known.testedMs);
      this.#update({ test, testedMs, seenTestMs: test.timeMs });
    }
  }

  record(outcome: BackupOutcome, { act, begunMs, layout, isAwaited }: Attempt): void {
    const { log, clock } = this.#options;
    const { crashes } = this.#state;
    if (crashes[act] > 0) this.#tryUpdate({ crashes: { ...crashes, [act]: 0 } });
    if (outcome.is !== 'failed') this.#postponedMs.delete(act);
    else if ((outcome.isBlocked === true || act === 'test') && (isAwaited || this.postpone(act)))
      return log.info('a backup or backup test could not run yet', { cause: outcome.why });
    if (outcome.is === 'made') {
      const { backup, label: place } = outcome;
      const { newBytes, files, gaps = [] } = backup;
      const bytes = getTotalBytes(backup);
      log.info('backup created', { backup: backup.id, bytes, newBytes, files });
      for (const cause of backup.warnings ?? [])
        log.warn('the backup succeeded with a warning', { backup: backup.id, cause });
      for (const cause of gaps) log.error('the backup is incomplete', { backup: backup.id, cause });
      // The failed test of an incomplete backup would otherwise be reported until the next daily test.
      const { newest, test } = this.#state;
      if (test?.fault && newest?.gaps?.length && gaps.length === 0) this.#update({ testedMs: 0 });
      this.#update({ triedMs: begunMs, layout, fault: '', newest: backup, place });
    } else if (outcome.is === 'tested') {
      const { backup, test } = outcome;
      const { fault: cause, conversations, compared } = test;
      const fields = { backup: backup.id, conversations, compared };
      if (cause === '') log.info('the latest backup passed its restore test', fields);
      else log.error('the latest backup failed its test', { ...fields, cause });
      this.#update({ test, testedMs: clock.nowMs() });
    } else if (outcome.is === 'failed' && act === 'make') {
      log.error('backup failed', { cause: outcome.why });
      this.#update({ triedMs: begunMs, layout, fault: outcome.why });
    } else if (outcome.is === 'failed') {
      log.error('the latest backup could not be tested', { cause: outcome.why });
      const nothing = { conversations: -1, messages: 0, compared: 0 };
      const test = { ...nothing, timeMs: begunMs, fault: outcome.why };
      this.#update({ test, testedMs: clock.nowMs() });
    }
  }

  /** A full disk must not prevent a backup, a start or a shutdown. */
  #tryUpdate(change: Partial<BackupState>): void {
    try {
      this.#update(change);
    } catch (error) {
      this.#options.log.warn('the backup state could not be saved', { cause: String(error) });
    }
  }

  #update(change: Partial<BackupState>): void {
    this.#state = { ...this.#state, ...change };
    writeFileAtomic(join(this.#options.config.dataDir, FILE), `${JSON.stringify(this.#state)}\n`);
  }
}

/** Makes a restored server report it if this location is later empty, instead of creating it again. */
export function rememberLocation(dataDir: string, place: string): void {
  writeFileAtomic(join(dataDir, FILE), `${JSON.stringify({ ...UNKNOWN, place })}\n`);
}

function readState(dataDir: string): BackupState {
  try {
    // The cast is safe because this class wrote the file. If it is missing or damaged, the next backup simply runs
    // immediately.
    // oxlint-disable-next-line typescript/no-unsafe-type-assertion
    const known = JSON.parse(readFileSync(join(dataDir, FILE), 'utf8')) as Partial<BackupState>;
    const testedMs = known.test?.timeMs ?? 0;
    return { ...UNKNOWN, testedMs, seenTestMs: testedMs, ...known };
  } catch {
    return UNKNOWN;
  }
}
