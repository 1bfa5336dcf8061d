/**
 * Maintains the configured index, and moves searches to it from the previous one. The previous index stays current and
 * serves searches until the target has caught up. It is removed once no node uses it. A restarted node derives the
 * state of the switch from the indexes.
 */
import type { Timers } from '../../../core/clock.ts';
import { toParleyError } from '../../../core/errors.ts';
import { gauge, type Logger, type MetricSample } from '../../../core/monitoring/observe.ts';
import { Job } from '../../../platform/jobs/job.ts';
import { type SearchIndex, INDEX_SWITCH_JOB } from './contract.ts';

interface IndexSwitchOptions {
  readonly target: SearchIndex;
  /** The indexes that may exist from an earlier configuration. The first one that exists serves searches. */
  readonly others: readonly SearchIndex[];
  /** Migrates the search schema. */
  readonly prepare: () => Promise<void>;
  readonly timers: Timers;
  readonly log: Logger;
}

const CHECK_MS = 2_000;
/** After a database outage, all heartbeats have expired. Live workers renew theirs within this many checks. */
const UNUSED_CHECKS_MIN = 4;

export class IndexSwitch {
  readonly #options: IndexSwitchOptions;
  readonly #job: Job;
  /** The other indexes that still exist. */
  #obsolete: readonly SearchIndex[] = [];
  #serving: SearchIndex | undefined;
  #unusedChecks = 0;
  #lastError = '';

  constructor(options: IndexSwitchOptions) {
    this.#options = options;
    this.#job = new Job({ ...options, ...INDEX_SWITCH_JOB, run: () => this.#runCheck() });
  }

  start(): void {
    this.#job.start();
  }

  get lagMs(): number | undefined {
    return this.#serving?.lagMs;
  }

  /** Empty if the last check succeeded. */
  get lastError(): string {
    return this.#lastError;
  }

  async getServingIndex(): Promise<SearchIndex> {
    if (this.#serving !== undefined) return this.#serving;
    const { target, others } = this.#options;
    const exists = await Promise.all(others.map((index) => index.exists()));
    if (this.#serving === undefined) this.#obsolete = others.filter((_, i) => exists[i]);
    this.#serving ??= this.#obsolete[0] ?? target;
    return this.#serving;
  }

  metrics(): readonly MetricSample[] {
    const switching = '1 until the previous search index has been replaced and deleted';
    const failing = '1 if the last attempt to open, create or delete a search index failed';
    return [
      gauge('parley_search_switching', switching, this.#obsolete.length > 0 ? 1 : 0),
      gauge('parley_search_engine_failing', failing, this.#lastError === '' ? 0 : 1),
    ];
  }

  async stop(): Promise<void> {
    await this.#job.stop();
    const { target, others } = this.#options;
    await Promise.all([target, ...others].map((index) => index.stopIndexing()));
  }

  async #runCheck(): Promise<number> {
    try {
      await this.#advance();
      this.#lastError = '';
      return CHECK_MS;
    } catch (thrown) {
      this.#lastError = toParleyError(thrown).message;
      this.#unusedChecks = 0;
      throw thrown;
    }
  }

  async #advance(): Promise<void> {
    const { target, prepare, log } = this.#options;
    await prepare();
    const serving = await this.getServingIndex();
    if (serving === target) {
      await target.maintain();
      return this.#removeObsolete();
    }
    // An outage of either engine must not hold up the other.
    const [next, previous] = await Promise.allSettled([target.maintain(), serving.maintain()]);
    if (next.status === 'rejected') throw next.reason;
    if (await target.isCaughtUp()) {
      this.#serving = target;
      log.info('switched the search index', { from: serving.name, to: target.name });
      await serving.stopIndexing();
    } else if (previous.status === 'rejected') throw previous.reason;
  }

  async #removeObsolete(): Promise<void> {
    const [index, ...rest] = this.#obsolete;
    if (index === undefined) return;
    this.#unusedChecks = (await index.isInUse()) ? 0 : this.#unusedChecks + 1;
    if (this.#unusedChecks < UNUSED_CHECKS_MIN) return;
    await index.remove();
    this.#options.log.info('deleted the previous search index', { index: index.name });
    this.#obsolete = rest;
    this.#unusedChecks = 0;
  }
}
