/** Saves this gateway's usage every five minutes, and reads the history of all gateways. */
import { randomUUID } from 'node:crypto';
import { MINUTE } from '../../../core/units.ts';
import { badField } from '../../../api/validation/field-errors.ts';
import type { Fields } from '../../../proto/codec.ts';
import type { GetUsageResponse } from '../../../proto/gen/parley/admin/v1/workspace_pb.ts';
import type { Statement } from '../../../platform/database/database.ts';
import { readNumber, readTime } from '../../../platform/database/rows.ts';
import { Job } from '../../../platform/jobs/job.ts';
import {
  countActiveUsers,
  getActiveWindowMs,
} from '../../accounts/identity/sessions/session-walk.ts';
import { USAGE_JOB } from '../contract.ts';
import { toUsagePoint } from './usage-points.ts';
import type { ServiceOptions } from '../../../platform/service/descriptor.ts';

interface UsageHistoryOptions extends ServiceOptions {
  /** Returns the number of sends in each latency bucket since this process started. */
  readonly getSendCounts: () => Promise<readonly number[]>;
}

const SAMPLE_MS = 5 * MINUTE;
const UNSAVED_MAX = 288;
const STEP_MINUTES_BY_HOURS: Readonly<Record<number, number>> = { 3: 5, 24: 15, 168: 120 };

/** Each process overwrites its own rows, so a retry cannot count a message twice. */
const SAVE: Statement = {
  name: 'usage_save',
  text: `with pruned as (delete from usage_samples where started_at < $1::timestamptz - interval '7 days')
    insert into usage_samples (started_at, run_id, send_counts, active_users)
    values ($1, $2, $3, $4)
    on conflict (started_at, run_id) do update set send_counts = excluded.send_counts,
      active_users = greatest(usage_samples.active_users, excluded.active_users)`,
};
const READ: Statement = {
  name: 'usage_read',
  text: 'select started_at, send_counts, active_users from usage_samples where started_at >= $1',
  isRead: true,
};

export class UsageHistory {
  readonly #options: UsageHistoryOptions;
  readonly #runId = randomUUID();
  /** Send counts by interval start. They accumulate while the database is unavailable. */
  readonly #unsaved = new Map<number, readonly number[]>();
  #startMs = 0;
  #countsAtStart: readonly number[] = [];
  #job: Job | undefined;
  #sampling: Promise<void> = Promise.resolve();

  constructor(options: UsageHistoryOptions) {
    this.#options = options;
  }

  start(): void {
    if (this.#job !== undefined) return;
    this.#startMs = roundDown(this.#options.clock.nowMs(), SAMPLE_MS);
    const getWaitMs = (): number => SAMPLE_MS - (this.#options.clock.nowMs() % SAMPLE_MS);
    this.#job = new Job({
      ...this.#options,
      ...USAGE_JOB,
      firstWait: getWaitMs(),
      retryMsMax: MINUTE,
      run: (): Promise<number> => this.#enqueueSample().then(getWaitMs),
    });
    this.#job.start();
  }

  async stop(): Promise<void> {
    await this.#job?.stop();
    await this.#enqueueSample({ skipsIdle: true }).catch(() => undefined);
  }

  readonly metrics = (): [] => [];

  async getUsage(request: { readonly hours: number }): Promise<Fields<GetUsageResponse>> {
    const { database, clock } = this.#options;
    const hours = request.hours || 24;
    const minutes = STEP_MINUTES_BY_HOURS[hours];
    if (minutes === undefined) throw badField('hours', 'must be 3, 24 or 168');
    // The saved history stays readable while the job retries and reports the failure.
    await this.#enqueueSample().catch(() => this.#job?.wake());
    const stepMs = minutes * MINUTE;
    const length = (hours * 60) / minutes;
    const fromMs = roundDown(clock.nowMs(), stepMs) - (length - 1) * stepMs;
    const samples = (await database.query(READ, [new Date(fromMs)])).map((row) => ({
      timeMs: roundDown(readTime(row, 'started_at'), stepMs),
      sendCounts: [row['send_counts']].flat().map(Number),
      activeUsers: row['active_users'] === null ? undefined : readNumber(row, 'active_users'),
    }));
    const points = Array.from({ length }, (_, i) => {
      const timeMs = fromMs + i * stepMs;
      return toUsagePoint(
        timeMs,
        samples.filter((sample) => sample.timeMs === timeMs),
      );
    });
    return { stepMs, points, activeWindowMs: getActiveWindowMs(this.#options.config) };
  }

  #enqueueSample({ skipsIdle = false } = {}): Promise<void> {
    this.#sampling = this.#sampling.catch(() => undefined).then(() => this.#sample(skipsIdle));
    return this.#sampling;
  }

  async #sample(skipsIdle: boolean): Promise<void> {
    const { database, clock, getSendCounts } = this.#options;
    const totals = await getSendCounts();
    const nowMs = clock.nowMs();
    const sampledMs = this.#startMs;
    const counts = totals.map((total, i) => total - (this.#countsAtStart[i] ?? 0));
    if (skipsIdle && counts.every((count) => count === 0)) return;
    this.#unsaved.set(sampledMs, counts);
    if (this.#unsaved.size > UNSAVED_MAX) this.#unsaved.delete(Math.min(...this.#unsaved.keys()));
    this.#startMs = roundDown(nowMs, SAMPLE_MS);
    if (this.#startMs !== sampledMs) this.#countsAtStart = totals;
    for (const [startMs, unsaved] of this.#unsaved) {
      // Active users cannot be counted retroactively.
      const active = startMs === sampledMs ? await countActiveUsers(this.#options) : undefined;
      await database.query(SAVE, [new Date(startMs), this.#runId, unsaved, active?.recent ?? null]);
      this.#unsaved.delete(startMs);
    }
  }
}

function roundDown(timeMs: number, stepMs: number): number {
  return timeMs - (timeMs % stepMs);
}
