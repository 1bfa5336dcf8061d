/** Connects a streamed answer to the consumer of its question, so that each token counts as progress. */

export const PROGRESS_TIMEOUT_MS = 60_000;

export class Progress {
  readonly #timeoutMs: number;
  #lastMs = performance.now();

  constructor(timeoutMs: number = PROGRESS_TIMEOUT_MS) {
    this.#timeoutMs = timeoutMs;
  }

  get isStalled(): boolean {
    return performance.now() - this.#lastMs > this.#timeoutMs;
  }

  record(): void {
    this.#lastMs = performance.now();
  }
}

/** The event ID that each of this process's consumers is handling. */
export const currentEvents: Map<Progress, string> = new Map();

/** Returns the progress of the consumers whose current event's ID is part of the key. */
export function findProgress(idempotencyKey: string): readonly Progress[] {
  const found = [...currentEvents].filter(([, eventId]) => idempotencyKey.includes(eventId));
  return found.length === 0 ? [new Progress()] : found.map(([progress]) => progress);
}
