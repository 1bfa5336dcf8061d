/**
 * Processes unencrypted files after upload, each in its own process (ProcessPort). A file in the `processing` state is
 * scanned and stripped of location metadata before it is served. Video and audio renditions are created once the file
 * is `ready`. Nodes share the work through the files table, and uploaders take turns.
 */
import type { Clock, Timer, Timers } from '../../core/clock.ts';
import { toErrorMessage, toParleyError } from '../../core/errors.ts';
import type { Logger } from '../../core/observe.ts';
import type { MediaTables, MediaRow, StoredRendition } from './media-tables.ts';
import { getPoolSizes } from '../../platform/system/pool-sizes.ts';

/**
 * - `first`: scan, strip location metadata and convert images, at the configured CPU priority.
 * - `retry`: the same steps at normal priority.
 * - `fallback`: scan and strip location metadata without decoding the file.
 * - `renditions`: run ffmpeg.
 * - `scan`: only scan, with the key from a message (attachment-scans.ts).
 */
export type ProcessStep = 'first' | 'retry' | 'fallback' | 'renditions' | 'scan';

export interface ProcessResult {
  /**
   * - `unconverted`: the file can be delivered, but only as a plain file.
   * - `rejected`: the scanner flagged the file.
   * - `unscanned`: the scanner failed.
   * - `unreadable`: the key does not decrypt the file.
   * - `interrupted`: the process timed out, hit the memory limit or crashed.
   * - `postponed`: the store failed or the server is stopping. The file itself is not the cause.
   */
  readonly outcome:
    | 'done'
    | 'unconverted'
    | 'rejected'
    | 'unscanned'
    | 'unreadable'
    | 'interrupted'
    | 'postponed';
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
  readonly tables: Pick<
    MediaTables,
    'claim' | 'renewClaim' | 'countInterruption' | 'markProcessed' | 'released'
  >;
  readonly run: ProcessPort;
  readonly clock: Clock;
  readonly timers: Timers;
  readonly log: Logger;
}

/** Each state has its own queue, so that messages do not have to wait for the renditions of another user's video. */
const STATES = ['processing', 'ready'] as const;
type QueuedState = (typeof STATES)[number];

const SERVED_MAX = 256;

interface Queue {
  /** An uploader gets one slot. A large file can take minutes to scan, but ffmpeg stops after one minute. */
  readonly slots: number;
  /** The running jobs, by uploader. */
  readonly jobs: Map<string, Promise<void>>;
  /** The uploaders who had a turn, least recent first. */
  readonly served: Set<string>;
}

/** Work left by another node or by a previous run is picked up within this time. */
const POLL_MS = 30_000;
/** A claim that has not been renewed for this long is considered abandoned. */
const CLAIM_MS = 180_000;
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
  readonly #working = new Map<QueuedState, Promise<void>>();
  readonly #queues: Readonly<Record<QueuedState, Queue>> = {
    processing: { slots: getPoolSizes().uploadProcesses, jobs: new Map(), served: new Set() },
    ready: { slots: getPoolSizes().videoProcesses, jobs: new Map(), served: new Set() },
  };
  /** Queues that may have received a file since they were last polled. */
  readonly #due = new Set<QueuedState>();
  /** The files whose running attempt is counted as an interruption, in case the server does not survive it. */
  readonly #counted = new Set<string>();
  #timer: Timer | undefined;
  #isStopped = false;

  constructor(options: ProcessingOptions) {
    this.#options = options;
  }

  start(): void {
    this.#timer ??= this.#options.timers.every(POLL_MS, () => this.poll());
  }

  async stop(): Promise<void> {
    this.#isStopped = true;
    this.#timer?.cancel();
    // The shutdown deadline may pass before the jobs end.
    await Promise.all([...this.#counted].map((mediaId) => this.#refundAttempt(mediaId)));
    await Promise.all(this.#working.values());
    await Promise.all(STATES.flatMap((state) => [...this.#queues[state].jobs.values()]));
  }

  /** Checks the queues for new work. */
  poll(): void {
    for (const state of STATES) this.#pollQueue(state);
  }

  /** Resolves when the file has been processed, or after `ms`. */
  waitFor(mediaId: string, ms: number): Promise<void> {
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

  #pollQueue(state: QueuedState): void {
    if (this.#working.has(state)) return void this.#due.add(state);
    const working = this.#fillSlots(state)
      .catch((thrown: unknown) => this.#logDelay(thrown))
      .finally(() => {
        this.#working.delete(state);
        if (this.#due.delete(state)) this.#pollQueue(state);
      });
    this.#working.set(state, working);
  }

  async #fillSlots(state: QueuedState): Promise<void> {
    const { tables, clock } = this.#options;
    const { slots, jobs, served } = this.#queues[state];
    while (!this.#isStopped && jobs.size < slots) {
      const nowMs = clock.nowMs();
      const row = await tables.claim(state, nowMs, nowMs - CLAIM_MS, { busy: jobs.keys(), served });
      if (row === undefined) return;
      const { uploaderId, mediaId } = row;
      served.delete(uploaderId);
      served.add(uploaderId);
      for (const oldest of served) if (served.size > SERVED_MAX) served.delete(oldest);
      const job = (state === 'processing' ? this.#prepare(row) : this.#addRenditions(row))
        .catch((thrown: unknown) => this.#logDelay(thrown))
        .finally(() => {
          jobs.delete(uploaderId);
          for (const done of [...(this.#waiters.get(mediaId) ?? [])]) done();
          this.#pollQueue(state);
        });
      jobs.set(uploaderId, job);
    }
  }

  #logDelay(thrown: unknown): void {
    this.#options.log.warn('file processing is delayed', { reason: toParleyError(thrown).reason });
  }

  async #prepare(row: MediaRow): Promise<void> {
    const { tables, log } = this.#options;
    const { mediaId } = row;
    const attempt = await tables.countInterruption(mediaId);
    this.#counted.add(mediaId);
    if (this.#isStopped) return this.#refundAttempt(mediaId);
    const { outcome, cause, renditions } =
      attempt > INTERRUPTIONS_MAX ? SERVER_CRASHED : await this.#runWithRetries(row);
    // The file may still contain location metadata, so it is not served. It is claimed again when the claim expires.
    if (outcome === 'postponed') return this.#refundAttempt(mediaId);
    this.#counted.delete(mediaId);
    if (outcome === 'interrupted') {
      if (attempt < INTERRUPTIONS_MAX) return;
      log.warn('a file failed after repeated processing attempts', { mediaId, cause });
      return tables.markProcessed(mediaId, 'failed', renditions);
    }
    if (outcome === 'rejected' || outcome === 'unscanned') {
      log.warn('a file was rejected', { mediaId, cause });
      return tables.markProcessed(mediaId, 'failed', renditions);
    }
    if (isPlayable(row)) {
      await tables.released(mediaId, renditions);
      return this.poll();
    }
    const isPlainFile = outcome === 'unconverted';
    if (isPlainFile) log.info('an image is delivered as a plain file', { mediaId, cause });
    await tables.markProcessed(mediaId, 'ready', renditions, isPlainFile);
  }

  async #refundAttempt(mediaId: string): Promise<void> {
    if (!this.#counted.delete(mediaId)) return;
    await this.#options.tables
      .countInterruption(mediaId, -1)
      .catch((thrown: unknown) => this.#logDelay(thrown));
  }

  async #runWithRetries(row: MediaRow): Promise<ProcessResult> {
    const { tables, clock, timers, log } = this.#options;
    const { mediaId } = row;
    const renewal = timers.every(CLAIM_MS / 3, () => {
      // If renewals fail, another node repeats the work, which is harmless.
      tables.renewClaim(mediaId, clock.nowMs()).catch(() => undefined);
    });
    try {
      let result = await this.#run(row, 'first');
      for (const step of ['retry', 'fallback', undefined] as const) {
        const { outcome, cause } = result;
        if (outcome !== 'interrupted' && outcome !== 'postponed' && outcome !== 'unscanned') break;
        log.warn('a file could not be processed', { mediaId, cause });
        if (this.#isStopped) return { ...result, outcome: 'postponed' };
        if (step === undefined) break;
        result = await this.#run(row, step);
        if (result.outcome === 'unconverted' && step === 'fallback') result = { ...result, cause };
      }
      return result;
    } finally {
      renewal.cancel();
    }
  }

  /** A video is playable without renditions, so any finished renditions are kept and failures are not retried. */
  async #addRenditions(row: MediaRow): Promise<void> {
    const { tables, log } = this.#options;
    const { mediaId } = row;
    if (!isPlayable(row)) return tables.markProcessed(mediaId, 'ready', row.renditions);
    const { outcome, cause, renditions } = await this.#run(row, 'renditions');
    if (outcome !== 'done') log.info('a file is delivered without renditions', { mediaId, cause });
    await tables.markProcessed(mediaId, 'ready', [...row.renditions, ...renditions]);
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
