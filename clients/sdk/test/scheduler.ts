/** Schedules the events of a simulation run. Responses, timers and platform cryptography complete one at a time, in an order determined by the seed. */
import type { Random } from './random.ts';
import { INLINE } from './inline-cryptography.ts';

export interface Scheduler {
  /** Resolves when it is the caller's turn. */
  next(): Promise<unknown>;
}

/** Resolves as soon as the event loop allows. */
export const IMMEDIATE_SCHEDULER: Scheduler = {
  next: () => new Promise((resolve) => setImmediate(resolve)),
};

/** Anything still pending after this many scheduler steps is considered hung. */
const TURNS_MAX = 5_000_000;

export class SeededScheduler implements Scheduler {
  readonly #random: Random;
  readonly #waiting: ((value: unknown) => void)[] = [];
  /** The number of platform calls in flight. */
  #running = 0;

  constructor(random: Random) {
    this.#random = random;
  }

  next(): Promise<unknown> {
    return new Promise((resolve) => {
      this.#waiting.push(resolve);
    });
  }

  /** Resolves when no background work is left. */
  async idle(): Promise<void> {
    do await this.next();
    while (this.#waiting.length > 0);
  }

  /** Runs the scheduler until `what` finishes. Rejects if `what` is waiting for something that will never happen. */
  async run<T>(what: () => Promise<T>): Promise<T> {
    const giveBack = this.#takePlatform();
    try {
      let isDone = false;
      const done = what().finally(() => {
        isDone = true;
      });
      // The promise is awaited below.
      done.catch(() => undefined);
      for (let turn = 0; !isDone; turn++) {
        do await IMMEDIATE_SCHEDULER.next();
        while (this.#running > 0);
        if (isDone) break;
        const [resolve] = this.#waiting.splice(this.#random.below(this.#waiting.length), 1);
        if (resolve === undefined || turn === TURNS_MAX) throw new Error('it hangs');
        resolve(undefined);
      }
      return await done;
    } finally {
      giveBack();
    }
  }

  /** Takes control of platform calls, because the platform's crypto threads finish in arbitrary order. */
  #takePlatform(): () => void {
    const { subtle } = crypto;
    const inTurn = new Proxy(subtle, {
      get: (_, name) => {
        const inline = INLINE[String(name)] as ((...given: unknown[]) => unknown) | undefined;
        const method: unknown = inline ?? Reflect.get(subtle, name, subtle);
        if (typeof method !== 'function') return method;
        return async (...given: unknown[]): Promise<unknown> => {
          this.#running++;
          const done = (async (): Promise<unknown> => Reflect.apply(method, subtle, given))();
          await done.catch(() => undefined);
          this.#running--;
          await this.next();
          return done;
        };
      },
    });
    Object.defineProperty(crypto, 'subtle', { value: inTurn, configurable: true });
    return () => {
      Reflect.deleteProperty(crypto, 'subtle');
    };
  }
}
