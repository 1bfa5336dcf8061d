/** Shares one run of an operation among concurrent callers, so that calls do not pile up if the operation hangs. */
export class SharedResult<T> {
  readonly #run: () => Promise<T>;
  #running: Promise<T> | undefined;
  #endMs = 0;
  /** Undefined if the last run failed. */
  latest: T | undefined;

  constructor(run: () => Promise<T>) {
    this.#run = run;
  }

  /** Reuses the latest result if it is younger than `ageMsMax`. */
  async get(ageMsMax: number): Promise<T> {
    if (this.latest !== undefined && performance.now() - this.#endMs < ageMsMax) return this.latest;
    this.#running ??= this.#refresh().finally(() => (this.#running = undefined));
    return this.#running;
  }

  async #refresh(): Promise<T> {
    try {
      this.latest = await this.#run();
      this.#endMs = performance.now();
      return this.latest;
    } catch (thrown) {
      this.latest = undefined;
      throw thrown;
    }
  }
}
