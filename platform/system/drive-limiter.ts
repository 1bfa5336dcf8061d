/**
 * Limits the file system calls that all threads of a process have in flight on one drive. A call to a hung network drive
 * cannot be canceled, and holds a thread of libuv's shared pool until the drive responds.
 */
import type { Timer, Timers } from '../../core/clock.ts';
import { retryError } from '../../core/errors.ts';

export interface DriveLimits {
  /** The drive's name in error messages. */
  readonly name: string;
  readonly callsMax: number;
  /** The drive is hung if no call returns for this long, not even a probe. */
  readonly hangMs: number;
  /** Comes from `createDriveMemory`, and is shared by all threads. */
  readonly memory: SharedArrayBuffer;
}

export interface CallOptions<T> {
  /** A harmless call that distinguishes one slow call from a hung drive. */
  readonly probe: () => Promise<unknown>;
  /** Frees a result that arrives after the call was rejected. */
  readonly discard?: (result: T) => void;
  /** The call frees a resource, so it stays queued even if it is rejected. */
  readonly isCleanup?: boolean;
}

interface Call extends Pick<CallOptions<never>, 'probe' | 'isCleanup'> {
  readonly start: () => Promise<void>;
  readonly reject: (error: Error) => void;
  ageMs: number;
}

/** Threads take numbered tickets, so that a busy thread cannot keep all slots. */
const ISSUED = 0;
const RETURNED = 1;
/** The value of RETURNED when a hang was detected, so the next call that returns ends the hang. */
const HUNG_AT = 2;
const TICK_MS = 1_000;
/** A single call fails after this many times `hangMs`, even if other calls return. */
const CALL_DEADLINE_FACTOR = 5;
const WAITING_MAX = 10_000;

export function createDriveMemory(): SharedArrayBuffer {
  const memory = new SharedArrayBuffer(3 * BigInt64Array.BYTES_PER_ELEMENT);
  new BigInt64Array(memory)[HUNG_AT] = -1n;
  return memory;
}

export class DriveLimiter {
  readonly #limits: DriveLimits;
  readonly #timers: Timers;
  readonly #onHang: ((error: Error) => void) | undefined;
  readonly #counters: BigInt64Array<SharedArrayBuffer>;
  readonly #waiting = new Set<Call>();
  /** The waiting and running calls whose callers have no result yet. */
  readonly #unsettled = new Set<Call>();
  #ticket: bigint | undefined;
  #isAwaitingSlot = false;
  #isProbing = false;
  #watchdog: Timer | undefined;

  constructor(limits: DriveLimits, timers: Timers, onHang?: (error: Error) => void) {
    this.#limits = limits;
    this.#timers = timers;
    this.#onHang = onHang;
    this.#counters = new BigInt64Array(limits.memory);
  }

  get isHung(): boolean {
    return Atomics.load(this.#counters, HUNG_AT) === Atomics.load(this.#counters, RETURNED);
  }

  get isIdle(): boolean {
    return Atomics.load(this.#counters, ISSUED) === Atomics.load(this.#counters, RETURNED);
  }

  /** Rejects with BACKEND_UNAVAILABLE if the drive is hung. A call that has started can still take effect later. */
  run<T>(work: () => Promise<T>, options: CallOptions<T>): Promise<T> {
    const { probe, discard, isCleanup = false } = options;
    return new Promise((resolve, reject) => {
      if (this.isHung) {
        reject(this.#createHangError());
        if (!isCleanup) return;
      }
      if (this.#waiting.size >= WAITING_MAX && !isCleanup)
        return reject(retryError('OVERLOADED', `${this.#limits.name} is busy: try again`));
      const start = async (): Promise<void> => {
        try {
          const result = await work();
          if (this.#unsettled.has(call)) resolve(result);
          else discard?.(result);
        } catch (error) {
          reject(error);
        }
        this.#unsettled.delete(call);
        this.#returnTicket();
        this.#startWaiting();
      };
      const call: Call = { probe, isCleanup, start, reject, ageMs: 0 };
      this.#unsettled.add(call);
      this.#waiting.add(call);
      this.#watchdog ??= this.#startWatchdog();
      this.#startWaiting();
    });
  }

  #startWaiting(): void {
    while (this.#ticket !== undefined || this.#waiting.size > 0) {
      this.#ticket ??= Atomics.add(this.#counters, ISSUED, 1n);
      const returned = Atomics.load(this.#counters, RETURNED);
      if (this.#ticket - returned >= this.#limits.callsMax) return void this.#awaitSlot(returned);
      this.#ticket = undefined;
      const [call] = this.#waiting;
      if (call === undefined) return this.#returnTicket();
      this.#waiting.delete(call);
      void call.start();
    }
  }

  async #awaitSlot(returned: bigint): Promise<void> {
    if (this.#isAwaitingSlot) return;
    this.#isAwaitingSlot = true;
    await Atomics.waitAsync(this.#counters, RETURNED, returned).value;
    this.#isAwaitingSlot = false;
    this.#startWaiting();
  }

  #returnTicket(): void {
    Atomics.add(this.#counters, RETURNED, 1n);
    Atomics.notify(this.#counters, RETURNED);
  }

  /** Counts ticks instead of reading a clock, so that a paused process does not blame the drive. */
  #startWatchdog(): Timer {
    let [seen, silentMs] = [Atomics.load(this.#counters, RETURNED), 0];
    return this.#timers.every(TICK_MS, () => {
      const [oldest] = this.#unsettled;
      if (oldest === undefined) {
        this.#watchdog?.cancel();
        this.#watchdog = undefined;
        return;
      }
      const returned = Atomics.load(this.#counters, RETURNED);
      silentMs = returned === seen ? silentMs + TICK_MS : 0;
      seen = returned;
      if (silentMs >= this.#limits.hangMs) Atomics.store(this.#counters, HUNG_AT, returned);
      const ageMsMax = this.isHung ? 0 : CALL_DEADLINE_FACTOR * this.#limits.hangMs;
      for (const call of this.#unsettled) {
        call.ageMs += TICK_MS;
        if (call.ageMs >= ageMsMax) this.#abandon(call);
      }
      if (silentMs > 0 && !this.#isProbing) void this.#probe(oldest);
    });
  }

  async #probe({ probe }: Call): Promise<void> {
    this.#isProbing = true;
    // An error is also a response.
    await this.run(probe, { probe }).catch(() => undefined);
    this.#isProbing = false;
  }

  #abandon(call: Call): void {
    const error = this.#createHangError();
    this.#onHang?.(error);
    if (call.isCleanup !== true) this.#waiting.delete(call);
    this.#unsettled.delete(call);
    call.reject(error);
  }

  #createHangError(): Error {
    return retryError('BACKEND_UNAVAILABLE', `${this.#limits.name} is not responding`);
  }
}
