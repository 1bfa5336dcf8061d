/**
 * Tracks the largest value of the last one to two minutes. A gauge that resets when it is read loses its value if that
 * scrape has timed out, or belongs to another reader.
 */
import { MINUTE } from '../units.ts';

export class RecentMax {
  #minute = 0;
  #current = 0;
  #previous = 0;

  record(value: number, nowMs: number): void {
    this.#advance(nowMs);
    this.#current = Math.max(this.#current, value);
  }

  /** Returns 0 if no value is recent. */
  get(nowMs: number): number {
    this.#advance(nowMs);
    return Math.max(this.#current, this.#previous);
  }

  #advance(nowMs: number): void {
    const minute = Math.floor(nowMs / MINUTE);
    if (minute === this.#minute) return;
    this.#previous = minute === this.#minute + 1 ? this.#current : 0;
    this.#current = 0;
    this.#minute = minute;
  }
}
