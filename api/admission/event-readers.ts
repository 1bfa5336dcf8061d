/** Limits each named application's open event reads, which occupy the slots for users' calls while they wait. */
import { BUILT_IN, type ApplicationId } from '../../core/rules/application.ts';
import { ParleyError } from '../../core/errors.ts';

const READERS_MAX = 256;

export class EventReaders {
  readonly #counts = new Map<ApplicationId, number>();

  /** Counts a reader until `finished` is aborted. Throws OVERLOADED. */
  admit(application: ApplicationId, finished: AbortSignal): void {
    // The client can disconnect during the token lookup.
    if (application === BUILT_IN || finished.aborted) return;
    if ((this.#counts.get(application) ?? 0) >= READERS_MAX) {
      const message = `the application has ${READERS_MAX} event reads and subscriptions open, which is the limit: close some, and retry`;
      throw new ParleyError('OVERLOADED', message, {}, { retryAfterMs: 1000 });
    }
    this.#count(application, 1);
    finished.addEventListener('abort', () => this.#count(application, -1));
  }

  #count(application: ApplicationId, change: number): void {
    const count = (this.#counts.get(application) ?? 0) + change;
    if (count === 0) this.#counts.delete(application);
    else this.#counts.set(application, count);
  }
}
