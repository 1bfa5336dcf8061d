/**
 * Spreads a node's `allowsStandby` reads over hot standbys. The reads of an interval form a round, which takes the
 * primary's WAL position and then runs in one transaction on a standby that has replayed it. Callers therefore never see
 * lag (docs/decisions/0122-standby-reads-wait-for-replay.md).
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { computeBackoffMs } from '../../core/portable/backoff.ts';
import type { Diagnosis } from '../../core/monitoring/diagnosis.ts';
import { ParleyError, retryError, toParleyError } from '../../core/errors.ts';
import {
  counter,
  gauge,
  NOOP_LOGGER,
  type Logger,
  type MetricSample,
} from '../../core/monitoring/observe.ts';
import { parseStandbyUrls } from '../../core/postgres-hosts.ts';
import { runInWorkContext } from '../system/work-context.ts';
import { CallBatcher } from './call-batcher.ts';
import { Database, type Row, type Statement, type Value } from './database.ts';
import { mergeReads, type Read } from './merged-reads.ts';
import { PrimaryFallback } from './primary-fallback.ts';
import {
  DIVERGED,
  LAG_MS_MAX,
  RECHECK_MS,
  Standby,
  STANDBY_SETTING,
  StandbyError,
} from './standby.ts';
import {
  getPositionIntervalMs,
  includesTransactions,
  readPrimaryPosition,
  type PrimaryPosition,
} from './wal-position.ts';

interface StandbyUrls {
  readonly primaryUrl: string;
  readonly standbyUrl: string;
}

interface Member {
  readonly standby: Standby;
  isUsable: boolean;
  /** The earliest time of the next check. */
  checkMs: number;
  problem?: Diagnosis | undefined;
}

interface Round {
  readonly position: PrimaryPosition;
  /** Has no rows for the reads that no standby served. */
  readonly results: Promise<ReadonlyMap<Read, readonly Row[] | undefined>>;
}

const FIRST_PAUSE_MS = 5;
const PAUSE_MS_MAX = 200;
/** Leaves time for the attempt that excludes a lagging standby. */
const WAIT_MS_MAX = LAG_MS_MAX + 2 * PAUSE_MS_MAX;
/** Further mergeable reads are rejected. The others come from background tasks, which wait for their results. */
const PENDING_MAX = 10_000;

export class StandbyReads {
  readonly #primary: Database;
  /** A caller that needs only the position adds undefined. */
  readonly #rounds: CallBatcher<Read | undefined, Round>;
  readonly #fallback: PrimaryFallback;
  readonly #members: readonly Member[];
  readonly #log: Logger;
  #turn = 0;
  #pendingCount = 0;
  #readCount = 0;
  #fallbackCount = 0;
  #isStopped = false;

  constructor(
    { primaryUrl, standbyUrl }: StandbyUrls,
    log: Logger,
    countNodes: () => number = () => 1,
  ) {
    const parsed = parseStandbyUrls(standbyUrl);
    if ('problem' in parsed) throw new ParleyError('BAD_FIELD', parsed.problem);
    this.#log = log;
    this.#primary = new Database({
      target: { url: primaryUrl },
      poolMax: 1,
      queryDeadlineMs: LAG_MS_MAX,
      connectDeadlineMs: LAG_MS_MAX,
    });
    this.#fallback = new PrimaryFallback(primaryUrl, countNodes);
    this.#rounds = new CallBatcher({
      sizeMax: Infinity,
      get intervalMs() {
        return getPositionIntervalMs(countNodes());
      },
      // The first caller must not be charged for the whole round.
      run: (reads) => runInWorkContext({ owner: '' }, () => this.#startRound(reads)),
    });
    this.#members = parsed.urls.map((url) => ({
      standby: new Standby(url),
      isUsable: false,
      checkMs: 0,
    }));
  }

  /** Returns undefined if the caller must read from the primary. Only a read with `mergeTypes` can reject. */
  async read(statement: Statement, values: readonly Value[]): Promise<readonly Row[] | undefined> {
    this.#startDueChecks();
    const isMergeable = statement.mergeTypes !== undefined;
    if (isMergeable && this.#pendingCount >= PENDING_MAX)
      throw retryError(
        'OVERLOADED',
        'too many database reads are pending: check the PostgreSQL standbys, and try again',
      );
    const read = { statement, values };
    this.#pendingCount++;
    try {
      const rows = await this.#read(read).catch((thrown: unknown) => {
        // Without the primary's position, no standby is known to be current.
        for (const member of this.#members) if (member.isUsable) this.#exclude(member, thrown);
        return undefined;
      });
      if (rows !== undefined) {
        this.#readCount++;
        return rows;
      }
      this.#fallbackCount++;
      return isMergeable ? await this.#fallback.read(read) : undefined;
    } finally {
      this.#pendingCount--;
    }
  }

  /** Checks every standby now. Returns undefined if all are usable. */
  async check(): Promise<Diagnosis | undefined> {
    await Promise.all(this.#members.map((member) => this.#check(member)));
    const problems = this.#members.flatMap(({ standby, problem }) =>
      problem === undefined ? [] : [{ ...problem, host: standby.host }],
    );
    if (problems.length === 0) return undefined;
    return {
      cause: problems.map(({ host, cause }) => `${host} is not used, because ${cause}`).join('; '),
      fix: [...new Set(problems.map(({ fix }) => fix))].join('; '),
      isUsable: true,
    };
  }

  metrics(): readonly MetricSample[] {
    // An idle node would otherwise keep reporting a standby that has recovered.
    this.#startDueChecks();
    const excluded = this.#members.filter(({ problem }) => problem !== undefined);
    return [
      counter(
        'parley_standby_reads_total',
        'Reads that a PostgreSQL standby served',
        this.#readCount,
      ),
      counter(
        'parley_standby_fallbacks_total',
        'Reads that used the primary because no PostgreSQL standby could serve them',
        this.#fallbackCount,
      ),
      gauge(
        'parley_standbys_excluded',
        'PostgreSQL standbys that are not used because of lag or a failure',
        excluded.length,
      ),
    ];
  }

  async stop(): Promise<void> {
    this.#isStopped = true;
    await Promise.all([
      this.#primary.stop(),
      this.#fallback.stop(),
      ...this.#members.map(({ standby }) => standby.stop()),
    ]);
  }

  async #read(read: Read): Promise<readonly Row[] | undefined> {
    if (!this.#members.some(({ isUsable }) => isUsable)) return undefined;
    const { position, results } = await this.#rounds.add(read);
    const rows = (await results).get(read);
    return rows === undefined || (await this.#isAhead(rows, position)) ? undefined : rows;
  }

  async #readPosition(): Promise<PrimaryPosition> {
    return (await this.#rounds.add(undefined)).position;
  }

  async #startRound(inputs: readonly (Read | undefined)[]): Promise<Round> {
    const position = await readPrimaryPosition(this.#primary);
    const reads = inputs.filter((read) => read !== undefined);
    return { position, results: this.#runOnStandby(reads, position) };
  }

  async #runOnStandby(reads: readonly Read[], needed: PrimaryPosition): Round['results'] {
    const results = new Map<Read, readonly Row[] | undefined>();
    if (reads.length === 0) return results;
    const merged = mergeReads(reads);
    const endMs = performance.now() + WAIT_MS_MAX;
    const first = this.#turn++;
    for (let attempt = 0; performance.now() < endMs; attempt++) {
      const usable = this.#members.filter(({ isUsable }) => isUsable);
      const member = usable[(first + attempt) % usable.length];
      if (member === undefined) break;
      const result = await member.standby
        .read(needed, merged)
        .catch((thrown: unknown) => this.#exclude(member, thrown));
      if (result !== undefined) {
        for (const [i, group] of merged.entries()) {
          const rows = result.rows[i];
          const own = rows && group.split(rows);
          for (const [call, read] of group.reads.entries()) results.set(read, own?.[call]);
        }
        break;
      }
      await sleep(computeBackoffMs(attempt, FIRST_PAUSE_MS, PAUSE_MS_MAX));
    }
    return results;
  }

  /**
   * A standby shows a commit while the primary still waits for a synchronous standby. A cache that such a row invalidated
   * would be refilled with the old row from the primary.
   */
  async #isAhead(rows: readonly Row[], before: PrimaryPosition): Promise<boolean> {
    const xids = rows.flatMap((row) => ('xmin' in row ? [Number(row['xmin'])] : []));
    if (includesTransactions(before.snapshot, xids)) return false;
    return !includesTransactions((await this.#readPosition()).snapshot, xids);
  }

  #startDueChecks(): void {
    for (const member of this.#members)
      if (!member.isUsable && performance.now() >= member.checkMs) void this.#check(member);
  }

  async #check(member: Member): Promise<void> {
    const { standby } = member;
    member.checkMs = Infinity;
    try {
      const needed = await this.#readPosition();
      let result;
      // `read` throws once the lag exceeds its limit.
      while (!(result = await standby.read(needed, []))) await sleep(PAUSE_MS_MAX);
      // A copy of the primary's disk has the same identifier and timeline.
      if (result.lsn > (await this.#readPosition()).lsn) throw new StandbyError(DIVERGED);
      if (member.problem !== undefined)
        this.#log.info('a PostgreSQL standby is used again', { host: standby.host });
      member.problem = undefined;
      member.isUsable = true;
    } catch (thrown) {
      this.#exclude(member, thrown);
    }
  }

  #exclude(member: Member, thrown: unknown): undefined {
    const problem =
      thrown instanceof StandbyError
        ? thrown.diagnosis
        : {
            cause: `the primary's WAL position is unknown (${toParleyError(thrown).message})`,
            fix: 'check the primary',
          };
    const { cause, fix } = problem;
    if (cause !== member.problem?.cause && !this.#isStopped)
      this.#log.warn('a PostgreSQL standby is not used', { host: member.standby.host, cause, fix });
    member.problem = problem;
    member.isUsable = false;
    member.checkMs = performance.now() + RECHECK_MS;
    return undefined;
  }
}

/** Tests the standbys for `parley doctor`. */
export async function checkStandbys(urls: StandbyUrls): Promise<Diagnosis | undefined> {
  if (urls.primaryUrl === '')
    return {
      cause: 'the embedded database has no standbys',
      fix: `set PARLEY_POSTGRES_URL, or remove ${STANDBY_SETTING}`,
    };
  const standbys = new StandbyReads(urls, NOOP_LOGGER);
  try {
    return await standbys.check();
  } finally {
    await standbys.stop();
  }
}
