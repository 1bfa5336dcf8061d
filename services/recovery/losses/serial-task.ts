import { setTimeout as sleep } from 'node:timers/promises';

/** Runs an operation one at a time, with a pause between runs. Callers that wait share the next run. */
export class SerialTask<T> {
  readonly #work: () => Promise<T>;
  readonly #pauseMs: number;
  #idle: Promise<unknown> = Promise.resolve();
  #queued: Promise<T> | undefined;

  constructor(work: () => Promise<T>, pauseMs = 0) {
    this.#work = work;
    this.#pauseMs = pauseMs;
  }

  /** Returns the result of a run that starts after this call. */
  run(): Promise<T> {
    if (this.#queued === undefined) {
      this.#queued = this.#idle.then(() => {
        this.#queued = undefined;
        return this.#work();
      });
      this.#idle = this.#queued.catch(() => undefined).then(() => sleep(this.#pauseMs));
    }
    return this.#queued;
  }

  /** Like `run`, for a caller that ignores failures. */
  request(): void {
    void this.run();
  }
}
