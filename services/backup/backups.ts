/**
 * Manages a server's automatic backups: their schedule, their results, and the calls that the backup process needs.
 * Backups are created and tested in a separate, low-priority process.
 */
import { readFileSync } from 'node:fs';
import { mkdir, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { ParleyError } from '../../core/errors.ts';
import { SEQUENCE_MAX, rawIdsIn } from '../../core/ids.ts';
import { gauge, type Logger, type MetricSample } from '../../core/observe.ts';
import type { Backup, BackupTest } from './contract.ts';
import { REAL_CLOCK } from '../system/real-time.ts';
import { DAY, MINUTE } from '../../core/units.ts';
import { writeWhole } from '../system/whole-file.ts';
import type { BackupJob, BackupOutcome } from './backup-job.ts';
import { BackupWork, shapeOf, type BackupProcess } from './backup-work.ts';
import { idsAfter, mustBeFew, sumsOf } from './conversation-sums.ts';
import { STORE } from './data-files.ts';
import { heldFolder } from './held-data.ts';
import { clearLeftOver, openBackups } from './open-backups.ts';
import type { AdminHandlers } from '../admin/admin-calls.ts';
import type { BrokerJournal } from '../consumers/broker-queries.ts';
import type { BackupSettings } from './backup-node.ts';

export type BackupHandlers = Pick<
  AdminHandlers,
  | 'listBackups'
  | 'startBackup'
  | 'startBackupAt'
  | 'getBackupWork'
  | 'holdData'
  | 'releaseData'
  | 'listConversationIds'
  | 'sumMessages'
>;

interface BackupsParts {
  readonly config: BackupSettings;
  /** The environment, which may hold the credentials for a bucket. */
  readonly env: Readonly<Record<string, string | undefined>>;
  readonly backupProcess: BackupProcess;
  readonly cluster: { readonly shards: number };
  readonly store: {
    /** Creates a point-in-time copy of the store's files in another directory. */
    hold(to: string): Promise<void>;
    /** Waits for the given per-shard indexes, then adds the log segments created since `hold`. */
    holdThrough(to: string, indexes: readonly number[]): Promise<void>;
    /** Returns the number of rows appended since startup. */
    rows(): Promise<number>;
  };
  /** Created on first use. */
  readonly journal: () => Promise<BrokerJournal>;
  readonly log: Logger;
}

/** The state that persists across server restarts. */
interface Known {
  readonly triedMs: number;
  /** Empty if the last attempt succeeded. */
  readonly fault: string;
  readonly newest: Backup | undefined;
  /** The backup's location, or '' if unknown. */
  readonly place: string;
  readonly test: BackupTest | undefined;
}

const FILE = 'backups.json';
const LOOK_MS = 10_000;
const AGAIN_MS: number = 10 * MINUTE;
const TEST_MS: number = DAY;
const UNKNOWN: Known = { triedMs: 0, fault: '', newest: undefined, place: '', test: undefined };

export class Backups implements BackupHandlers {
  readonly #parts: BackupsParts;
  readonly #isOn: boolean;
  readonly #work: BackupWork;
  #known: Known;
  #timer: NodeJS.Timeout | undefined;
  #isStopped = false;

  constructor(parts: BackupsParts) {
    this.#parts = parts;
    this.#isOn = !parts.config.backupTo.isEmpty();
    this.#work = new BackupWork(parts.config.dataDir, parts.backupProcess, () =>
      parts.store.rows(),
    );
    this.#known = knownIn(parts.config.dataDir);
  }

  start(): void {
    void clearLeftOver(this.#parts.config.dataDir);
    if (!this.#isOn) return;
    this.#timer = setInterval(() => this.#look(), Math.min(LOOK_MS, this.#parts.config.backupMs));
    this.#timer.unref();
  }

  /** A running backup process exits along with the server. */
  stop(): void {
    this.#isStopped = true;
    clearInterval(this.#timer);
    this.#timer = undefined;
  }

  metrics(): readonly MetricSample[] {
    const { newest, fault, test } = this.#known;
    if (!this.#isOn) return [];
    const samples = [
      gauge('parley_backup_failed', '1 if the last backup attempt failed', fault ? 1 : 0),
      gauge('parley_backup_test_failed', '1 if the last backup test failed', test?.fault ? 1 : 0),
    ];
    if (newest === undefined) return samples;
    const ageSeconds = (REAL_CLOCK.nowMs() - newest.timeMs) / 1000;
    return [
      ...samples,
      gauge('parley_backup_age_seconds', 'Age of the latest backup', ageSeconds),
      gauge('parley_backup_bytes', 'Size of the data in the latest backup', newest.bytes),
    ];
  }

  readonly listBackups: BackupHandlers['listBackups'] = async () => {
    const { config } = this.#parts;
    const { fault, triedMs } = this.#known;
    if (!this.#isOn) return {};
    const backups = await openBackups(this.#parts, '');
    const found = (await backups.all()).backups.toReversed();
    return {
      place: backups.label,
      periodMs: config.backupMs,
      backups: await Promise.all(
        found.map(async (backup, i) =>
          shapeOf(backup, (await backups.testOf(backup)) ?? (i === 0 ? this.#untested : undefined)),
        ),
      ),
      making: this.#work.running === 'make',
      fault,
      faultTimeMs: fault === '' ? 0 : triedMs,
    };
  };

  readonly startBackup: BackupHandlers['startBackup'] = async ({ test }) => {
    if (!this.#isOn)
      throw new ParleyError(
        'BAD_FIELD',
        'specify a backup location, or set PARLEY_BACKUP_TO and restart the server',
      );
    this.#begin(test ? 'test' : 'make', true);
    return {};
  };

  readonly startBackupAt: BackupHandlers['startBackupAt'] = async ({ place, test }) => {
    // Reject an invalid location immediately.
    await openBackups(this.#parts, place);
    void this.#work.begin(test ? 'test' : 'make', { place, isAwaited: true }).ended;
    return {};
  };

  readonly getBackupWork: BackupHandlers['getBackupWork'] = async () => this.#work.told();

  readonly holdData: BackupHandlers['holdData'] = async () => {
    const { config, store, cluster } = this.#parts;
    const directory = heldFolder(config.dataDir);
    const to = join(directory, STORE);
    await rm(directory, { recursive: true, force: true });
    await mkdir(to, { recursive: true, mode: 0o700 });
    await store.hold(to);
    const timeMs = REAL_CLOCK.nowMs();
    await store.holdThrough(to, await this.#reached(cluster));
    return { directory, timeMs };
  };

  readonly releaseData: BackupHandlers['releaseData'] = async () => {
    await rm(heldFolder(this.#parts.config.dataDir), { recursive: true, force: true });
    return {};
  };

  readonly listConversationIds: BackupHandlers['listConversationIds'] = async ({ shard, after }) =>
    idsAfter(await this.#parts.journal(), shard, after);

  readonly sumMessages: BackupHandlers['sumMessages'] = async ({ conversations, through }) => {
    const ids = rawIdsIn(conversations);
    mustBeFew(ids);
    const standing = await this.#parts.journal();
    return {
      conversations: await Promise.all(ids.map((id, i) => sumsOf(standing, id, through[i]))),
    };
  };

  /** The last test, including the reason, if that test could not be run. Otherwise undefined. */
  get #untested(): BackupTest | undefined {
    const { test } = this.#known;
    return test?.conversations === -1 ? test : undefined;
  }

  /**
   * Returns, for each shard, the index up to which other nodes have acknowledged messages so far. A standalone node
   * already knows this, unless its logs are on an engine.
   */
  async #reached({ shards }: BackupsParts['cluster']): Promise<readonly number[]> {
    const { clusterNodes, logUrl } = this.#parts.config;
    if (clusterNodes.length === 0 && logUrl.isEmpty()) return [];
    const standing = await this.#parts.journal();
    const asked = Array.from({ length: shards }, (_, shard) =>
      standing.changes(shard, SEQUENCE_MAX),
    );
    return (await Promise.all(asked)).map(({ through }) => through);
  }

  #look(): void {
    if (this.#work.running !== undefined) return;
    const { backupMs } = this.#parts.config;
    const { triedMs, fault, newest, test } = this.#known;
    const nowMs = REAL_CLOCK.nowMs();
    const waitMs = fault === '' ? backupMs : Math.min(backupMs, AGAIN_MS);
    const isTestDue = newest !== undefined && Math.abs(nowMs - (test?.timeMs ?? 0)) >= TEST_MS;
    if (isTestDue) this.#begin('test');
    // The absolute value handles a clock that ran ahead and was corrected.
    else if (Math.abs(nowMs - triedMs) >= waitMs) this.#begin('make');
  }

  #begin(act: BackupJob['act'], isAwaited = false): void {
    const begunMs = REAL_CLOCK.nowMs();
    // An operator may want to start over in an empty location.
    const lastPlace = isAwaited ? '' : this.#known.place;
    const { ended } = this.#work.begin(act, { place: '', lastPlace, isAwaited });
    void ended.then((outcome) => this.#note(act, outcome, begunMs));
  }

  #note(act: BackupJob['act'], outcome: BackupOutcome, begunMs: number): void {
    // A backup that is interrupted by shutdown does not count as a failure, because it runs again at the next startup.
    if (this.#isStopped && outcome.is === 'failed') return;
    const { log, config } = this.#parts;
    const known = this.#known;
    if (outcome.is === 'made') {
      const { backup, label: place } = outcome;
      const { bytes, newBytes, files } = backup;
      log.info('backup created', { backup: backup.id, bytes, newBytes, files });
      this.#known = { ...known, triedMs: begunMs, fault: '', newest: backup, place };
    } else if (outcome.is === 'tested') {
      const { backup, test } = outcome;
      const { fault: cause, conversations, compared } = test;
      const told = { backup: backup.id, conversations, compared };
      if (cause === '') log.info('the latest backup passed its restore test', told);
      else log.error('the latest backup failed its test', { ...told, cause });
      this.#known = { ...known, test };
    } else if (act === 'make') {
      log.error('backup failed', { cause: outcome.why });
      this.#known = { ...known, triedMs: begunMs, fault: outcome.why };
    } else {
      log.error('the latest backup could not be tested', { cause: outcome.why });
      const nothing = { conversations: -1, messages: 0, compared: 0 };
      this.#known = { ...known, test: { ...nothing, timeMs: begunMs, fault: outcome.why } };
    }
    writeWhole(join(config.dataDir, FILE), `${JSON.stringify(this.#known)}\n`);
  }
}

function knownIn(dataDir: string): Known {
  try {
    // The file was written by this class. If it is missing or damaged, the next backup simply runs immediately.
    // oxlint-disable-next-line typescript/no-unsafe-type-assertion
    const known = JSON.parse(readFileSync(join(dataDir, FILE), 'utf8')) as Partial<Known>;
    return { ...UNKNOWN, ...known };
  } catch {
    return UNKNOWN;
  }
}
