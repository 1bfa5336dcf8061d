/**
 * A scanner that rejects the harmless samples is either unavailable or accepts only some file types. Its rejection of a file
 * counts only if it still accepts the last file that it accepted. Until then, only the rejected file waits.
 */
import { BoundedMap } from '../../core/collections/bounded-map.ts';
import type { Clock } from '../../core/clock.ts';
import { MINUTE } from '../../core/units.ts';
import type { MediaRow } from './media-tables.ts';
import type { ProcessPort, ProcessResult, ProcessStep } from './processing.ts';

interface WaitingFile {
  readonly sinceMs: number;
  readonly retryMs: number;
  /** The first acceptance ends the pause. Later ones do not, because this file may be what crashes the scanner. */
  readonly acceptedCount: number;
}

const WAITING_MAX = 10_000;
const RETRY_MS_MIN = 5_000;
const RETRY_MS_MAX = 5 * MINUTE;
/** These limits apply if no accepted file proves an outage. An upload waits longer, because an import omits a failed file. */
const ATTACHMENT_WAIT_MS = MINUTE;
const UPLOAD_WAIT_MS = 12 * 60 * MINUTE;
const CAUSE = 'the virus scanner rejects this file and the harmless samples: run "parley doctor"';

export class UnconfirmedRejections {
  readonly #run: ProcessPort;
  readonly #clock: Clock;
  readonly #waiting = new BoundedMap<string, WaitingFile>(WAITING_MAX);
  #accepted: { readonly row: MediaRow; readonly key: Uint8Array } | undefined;
  #acceptedCount = 0;

  constructor(run: ProcessPort, clock: Clock) {
    this.#run = run;
    this.#clock = clock;
  }

  recordAcceptance(row: MediaRow, key: Uint8Array = new Uint8Array(0)): void {
    this.#accepted = { row, key };
    this.#acceptedCount++;
  }

  /** Returns undefined if the file can be scanned now. */
  findResult({ mediaId }: MediaRow, step: ProcessStep): ProcessResult | undefined {
    const file = this.#waiting.get(mediaId);
    if (file === undefined || file.acceptedCount < this.#acceptedCount) return undefined;
    return this.#clock.monotonicMs() < file.retryMs
      ? this.#toResult(file.sinceMs, step)
      : undefined;
  }

  /** Returns undefined if the rejection is confirmed. */
  async check({ mediaId }: MediaRow, step: ProcessStep): Promise<ProcessResult | undefined> {
    const [accepted, count] = [this.#accepted, this.#acceptedCount];
    if (accepted !== undefined) {
      const { outcome } = await this.#run(accepted.row, 'scan', accepted.key);
      if (outcome === 'done') return undefined;
      // The accepted file may have been deleted.
      if (outcome !== 'rejected' && this.#accepted === accepted) this.#accepted = undefined;
    }
    const nowMs = this.#clock.monotonicMs();
    const { sinceMs = nowMs, acceptedCount = count } = this.#waiting.get(mediaId) ?? {};
    this.#waiting.set(mediaId, {
      sinceMs,
      retryMs: nowMs + Math.min(RETRY_MS_MAX, Math.max(RETRY_MS_MIN, (nowMs - sinceMs) / 4)),
      acceptedCount: acceptedCount === count ? count : Infinity,
    });
    return this.#toResult(sinceMs, step);
  }

  #toResult(sinceMs: number, step: ProcessStep): ProcessResult {
    const waitMs = step === 'scan' ? ATTACHMENT_WAIT_MS : UPLOAD_WAIT_MS;
    const isOver = this.#accepted === undefined && this.#clock.monotonicMs() >= sinceMs + waitMs;
    return { outcome: isOver ? 'unscanned' : 'unconfirmed', cause: CAUSE, renditions: [] };
  }
}
