/**
 * Collects one virtual user's observations by period, and passes them to the summary. k6's own metrics would give the
 * summary only percentiles, which cannot be merged, so the observations travel as JSON in the names of checks.
 */
import { check } from 'k6';
import exec from 'k6/execution';
import { getBucket } from '../../load/histogram.ts';
import { TIMEOUT_MS } from '../run/environment.ts';
import { describeError, type ApiError } from '../run/failures.ts';
import { addTo, type CountName, type Observations } from './observations.ts';
import type { Period } from './schedule.ts';

export interface Entry extends Observations {
  /** An index into the run's periods. */
  readonly period: number;
}

const PREFIX = 'observations ';
const CAUSES_MAX = 10;
const CAUSE_LENGTH_MAX = 240;

/** Returns undefined if the check is an error message. */
export function parseEntry(checkName: string): Entry | undefined {
  return checkName.startsWith(PREFIX)
    ? (JSON.parse(checkName.slice(checkName.indexOf('{'))) as Entry)
    : undefined;
}

export class Recorder {
  readonly #ends: readonly number[];
  readonly #entries = new Map<number, Entry>();
  readonly #onFinished: (entry: Entry) => void;
  #finished = 0;
  #published = 0;

  constructor(periods: readonly Period[], startMs: number, onFinished: (entry: Entry) => void) {
    this.#ends = periods.map(({ endMs }) => startMs + endMs);
    this.#onFinished = onFinished;
  }

  getPeriod(timeMs: number): number {
    const period = this.#ends.findIndex((endMs) => timeMs < endMs);
    return period === -1 ? this.#ends.length - 1 : period;
  }

  count(name: CountName, timeMs: number = Date.now(), by = 1): void {
    addTo(this.#getEntry(this.getPeriod(timeMs)).counts, name, by);
  }

  /** Records the time since `dueMs`, in the period of `dueMs`. */
  recordDelay(histogram: 'latency' | 'lag', dueMs: number, count = 1): void {
    const bucket = getBucket((Date.now() - dueMs) * 1000);
    addTo(this.#getEntry(this.getPeriod(dueMs))[histogram], bucket, count);
  }

  recordCause(error: ApiError, timeMs: number = Date.now()): void {
    const { causes } = this.#getEntry(this.getPeriod(timeMs));
    // Addresses and IDs would make every message distinct.
    const cause = describeError(error)
      .replace(/(tcp )\S+: /, '$1')
      .replace(/\b(cnv|usr)_\w+/g, '$1_…')
      .slice(0, CAUSE_LENGTH_MAX);
    if (cause in causes || Object.keys(causes).length < CAUSES_MAX) addTo(causes, cause);
  }

  /** Publishes the periods whose messages have all arrived or timed out, so that an interrupted run keeps them. */
  publishFinished(untilMs: number = Date.now() - TIMEOUT_MS): void {
    for (; (this.#ends[this.#finished] ?? Infinity) <= untilMs; this.#finished++) {
      const entry = this.#getEntry(this.#finished);
      entry.counts.finished = 1;
      this.#publish(entry);
      this.#onFinished(entry);
    }
  }

  publishRest(): void {
    for (const entry of [...this.#entries.values()]) this.#publish(entry);
  }

  #publish(entry: Entry): void {
    this.#entries.delete(entry.period);
    // k6 combines checks that have the same name, and rejects a name that contains "::".
    const json = JSON.stringify(entry).replace(/:(?=:)/g, '\\u003a');
    check(true, { [`${PREFIX}${exec.vu.idInTest}.${this.#published++} ${json}`]: () => true });
  }

  #getEntry(period: number): Entry {
    let entry = this.#entries.get(period);
    if (entry === undefined) {
      entry = { period, counts: {}, latency: {}, lag: {}, causes: {} };
      this.#entries.set(period, entry);
    }
    return entry;
  }
}
