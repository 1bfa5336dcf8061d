/** The messages queued for other replicas since the last `take()` call, grouped by when they may be sent. */
import type { Message } from './message.ts';

const NONE: readonly Message[] = [];

export class OutgoingMessages {
  #sendNow: Message[] = [];
  #sendAfterPersist: Message[] = [];

  get isEmpty(): boolean {
    return this.#sendNow.length === 0 && this.#sendAfterPersist.length === 0;
  }

  send(message: Message): void {
    if (requiresPersist(message)) this.#sendAfterPersist.push(message);
    else this.#sendNow.push(message);
  }

  /**
   * Drops queued messages that are still waiting for a write when the term ends. The state they depend on was never
   * persisted, so they must not be sent.
   */
  forgetPromises(): void {
    this.#sendAfterPersist = [];
  }

  take(): { sendNow: readonly Message[]; sendAfterPersist: readonly Message[] } {
    const taken = {
      sendNow: this.#sendNow.length === 0 ? NONE : this.#sendNow,
      sendAfterPersist: this.#sendAfterPersist.length === 0 ? NONE : this.#sendAfterPersist,
    };
    if (this.#sendNow.length > 0) this.#sendNow = [];
    if (this.#sendAfterPersist.length > 0) this.#sendAfterPersist = [];
    return taken;
  }
}

/**
 * A message counts as a promise if a crash could make it untrue. Promises are only sent once all earlier writes are
 * durable. This includes vote requests, because they describe the candidate's log. Otherwise, a candidate could crash
 * and then be elected based on a log that no longer exists.
 */
function requiresPersist(message: Message): boolean {
  switch (message.kind) {
    case 'vote':
    case 'append-reply':
      return true;
    case 'vote-reply':
      return message.isGranted;
    default:
      return false;
  }
}
