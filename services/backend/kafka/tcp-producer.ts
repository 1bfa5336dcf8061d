/** A producer for a real Kafka cluster, using @platformatic/kafka. */
import {
  Admin,
  compatibilityPartitioner,
  ProduceAcks,
  Producer,
  stringSerializers,
  type BaseOptions,
} from '@platformatic/kafka';
import { causeChain, type Diagnosis } from '../../../core/monitoring/diagnosis.ts';
import { ParleyError } from '../../../core/errors.ts';
import { diagnoseKafkaError } from './kafka-errors.ts';
import type { KafkaMessage } from './kafka-messages.ts';
import type { KafkaProducer } from './kafka-sink.ts';
import { getSecurityOptions, type KafkaTarget } from '../../../platform/outbound/kafka-url.ts';

type TextProducer = Producer<string, string, string, string>;

const REQUEST_MS = 15_000;
const CONNECT_MS = 5_000;
const CHECK_MS = 4_000;
/** With fewer than two retries, this library's idempotent producer retries forever and never reports an error. */
const RETRIES_MIN = 2;
const RETRY_MS = 250;

export class TcpProducer implements KafkaProducer {
  readonly #options: BaseOptions;
  /**
   * We use one producer per topic, because a failed send resets all of the producer's sequence numbers, and Kafka could
   * then drop a concurrent batch for another topic as a duplicate.
   */
  readonly #producers = new Map<string, TextProducer>();
  #isStopped = false;

  constructor(target: KafkaTarget, requestMs: number = REQUEST_MS) {
    this.#options = buildClientOptions(target, requestMs);
  }

  /** All of the messages must be for the same topic, which is created if it does not exist. */
  async send(messages: readonly KafkaMessage[]): Promise<void> {
    const topic = messages[0]?.topic;
    if (topic === undefined) return;
    try {
      await this.#produce(topic, messages).catch(async (error: unknown) => {
        // Amazon MSK and other services do not create topics on first use.
        if (!causeChain(error).some(({ message }) => message.startsWith('Unknown topic')))
          throw error;
        await this.#createTopic(topic);
        await this.#produce(topic, messages);
      });
    } catch (error) {
      const { cause, fix } = diagnoseKafkaError(error);
      const message = `cannot write to the Kafka topic ${topic}: ${cause}; ${fix}`;
      throw new ParleyError('BACKEND_UNAVAILABLE', message, {}, { cause: error });
    }
  }

  async stop(): Promise<void> {
    this.#isStopped = true;
    await Promise.all([...this.#producers.values()].map(closeProducer));
  }

  async #produce(topic: string, messages: readonly KafkaMessage[]): Promise<void> {
    if (this.#isStopped) throw new ParleyError('DRAINING', 'the server is stopping');
    const producer =
      this.#producers.get(topic) ??
      new Producer({
        ...this.#options,
        // Idempotence prevents duplicates when a send that only appeared to fail is retried.
        ...{ idempotent: true, acks: ProduceAcks.ALL },
        // Assigns keys to the same partitions as Kafka's official clients.
        partitioner: compatibilityPartitioner,
        ...{ autocreateTopics: true, serializers: stringSerializers },
      });
    this.#producers.set(topic, producer);
    await producer.send({ messages: messages.map((one) => ({ ...one })) });
  }

  /** Uses the broker's defaults for partitions and replicas, as automatic creation does. */
  async #createTopic(topic: string): Promise<void> {
    const admin = new Admin({ ...this.#options });
    try {
      await admin.createTopics({ topics: [topic] });
    } catch (error) {
      if (!causeChain(error).some((one) => Reflect.get(one, 'apiId') === 'TOPIC_ALREADY_EXISTS'))
        throw error;
    } finally {
      await admin.close().catch(() => undefined);
    }
  }
}

/** Connects, authenticates and fetches the list of brokers. Returns undefined on success. */
export async function checkKafka(
  target: KafkaTarget,
  requestMs: number = CHECK_MS,
): Promise<Diagnosis | undefined> {
  let admin: Admin | undefined;
  try {
    admin = new Admin({
      ...buildClientOptions(target, requestMs),
      retries: target.brokers.length - 1,
    });
    await admin.metadata({ topics: [] });
    return undefined;
  } catch (error) {
    return diagnoseKafkaError(error);
  } finally {
    await admin?.close().catch(() => undefined);
  }
}

function buildClientOptions(target: KafkaTarget, requestMs: number): BaseOptions {
  return {
    clientId: 'parley',
    bootstrapBrokers: [...target.brokers],
    ...getSecurityOptions(target),
    connectTimeout: Math.min(CONNECT_MS, requestMs),
    requestTimeout: requestMs,
    // How long the broker waits for its replicas. This is shorter than the client's timeout, so that we receive the
    // broker's error.
    timeout: Math.ceil(0.8 * requestMs),
    // Each retry starts at the next bootstrap broker.
    retries: Math.max(RETRIES_MIN, target.brokers.length),
    retryDelay: Math.min(RETRY_MS, requestMs),
  };
}

/** Ignores errors, because an already broken connection counts as closed. */
function closeProducer(producer: TextProducer): Promise<void> {
  return producer.close(true).catch(() => undefined);
}
