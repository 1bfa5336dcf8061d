/**
 * A virtual clock that only advances when there is nothing left to do. Events are kept in a heap and fire in time
 * order, with ties broken by creation order. Every simulated process has its own scope, so its timers are cancelled
 * when it dies, and its wall clock can jump without affecting other processes.
 *
 * Every promise that can settle does so before the next event fires (a tick runs after the microtasks), so a run
 * depends only on its seed.
 */
import type { Clock, Timer, Timers } from '../../core/clock.ts';

export const SIMULATION_START_MS = 1_800_000_000_000;
/** Each loop iteration takes a little time, so that code waiting for the next iteration cannot spin forever. */
const TURN_MS = 0.002;
/** Yielding to the real event loop costs five times as much as a tick, so we only do it once per this many events. */
const BREATH_EVENTS = 1024;

interface Entry {
  readonly atMs: number;
  readonly order: number;
  readonly fire: () => void;
  readonly scope: Scope;
  isCancelled: boolean;
}

export class VirtualTime {
  readonly #heap: Entry[] = [];
  #nowMs = 0;
  #order = 0;
  fired = 0;
  /** Handles an exception thrown by an event, which would have terminated a real process. */
  onThrow: (error: unknown, scope: Scope) => void = (error) => {
    throw error;
  };

  get nowMs(): number {
    return this.#nowMs;
  }

  createScope(name: string): Scope {
    return new Scope(this, name);
  }

  schedule(scope: Scope, wantedMs: number, fire: () => void): Timer {
    const atMs = Math.max(this.#nowMs, wantedMs);
    const entry: Entry = { atMs, order: this.#order++, fire, scope, isCancelled: false };
    this.#push(entry);
    return {
      cancel: () => {
        entry.isCancelled = true;
      },
    };
  }

  /** Advances time to `untilMs`, or until `isDone` returns true (checked after every event). */
  async runUntil(untilMs: number, isDone: () => boolean = () => false): Promise<void> {
    await yieldToEventLoop();
    while (!isDone()) {
      const next = this.#heap[0];
      if (next === undefined || next.atMs > untilMs) {
        this.#nowMs = Math.max(this.#nowMs, untilMs);
        return;
      }
      this.#pop();
      if (next.isCancelled || next.scope.isDead) continue;
      this.#nowMs = Math.max(this.#nowMs, next.atMs);
      this.fired++;
      try {
        next.fire();
      } catch (error) {
        this.onThrow(error, next.scope);
      }
      await (this.fired % BREATH_EVENTS === 0 ? yieldToEventLoop() : drainMicrotasks());
    }
  }

  #push(entry: Entry): void {
    const heap = this.#heap;
    let i = heap.length;
    heap.push(entry);
    while (i > 0) {
      const parent = (i - 1) >> 1;
      const above = heap[parent];
      if (above === undefined || isBefore(above, entry)) break;
      heap[i] = above;
      i = parent;
    }
    heap[i] = entry;
  }

  #pop(): void {
    const heap = this.#heap;
    const last = heap.pop();
    if (last === undefined || heap.length === 0) return;
    let i = 0;
    for (;;) {
      let child = i * 2 + 1;
      const left = heap[child];
      const right = heap[child + 1];
      if (left === undefined) break;
      if (right !== undefined && isBefore(right, left)) child++;
      const smaller = heap[child] as Entry;
      if (isBefore(last, smaller)) break;
      heap[i] = smaller;
      i = child;
    }
    heap[i] = last;
  }
}

/** A simulated process, with its own clock, timers and lifetime. */
export class Scope implements Clock, Timers {
  readonly name: string;
  readonly #time: VirtualTime;
  readonly #bornMs: number;
  /** The offset of this process's wall clock from true time. */
  wallOffsetMs = 0;
  isDead = false;

  constructor(time: VirtualTime, name: string) {
    this.#time = time;
    this.name = name;
    this.#bornMs = time.nowMs;
  }

  nowMs(): number {
    return Math.floor(SIMULATION_START_MS + this.#time.nowMs + this.wallOffsetMs);
  }

  monotonicMs(): number {
    return this.#time.nowMs - this.#bornMs + 1000;
  }

  after(delayMs: number, fire: () => void): Timer {
    return this.#time.schedule(this, this.#time.nowMs + delayMs, fire);
  }

  /** The global simulation time, identical for all processes. Used to order events across processes. */
  get globalMs(): number {
    return this.#time.nowMs;
  }

  /** Runs `fire` in this process at the given global time. */
  at(globalMs: number, fire: () => void): void {
    this.#time.schedule(this, globalMs, fire);
  }

  every(periodMs: number, fire: () => void): Timer {
    let current: Timer;
    const run = (): void => {
      current = this.after(periodMs, run);
      fire();
    };
    current = this.after(periodMs, run);
    return { cancel: () => current.cancel() };
  }

  soon(fire: () => void): void {
    this.after(TURN_MS, fire);
  }

  /** Kills the process. Its pending callbacks never run. */
  kill(): void {
    this.isDead = true;
  }
}

function isBefore(a: Entry, b: Entry): boolean {
  return a.atMs < b.atMs || (a.atMs === b.atMs && a.order < b.order);
}

function drainMicrotasks(): Promise<void> {
  return new Promise((resolve) => process.nextTick(resolve));
}

/** Yields to the real event loop, so that the process can handle signals, messages and rejected promises. */
function yieldToEventLoop(): Promise<void> {
  return new Promise((resolve) => setImmediate(resolve));
}
