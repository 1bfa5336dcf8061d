/** Checks whether a user's quiet hours are in effect, in the user's local time. */
import type { QuietHours } from '../identity/contract.ts';

const CLOCKS_MAX = 500;

export class QuietHoursChecker {
  readonly #formatters = new Map<string, Intl.DateTimeFormat>();

  isQuiet(hours: QuietHours | undefined, nowMs: number): boolean {
    if (hours === undefined) return false;
    const { from, to, timeZone } = hours;
    const now = this.#getFormatter(timeZone).format(nowMs);
    // Time-of-day strings sort chronologically.
    return from < to ? now >= from && now < to : now >= from || now < to;
  }

  #getFormatter(timeZone: string): Intl.DateTimeFormat {
    const known = this.#formatters.get(timeZone);
    if (known !== undefined) return known;
    if (this.#formatters.size >= CLOCKS_MAX) this.#formatters.clear();
    const clock = new Intl.DateTimeFormat('en-GB', {
      timeZone,
      hour: '2-digit',
      minute: '2-digit',
      hourCycle: 'h23',
    });
    this.#formatters.set(timeZone, clock);
    return clock;
  }
}
