/** Limits each named application's open event reads, which occupy the slots for users' calls while they wait. */
import { BUILT_IN, type ApplicationId } from '../../core/application.ts';
import { ParleyError } from '../../core/errors.ts';

const READERS_MAX = 256;

export class EventReaders {
  readonly #counts = new Map<ApplicationId, number>();

  /**
   * Call this before the token lookup, during which the client can disconnect. Returns a function that admits the
   * reader or throws OVERLOADED.
   */
  watch(onFinished: (done: () => void) => void): (application: ApplicationId) => void {
    const finished = new Promise<void>((resolve) => onFinished(resolve));
    return (application) => {
      if (application === BUILT_IN) return;
      if ((this.#counts.get(application) ?? 0) >= READERS_MAX) {
        const message = `the application has ${READERS_MAX} event reads and subscriptions open, which is the limit: close some, and retry`;
        throw new ParleyError('OVERLOADED', message, {}, { retryAfterMs: 1000 });
      }
      this.#count(application, 1);
      void finished.then(() => this.#count(application, -1));
    };
  }

  #count(application: ApplicationId, change: number): void {
    const count = (this.#counts.get(application) ?? 0) + change;
    if (count === 0) this.#counts.delete(application);
    else this.#counts.set(application, count);
  }
}
