/**
 * Copies every topic to Kafka, for operators who keep their events there. One worker does this for the whole cluster,
 * and another takes over within 10 s if it dies. Uncommitted events are resent with the same ID, so delivery is ordered
 * and at least once.
 */
import type { Timers } from '../../../core/clock.ts';
import { counter, type Logger, type Metered, type MetricSample } from '../../../core/observe.ts';
import { RENEW_MS, type PositionStore } from '../../../platform/journal/contract.ts';
import { STEP_MS_MAX } from '../../../platform/jobs/stalls.ts';
import { WorkLoops } from '../../../platform/jobs/work-loops.ts';
import { ACTION_TOPIC } from '../events/contract.ts';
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

export const KAFKA_GROUP = 'kafka';
const NAME = 'copying events to Kafka';

export class KafkaSink implements Metered {
  readonly #options: KafkaSinkOptions;
  readonly #loop: WorkLoops;
  /** Set while this worker holds the slot. */
  #copyLoops: WorkLoops | undefined;
  #producer: KafkaProducer | undefined;
  #isPrepared = false;
  #events = 0;

  constructor(options: KafkaSinkOptions) {
    const { timers, log } = options;
    this.#options = options;
    this.#loop = new WorkLoops({ name: NAME, max: 1, timers, log });
  }

  start(): void {
    this.#loop.repeat(async () => {
      const { positions } = this.#options;
      if (!this.#isPrepared) await positions.prepare();
      this.#isPrepared = true;
      const isOwn = (await positions.acquire()).length > 0;
      if (!isOwn) await this.#stopCopying();
      else if (this.#copyLoops === undefined) {
        this.#producer ??= await this.#options.openProducer();
        this.#copyLoops = this.#startCopying(this.#producer);
      }
      return RENEW_MS;
    });
  }

  async stop(): Promise<void> {
    await this.#loop.stop();
    await this.#stopCopying();
    if (this.#isPrepared) await this.#options.positions.release().catch(() => undefined);
    await this.#producer?.stop();
  }

  metrics(): readonly MetricSample[] {
    return [counter('parley_kafka_events_total', 'Events acknowledged by Kafka', this.#events)];
  }

  #startCopying(producer: KafkaProducer): WorkLoops {
    const { topics, withActions, timers, log } = this.#options;
    const list = topics.list().filter((topic) => topic !== ACTION_TOPIC || withActions === true);
    const copying = new WorkLoops({ name: NAME, max: list.length, timers, log });
    for (const topic of list) {
      const follower = new TopicFollower({
        ...{ topics, topic, group: KAFKA_GROUP },
        onEvents: async (events) => {
          const messages = events.map((event) => toKafkaMessage(event, this.#options));
          for (const batch of splitIntoBatches(messages)) await producer.send(batch);
          this.#events += events.length;
        },
      });
      copying.repeat(async () => {
        await follower.poll();
        return 0;
      }, STEP_MS_MAX);
    }
    return copying;
  }

  async #stopCopying(): Promise<void> {
    const copying = this.#copyLoops;
    this.#copyLoops = undefined;
    await copying?.stop();
  }
}
