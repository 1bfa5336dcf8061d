/**
 * Batches outgoing frames for transports that send many frames per request. Only one request is in flight at a time, so
 * frames arrive in the order they were created.
 */
import type { DownFrame, Json } from './transport.ts';

export interface UplinkOptions {
  /** Resolves with the replies. */
  readonly submit: (frames: readonly Json[]) => Promise<readonly DownFrame[]>;
  readonly onReply: (reply: DownFrame) => void;
  readonly onError: (error: unknown) => void;
}

export class Uplink {
  readonly #options: UplinkOptions;
  #queue: Json[] = [];
  #isReady = false;
  #isBusy = false;

  constructor(options: UplinkOptions) {
    this.#options = options;
  }

  /** Frames are queued until this is called. */
  start(): void {
    this.#isReady = true;
    this.#flush();
  }

  send(frame: Json): void {
    this.#queue.push(frame);
    // Frames queued in the same event loop iteration are sent together.
    if (this.#queue.length === 1) setImmediate(() => this.#flush());
  }

  #flush(): void {
    if (!this.#isReady || this.#isBusy || this.#queue.length === 0) return;
    this.#isBusy = true;
    const frames = this.#queue;
    this.#queue = [];
    this.#options
      .submit(frames)
      .then((replies) => replies.forEach(this.#options.onReply), this.#options.onError)
      .finally(() => {
        this.#isBusy = false;
        this.#flush();
      });
  }
}
