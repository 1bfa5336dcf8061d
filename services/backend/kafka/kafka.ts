/** Optional export of events to Kafka (services/backend/kafka). */
import { setTimeout as sleep } from 'node:timers/promises';
import type { Logger, MetricSample } from '../../../core/observe.ts';
import { SharedPositions } from '../../../platform/journal/shared-positions.ts';
import type { Topics } from '../events/topics.ts';
import { Database } from '../../../platform/database/database.ts';
import type { DatabaseTarget } from '../../../platform/database/database-target.ts';
import { KafkaSink } from './kafka-sink.ts';
import { parseKafkaUrl } from '../../../platform/outbound/kafka-url.ts';
import { REAL_TIMERS } from '../../../platform/system/real-time.ts';
import type { Secret } from '../../../platform/system/secret.ts';

interface KafkaExportOptions {
  readonly target: DatabaseTarget;
  readonly topics: Topics;
  readonly url: Secret;
  readonly publicUrl: string;
  /** A cluster-wide unique name for this node. */
  readonly worker: string;
  /** If true, this node only exports when there is no dedicated node available. */
  readonly isHelper: boolean;
  readonly log: Logger;
}

const STOP_MS = 1_000;

export class KafkaExport {
  readonly #database: Database;
  readonly #sink: KafkaSink;

  /** Starts exporting on construction. */
  constructor({ target, topics, url, publicUrl, worker, isHelper, log }: KafkaExportOptions) {
    const kafka = parseKafkaUrl(url.reveal());
    const database = new Database({ target, poolMax: 1 });
    this.#database = database;
    this.#sink = new KafkaSink({
      // Kafka belongs to the operator, so it receives every application's events.
      topics: topics.withReader({ audience: () => true }),
      withActions: kafka.withActions === true,
      // Loaded on demand to save memory.
      openProducer: async () => {
        const { TcpProducer } = await import('./tcp-producer.ts');
        return new TcpProducer(kafka);
      },
      positions: new SharedPositions({
        ...{ database, consumer: 'kafka', worker, isHelper, shards: 1 },
      }),
      ...{ prefix: kafka.prefix, source: publicUrl || '/parley', timers: REAL_TIMERS, log },
    });
    this.#sink.start();
  }

  async stop(): Promise<void> {
    await Promise.race([this.#sink.stop(), sleep(STOP_MS, undefined, { ref: false })]);
    await Promise.race([this.#database.stop(), sleep(STOP_MS, undefined, { ref: false })]);
  }

  metrics(): readonly MetricSample[] {
    return this.#sink.metrics();
  }
}
