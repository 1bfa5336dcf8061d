/** Combines the sends of all users into atomic batches, as a gateway in front of NATS would. */
import type { SendCallback } from './load-client.ts';

export interface NatsMessage {
  readonly subject: string;
  readonly body: Buffer;
}

type QueuedMessage = NatsMessage & { readonly answer: SendCallback };
type SendBatch = (messages: readonly NatsMessage[], answer: SendCallback) => void;

/** NATS rejects larger batches by default. */
const BATCH_MAX = 1000;

/** Each stream has one batch in flight. The sends that arrive meanwhile form the next batch. */
export class NatsBatcher {
  readonly #sendBatch: SendBatch;
  /** A stream has a queue only while a batch is scheduled or in flight. */
  readonly #queues = new Map<string, QueuedMessage[]>();

  constructor(sendBatch: SendBatch) {
    this.#sendBatch = sendBatch;
  }

  /** The first token of the subject names the stream. */
  send(subject: string, body: Buffer, answer: SendCallback): void {
    const stream = subject.slice(0, subject.indexOf('.'));
    if (!this.#queues.has(stream)) {
      this.#queues.set(stream, []);
      setImmediate(() => this.#flush(stream));
    }
    this.#queues.get(stream)?.push({ subject, body, answer });
  }

  #flush(stream: string): void {
    const batch = this.#queues.get(stream)?.splice(0, BATCH_MAX) ?? [];
    if (batch.length === 0) {
      this.#queues.delete(stream);
      return;
    }
    this.#sendBatch(batch, (outcome, reason) => {
      for (const { answer } of batch) answer(outcome, reason);
      setImmediate(() => this.#flush(stream));
    });
  }
}
