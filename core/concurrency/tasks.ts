/**
 * Runs a limited number of named background tasks. Any promise that is not awaited immediately should run here, so that
 * failures are reported and `stop` waits for it.
 */
import { ParleyError, retryError } from '../errors.ts';
import type { Logger } from '../monitoring/observe.ts';

export class Tasks {
  readonly #running = new Set<Promise<void>>();
  readonly #max: number;
  readonly #log: Logger;
  readonly #onError: (name: string, error: unknown) => void;
  #stopping = false;

  /** `failed` is called for each failure. By default, the failure is logged and the process continues. */
  constructor(options: {
    readonly max: number;
    readonly log: Logger;
    readonly onError?: (name: string, error: unknown) => void;
  }) {
    this.#max = options.max;
    this.#log = options.log;
    this.#onError =
      options.onError ??
      ((name, error) => this.#log.error('task failed', { task: name, cause: String(error) }));
  }

  get count(): number {
    return this.#running.size;
  }

  /** Starts `work`. Throws OVERLOADED if `max` tasks are running, and DRAINING after `stop`. */
  run(name: string, work: () => Promise<void>): void {
    if (this.#stopping)
      throw new ParleyError('DRAINING', `${name} was not started: the server is stopping`);
    if (this.#running.size >= this.#max)
      throw retryError('OVERLOADED', `${name} was not started: too many tasks are in progress`);
    const task = work().then(
      () => undefined,
      (error: unknown) => this.#onError(name, error),
    );
    const tracked = task.finally(() => this.#running.delete(tracked));
    this.#running.add(tracked);
  }

  /** Rejects new work and waits for running tasks. The caller is responsible for enforcing a timeout. */
  async stop(): Promise<void> {
    this.#stopping = true;
    await Promise.allSettled(this.#running);
  }
}
