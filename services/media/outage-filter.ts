/** Keeps an outage of the file store or the virus scanner from becoming a file's result. */
import { computeBackoffMs } from '../../core/portable/backoff.ts';
import { BoundedMap } from '../../core/collections/bounded-map.ts';
import type { Clock } from '../../core/clock.ts';
import { MINUTE } from '../../core/units.ts';
import type { ProbedService } from '../../platform/outbound/probed-service.ts';
import type { ProcessPort, ProcessResult, ProcessStep } from './processing.ts';
import { UnconfirmedRejections } from './unconfirmed-rejections.ts';

interface OutageFilterOptions {
  readonly run: ProcessPort;
  readonly store: ProbedService | undefined;
  readonly scanner: ProbedService | undefined;
  /** Whether the scanner rejected the samples of its last probe, which does not count as an outage. */
  readonly rejectsSamples: () => boolean;
  readonly clock: Clock;
}

const SUSPECTS_MAX = 1_000;
const SUSPECT: ProcessResult = {
  outcome: 'postponed',
  cause: 'the virus scanner stopped repeatedly while it scanned this file',
  renditions: [],
};

export class OutageFilter {
  readonly #options: OutageFilterOptions;
  /** A file that crashes the scanner must not cause another outage right after each recovery. */
  readonly #suspects = new BoundedMap<string, { outages: number; untilMs: number }>(SUSPECTS_MAX);
  readonly #unconfirmed: UnconfirmedRejections;

  constructor(options: OutageFilterOptions) {
    this.#options = options;
    this.#unconfirmed = new UnconfirmedRejections(options.run, options.clock);
  }

  readonly isPaused = (step: ProcessStep): boolean => {
    const { store, scanner } = this.#options;
    return store?.outage !== undefined || (step !== 'renditions' && scanner?.outage !== undefined);
  };

  readonly run: ProcessPort = async (...job) => {
    const result = await this.#attempt(...job);
    // Some wrappers reject every file while their daemon is down, and the daemon may have returned just before the probe.
    return result.outcome === 'rejected' ? this.#attempt(...job) : result;
  };

  readonly #attempt: ProcessPort = async (row, step, key) => {
    const { run, store, scanner, rejectsSamples, clock } = this.#options;
    const outage = { outcome: 'outage', cause: '', renditions: [] } as const;
    if (this.isPaused(step)) return outage;
    const { outages = 0, untilMs = -Infinity } = this.#suspects.get(row.mediaId) ?? {};
    if (clock.monotonicMs() < untilMs) return SUSPECT;
    const waiting = step === 'renditions' ? undefined : this.#unconfirmed.findResult(row, step);
    if (waiting !== undefined) return waiting;
    const result = await run(row, step, key);
    // ffmpeg does not distinguish a failed read from a file that it cannot convert.
    if (step === 'renditions') return (await store?.check()) === undefined ? result : outage;
    if (scanner !== undefined && result.outcome === 'done')
      this.#unconfirmed.recordAcceptance(row, key);
    if (['done', 'unconverted', 'unreadable'].includes(result.outcome)) return result;
    if ((await store?.check()) !== undefined) return outage;
    if (result.outcome === 'postponed') return result;
    if ((await scanner?.check()) === undefined) {
      if (result.outcome !== 'rejected' || !rejectsSamples()) return result;
      return (await this.#unconfirmed.check(row, step)) ?? result;
    }
    const waitMs = outages === 0 ? 0 : computeBackoffMs(outages - 1, MINUTE, 60 * MINUTE);
    this.#suspects.set(row.mediaId, {
      outages: outages + 1,
      untilMs: clock.monotonicMs() + waitMs,
    });
    return outage;
  };
}
