import type { Clock, Timer, Timers } from '../clock.ts';

interface PendingTimer {
  atMs: number;
  readonly fire: () => void;
  readonly periodMs: number | undefined;
}

/** A clock that only advances when a test tells it to. The simulator has its own multi-process version (tests/sim). */
export class VirtualTime implements Clock, Timers {
  readonly #startMs: number;
  #nowMs = 0;
  readonly #soon: (() => void)[] = [];
  readonly #timers = new Set<PendingTimer>();
  /** Added to the wall clock to simulate clock skew. */
  wallOffsetMs = 0;

  constructor(startMs: number = 1_700_000_000_000) {
    this.#startMs = startMs;
  }

  nowMs(): number {
    return this.#startMs + this.#nowMs + this.wallOffsetMs;
  }
  monotonicMs(): number {
    return this.#nowMs;
  }

  after(delayMs: number, fire: () => void): Timer {
    return this.#add({ atMs: this.#nowMs + delayMs, fire, periodMs: undefined });
  }
  every(periodMs: number, fire: () => void): Timer {
    return this.#add({ atMs: this.#nowMs + periodMs, fire, periodMs });
  }
  soon(fire: () => void): void {
    this.#soon.push(fire);
  }

  /** Runs everything that is ready without advancing time, including promises. */
  async settle(): Promise<void> {
    for (let idle = 0; idle < 3;) {
      const wasIdle = this.#soon.length === 0;
      await this.runIterations(1);
      idle = wasIdle && this.#soon.length === 0 ? idle + 1 : 0;
    }
  }

  /** Runs exactly `count` event loop iterations, without waiting for in-flight work to finish. */
  async runIterations(count: number): Promise<void> {
    for (let turn = 0; turn < count; turn++) {
      for (const fire of this.#soon.splice(0)) fire();
      await new Promise<void>((resolve) => setImmediate(resolve));
    }
  }

  /** Advances time one timer at a time, letting everything settle after each one. */
  async advance(ms: number): Promise<void> {
    const untilMs = this.#nowMs + ms;
    await this.settle();
    for (let next = this.#nextMs(); next <= untilMs; next = this.#nextMs()) {
      this.skip(next - this.#nowMs);
      await this.settle();
    }
    this.#nowMs = untilMs;
  }

  /** A synchronous version of `advance`, for code that does not use promises. */
  advanceSync(ms: number): void {
    const untilMs = this.#nowMs + ms;
    this.#runSoon();
    for (let next = this.#nextMs(); next <= untilMs; next = this.#nextMs()) {
      this.skip(next - this.#nowMs);
      this.#runSoon();
    }
    this.#nowMs = untilMs;
  }

  /** Moves the clock in one step and fires the due timers, without running anything else. */
  skip(ms: number): void {
    this.#nowMs += ms;
    for (const timer of [...this.#timers].filter(({ atMs }) => atMs <= this.#nowMs)) {
      if (timer.periodMs === undefined) this.#timers.delete(timer);
      else timer.atMs = this.#nowMs + timer.periodMs;
      timer.fire();
    }
  }

  /** Simulates process exit by discarding all pending callbacks and timers. */
  clear(): void {
    this.#soon.length = 0;
    this.#timers.clear();
  }

  #nextMs(): number {
    return Math.min(...[...this.#timers].map(({ atMs }) => atMs));
  }

  #runSoon(): void {
    for (let fire = this.#soon.shift(); fire !== undefined; fire = this.#soon.shift()) fire();
  }

  #add(timer: PendingTimer): Timer {
    this.#timers.add(timer);
    return { cancel: () => void this.#timers.delete(timer) };
  }
}
