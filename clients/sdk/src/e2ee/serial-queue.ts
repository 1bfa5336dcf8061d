/** Runs tasks one at a time, in submission order. */
export class SerialQueue {
  #last: Promise<unknown> = Promise.resolve();
  #waiting = 0;

  get isFree(): boolean {
    return this.#waiting === 0;
  }

  run<T>(what: () => Promise<T>): Promise<T> {
    this.#waiting++;
    const done = this.#last.then(what).finally(() => this.#waiting--);
    // The error is returned to the caller and must not affect the next task.
    this.#last = done.catch(() => undefined);
    return done;
  }
}
