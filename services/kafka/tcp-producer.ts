/** Kafka itself, by @platformatic/kafka. */
import {
  compatibilityPartitioner,
  ProduceAcks,
  Producer,
  stringSerializers,
} from '@platformatic/kafka';
import { ParleyError } from '../../core/errors.ts';
import type { KafkaMessage } from './kafka-messages.ts';
import type { KafkaProducer } from './kafka-sink.ts';
import { securityOf, type KafkaTarget } from './kafka-url.ts';

const ANSWER_MS_MAX = 15_000;

export class TcpProducer implements KafkaProducer {
  readonly #producer: Producer<string, string, string, string>;

  constructor(target: KafkaTarget) {
    this.#producer = new Producer({
      ...{ clientId: 'parley', bootstrapBrokers: [...target.brokers], timeout: ANSWER_MS_MAX },
      ...securityOf(target),
      // A try that only seemed to fail is not written a second time.
      ...{ idempotent: true, acks: ProduceAcks.ALL },
      // Where Kafka's own clients would put a key.
      partitioner: compatibilityPartitioner,
      ...{ autocreateTopics: true, serializers: stringSerializers },
    });
  }

  async send(messages: readonly KafkaMessage[]): Promise<void> {
    try {
      await this.#producer.send({ messages: messages.map((one) => ({ ...one })) });
    } catch (cause) {
      throw new ParleyError('BACKEND_UNAVAILABLE', `Kafka: ${reasonIn(cause)}`, {}, { cause });
    }
  }

  async stop(): Promise<void> {
    // A connection that is broken already is closed as well.
    await this.#producer.close(true).catch(() => undefined);
  }
}

/** The library's errors hold lists of errors, of which the innermost says most. */
function reasonIn(thrown: unknown): string {
  if (!(thrown instanceof Error)) return 'it failed';
  const inner: unknown = thrown instanceof AggregateError ? thrown.errors[0] : thrown.cause;
  return inner instanceof Error ? reasonIn(inner) : thrown.message;
}
