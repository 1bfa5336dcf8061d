/**
 * Processes unencrypted files after upload, each in its own process (ProcessPort). A file in the `processing` state is
 * scanned and stripped of location metadata before it is served. Video and audio renditions are created once the file
 * is `ready`. Nodes share the work through the files table, and uploaders take turns.
 */
import type { Clock, Timers } from '../../core/clock.ts';
import { ParleyError, toErrorMessage } from '../../core/errors.ts';
import type { Logger } from '../../core/monitoring/observe.ts';
import type { Job } from '../../platform/jobs/job.ts';
import { type Checkpoint, QueueJob } from '../../platform/jobs/queue-job.ts';
import { PROCESSING_JOB } from './contract.ts';
import type {
  MediaClaim,
  MediaTables,
  MediaRow,
  QueuedState,
  StoredRendition,
} from './media-tables.ts';
import { getPoolSizes } from '../../platform/system/pool-sizes.ts';

/**
 * - `first`: scan, strip location metadata and convert images.
 * - `retry`: the same steps again.
 * - `fallback`: scan and strip location metadata without decoding the file.
 * - `renditions`: run ffmpeg.
 * - `scan`: only scan, with the key from a message (attachment-scans.ts).
 */
export type ProcessStep = 'first' | 'retry' | 'fallback' | 'renditions' | 'scan';

export interface ProcessResult {
  /**
   * - `unconverted`: the file can be delivered, but only as a plain file.
   * - `rejected`: the scanner flagged the file.
   * - `unconfirmed`: the scanner flagged the file, but may be unavailable (unconfirmed-rejections.ts).
   * - `unscanned`: the scanner failed on this file.
   * - `unreadable`: the key does not decrypt the file.
   * - `interrupted`: the process timed out, hit the memory limit or crashed.
   * - `postponed`: the store failed or the server is stopping. The file itself is not the cause.
   * - `outage`: the store or the scanner is unavailable for all files (outage-filter.ts).
   */
  readonly outcome:
    | 'done'
    | 'unconverted'
    | 'rejected'
    | 'unconfirmed'
    | 'unscanned'
    | 'unreadable'
    | 'interrupted'
    | 'postponed'
    | 'outage';
  /** The cause to log, or '' if the outcome is `done`. */
  readonly cause: string;
  readonly renditions: readonly StoredRendition[];
}

export type ProcessPort = (
  row: MediaRow,
  step: ProcessStep,
  key?: Uint8Array,
) => Promise<ProcessResult>;

interface ProcessingOptions {
  readonly tables: Pick<MediaTables, 'getQueue'>;
  readonly run: ProcessPort;
  /** True during an outage that affects the step. Call `poll` when the outage ends. */
  readonly isPaused: (step: ProcessStep) => boolean;
  readonly clock: Clock;
  readonly timers: Timers;
  readonly log: Logger;
}

const SERVED_MAX = 256;
/** Work left by another node or by a previous run is picked up within this time. */
const POLL_MS = 30_000;
/** A file is marked as failed after this many `interrupted` attempts, because each attempt holds up other uploads. */
const INTERRUPTIONS_MAX = 3;
const SERVER_CRASHED: ProcessResult = {
  outcome: 'interrupted',
  cause:
    'the server ended unexpectedly while it processed the file: check that it has enough memory',
  renditions: [],
};

export class MediaProcessing {
  readonly #options: ProcessingOptions;
  readonly #waiters = new Map<string, Set<() => void>>();
  /** Each state has its own queue, so that messages do not have to wait for the renditions of another user's video. */
  readonly #jobs: readonly Job[];
  /** The files whose running attempt is counted as an interruption, in case the server does not survive it. */
  readonly #counted = new Set<MediaClaim>();
  #isStopped = false;

  constructor(options: ProcessingOptions) {
    this.#options = options;
    const { uploadProcesses, videoProcesses } = getPoolSizes();
    this.#jobs = [
      this.#createJob('processing', uploadProcesses),
      this.#createJob('ready', videoProcesses),
    ];
  }

  start(): void {
    for (const job of this.#jobs) job.start();
  }

  async stop(): Promise<void> {
    this.#isStopped = true;
    // The shutdown deadline may pass before the jobs end. A failed refund only costs the file one attempt.
    const refunds = [...this.#counted].map((claim) => this.#refundAttempt(claim));
    await Promise.allSettled([...refunds, ...this.#jobs.map((job) => job.stop())]);
  }

  /** Checks the queues for new work. */
  poll(): void {
    for (const job of this.#jobs) job.wake();
  }

  /** Resolves when the file has been processed, or after `ms`. Does not wait during an outage. */
  waitFor(mediaId: string, ms: number): Promise<void> {
    if (this.#options.isPaused('first')) return Promise.resolve();
    return new Promise((resolve) => {
      const waiting = this.#waiters.get(mediaId) ?? new Set();
      this.#waiters.set(mediaId, waiting);
      const done = (): void => {
        late.cancel();
        waiting.delete(done);
        if (waiting.size === 0) this.#waiters.delete(mediaId);
        resolve();
      };
      const late = this.#options.timers.after(ms, done);
      waiting.add(done);
      this.poll();
    });
  }

  #createJob(state: QueuedState, concurrency: number): Job {
    const { tables, isPaused, clock, timers, log } = this.#options;
    /** An uploader gets one slot. A large file can take minutes to scan, but ffmpeg stops after one minute. */
    const busy = new Set<string>();
    /** The uploaders who had a turn, least recent first. */
    const served = new Set<string>();
    return new QueueJob({
      ...{ ...PROCESSING_JOB, concurrency, clock, timers, log },
      everyMs: POLL_MS,
      firstWait: Infinity,
      // Each process is killed at a deadline that depends on the file's size.
      stepMsMax: Infinity,
      getQueue: () => {
        const queue = tables.getQueue(state, { busy, served });
        const step = state === 'processing' ? 'first' : 'renditions';
        return {
          ...queue,
          findDue: async (...keys) => (isPaused(step) ? undefined : queue.findDue(...keys)),
        };
      },
      work: async (claim, checkpoint) => {
        const { uploaderId, mediaId } = claim.row;
        busy.add(uploaderId);
        served.delete(uploaderId);
        served.add(uploaderId);
        for (const oldest of served) if (served.size > SERVED_MAX) served.delete(oldest);
        try {
          await (state === 'processing'
            ? this.#prepare(claim, checkpoint)
            : this.#addRenditions(claim));
        } finally {
          busy.delete(uploaderId);
          for (const done of [...(this.#waiters.get(mediaId) ?? [])]) done();
        }
      },
    });
  }

  async #prepare(claim: MediaClaim, checkpoint: Checkpoint): Promise<void> {
    const { log } = this.#options;
    const { row } = claim;
    const { mediaId } = row;
    const attempt = claim.interruptions + 1;
    await claim.setInterruptions(attempt);
    this.#counted.add(claim);
    let result = SERVER_CRASHED;
    try {
      if (attempt <= INTERRUPTIONS_MAX) result = await this.#runWithRetries(row, checkpoint);
    } catch (thrown) {
      // The file may still contain location metadata, so it is not served. It is claimed again when the claim expires.
      await this.#refundAttempt(claim);
      throw thrown;
    }
    this.#counted.delete(claim);
    const { outcome, cause, renditions } = result;
    if (outcome === 'outage') return claim.postpone();
    if (outcome === 'unconfirmed') {
      await claim.postpone();
      // The job skips a failed file until its next round, so the files behind it continue.
      throw new ParleyError('BACKEND_UNAVAILABLE', cause);
    }
    if (outcome === 'interrupted') {
      if (attempt < INTERRUPTIONS_MAX) return;
      log.warn('a file failed after repeated processing attempts', { mediaId, cause });
      return claim.markProcessed('failed', renditions);
    }
    if (outcome === 'rejected' || outcome === 'unscanned') {
      log.warn('a file was rejected', { mediaId, cause });
      return claim.markProcessed('failed', renditions);
    }
    if (isPlayable(row)) {
      await claim.queueRenditions(renditions);
      return this.poll();
    }
    const isPlainFile = outcome === 'unconverted';
    if (isPlainFile) log.info('an image is delivered as a plain file', { mediaId, cause });
    await claim.markProcessed('ready', renditions, isPlainFile);
  }

  async #refundAttempt(claim: MediaClaim): Promise<void> {
    if (this.#counted.delete(claim)) await claim.setInterruptions(claim.interruptions);
  }

  /** Throws if the attempt ends for a reason other than the file itself. */
  async #runWithRetries(row: MediaRow, checkpoint: Checkpoint): Promise<ProcessResult> {
    this.#throwIfStopped();
    let result = await this.#run(row, 'first');
    for (const step of ['retry', 'fallback', undefined] as const) {
      const { outcome, cause } = result;
      if (outcome !== 'interrupted' && outcome !== 'postponed' && outcome !== 'unscanned') break;
      this.#options.log.warn('a file could not be processed', { mediaId: row.mediaId, cause });
      this.#throwIfStopped();
      checkpoint();
      if (step === undefined) break;
      result = await this.#run(row, step);
      if (result.outcome === 'unconverted' && step === 'fallback') result = { ...result, cause };
    }
    if (result.outcome !== 'postponed') return result;
    throw new ParleyError(
      'BACKEND_UNAVAILABLE',
      'a file is postponed: check the log for the cause',
    );
  }

  #throwIfStopped(): void {
    if (this.#isStopped) throw new ParleyError('DRAINING', 'the server is stopping');
  }

  /** A video is playable without renditions, so any finished renditions are kept and only a store error causes a retry. */
  async #addRenditions(claim: MediaClaim): Promise<void> {
    const { log } = this.#options;
    const { row } = claim;
    const { mediaId } = row;
    if (!isPlayable(row)) return claim.markProcessed('ready', row.renditions);
    const { outcome, cause, renditions } = await this.#run(row, 'renditions');
    if (outcome === 'outage') return claim.postpone();
    // A store can pass its probe and still reject writes. The file is claimed again when the claim expires.
    if (outcome === 'postponed')
      return log.warn('the renditions of a file are postponed', { mediaId, cause });
    if (outcome !== 'done') log.info('a file is delivered without renditions', { mediaId, cause });
    await claim.markProcessed('ready', [...row.renditions, ...renditions]);
  }

  #run(row: MediaRow, step: ProcessStep): Promise<ProcessResult> {
    return this.#options.run(row, step).catch((thrown: unknown) => {
      const cause = toErrorMessage(thrown);
      return { outcome: 'interrupted', cause, renditions: [] };
    });
  }
}

function isPlayable({ kind }: MediaRow): boolean {
  return kind === 'video' || kind === 'audio';
}
