/**
 * Copies every topic to Kafka, for operators who keep their events there. One worker does this for the whole cluster,
 * and another takes over within 10 s if it dies. Uncommitted events are resent with the same ID, so delivery is ordered
 * and at least once.
 */
import type { Timers } from '../../../core/clock.ts';
import {
  counter,
  type Logger,
  type Metered,
  type MetricSample,
} from '../../../core/monitoring/observe.ts';
import { RENEW_MS, type PositionStore } from '../../../platform/journal/contract.ts';
import { Job } from '../../../platform/jobs/job.ts';
import { ACTION_TOPIC, KAFKA_GROUP, KAFKA_JOB } from '../events/contract.ts';
import { TopicFollower } from '../events/topic-follower.ts';
import type { Topics } from '../events/topics.ts';
import { splitIntoBatches, toKafkaMessage, type KafkaMessage } from './kafka-messages.ts';

/** A send resolves once Kafka has stored all messages on the configured number of replicas. */
export interface KafkaProducer {
  send(messages: readonly KafkaMessage[]): Promise<void>;
  /** Never rejects. */
  stop(): Promise<void>;
}

interface KafkaSinkOptions {
  readonly topics: Pick<Topics, 'list' | 'read' | 'commit'>;
  readonly openProducer: () => Promise<KafkaProducer>;
  /** The positions store. There is a single slot, which is held by one worker at a time. */
  readonly positions: Pick<PositionStore, 'prepare' | 'acquire' | 'release'>;
  readonly prefix: string;
  /** Off by default, because an existing Kafka user may not be allowed to create another topic. */
  readonly withActions?: boolean;
  /** Identifies the server as the CloudEvents source. */
  readonly source: string;
  readonly timers: Timers;
  readonly log: Logger;
}

export class KafkaSink extends Job implements Metered {
  readonly #options: KafkaSinkOptions;
  /** Empty unless this worker holds the slot. */
  readonly #followers: TopicFollower[] = [];
  #producer: KafkaProducer | undefined;
  #isPrepared = false;
  #events = 0;

  constructor(options: KafkaSinkOptions) {
    super({ ...options, ...KAFKA_JOB, retryMsMax: RENEW_MS, run: () => this.#renewLease() });
    this.#options = options;
  }

  override async stop(): Promise<void> {
    await super.stop();
    await this.#stopCopying();
    if (this.#isPrepared) await this.#options.positions.release().catch(() => undefined);
    await this.#producer?.stop();
  }

  metrics(): readonly MetricSample[] {
    return [counter('parley_kafka_events_total', 'Events acknowledged by Kafka', this.#events)];
  }

  async #renewLease(): Promise<number> {
    const { positions, openProducer } = this.#options;
    if (!this.#isPrepared) await positions.prepare();
    this.#isPrepared = true;
    if ((await positions.acquire()).length === 0) await this.#stopCopying();
    else if (this.#followers.length === 0)
      this.#startCopying((this.#producer ??= await openProducer()));
    return RENEW_MS;
  }

  #startCopying(producer: KafkaProducer): void {
    const { topics, withActions, timers, log } = this.#options;
    const list = topics.list().filter((topic) => topic !== ACTION_TOPIC || withActions === true);
    for (const topic of list) {
      const follower = new TopicFollower({
        ...{ ...KAFKA_JOB, topics, topic, group: KAFKA_GROUP, timers, log },
        onEvents: async (events) => {
          const messages = events.map((event) => toKafkaMessage(event, this.#options));
          for (const batch of splitIntoBatches(messages)) await producer.send(batch);
          this.#events += events.length;
        },
      });
      this.#followers.push(follower);
      follower.start();
    }
  }

  async #stopCopying(): Promise<void> {
    await Promise.all(this.#followers.splice(0).map((follower) => follower.stop()));
  }
}
