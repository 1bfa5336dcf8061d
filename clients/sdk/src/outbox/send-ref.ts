/**
 * What the sender of a message holds of it. It outlives the outbox: the message may be accepted after the
 * client was stopped and started again, or taken over by another tab and back.
 */
import type { Accepted, Key, MessageRef, SendState } from '../message-interface.ts';
import { ClientError } from '../protocol/errors.ts';
import { Cell, isShallowEqual } from '../store.ts';
import type { Failure } from './outbox-entry.ts';
import type { SettledSend } from './outbox-events.ts';

/** Both answer whether they did it. */
export interface RefActions {
  retry(): boolean;
  cancel(): boolean;
}

export class SendRef implements MessageRef {
  readonly key: Key;
  readonly state: Cell<SendState>;
  #actions: RefActions | undefined;
  #promise!: Promise<Accepted>;
  #resolve!: (accepted: Accepted) => void;
  #reject!: (error: ClientError) => void;
  #isRejected = false;

  constructor(key: Key) {
    this.key = key;
    this.state = new Cell<SendState>({ is: 'SENDING', step: 'saving' }, isShallowEqual);
    this.#renew();
  }

  /** An outbox has the message to send, or has failed to send it. */
  held(actions: RefActions, failed: Failure | undefined): void {
    this.#actions = actions;
    if (failed === undefined) this.renewed();
    else this.rejected(failed);
  }

  /** No outbox has the message any more, and nothing here tells whether it was sent. */
  gone(): void {
    const reason = 'COMMIT_UNKNOWN';
    this.#actions = undefined;
    this.state.set({ is: 'FAILED', reason, retryable: false });
    this.#isRejected = true;
    this.#reject(new ClientError(reason, 'another owner has taken over'));
  }

  get accepted(): Promise<Accepted> {
    return this.#promise;
  }

  retry(): void {
    if (this.#actions?.retry() === true) this.renewed();
  }

  cancel(): boolean {
    return this.#actions?.cancel() === true;
  }

  settled(settled: SettledSend): void {
    // A failed message may turn out to be accepted: its row appeared.
    this.renewed();
    const { sequence, timeMs, queued } = settled;
    this.state.set({ is: queued > 0 ? 'STORED' : 'SENT' });
    this.#resolve({ conversationId: settled.entry.conversationId, sequence, timeMs });
  }

  rejected(failure: Failure): void {
    this.#isRejected = true;
    this.#reject(new ClientError(failure.reason, 'not sent', failure));
  }

  /** The message is to be sent after all: `accepted` is a promise to be settled again. */
  renewed(): void {
    if (this.#isRejected) this.#renew();
  }

  #renew(): void {
    this.#isRejected = false;
    this.#promise = new Promise((resolve, reject) => {
      this.#resolve = resolve;
      this.#reject = reject;
    });
    // An application may read the outcome from `state` alone.
    this.#promise.catch(() => undefined);
  }
}
