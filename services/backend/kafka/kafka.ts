/** Optional export of events to Kafka (services/backend/kafka). */
import type { MetricSample } from '../../../core/monitoring/observe.ts';
import { SharedPositions } from '../../../platform/journal/shared-positions.ts';
import type { Topics } from '../events/topics.ts';
import { KafkaSink } from './kafka-sink.ts';
import { parseKafkaUrl } from '../../../platform/outbound/kafka-url.ts';
import { REAL_TIMERS } from '../../../platform/system/real-time.ts';
import type { ServiceOptions } from '../../../platform/service/descriptor.ts';

interface KafkaExportOptions extends ServiceOptions {
  readonly services: { readonly events: { readonly topics: Topics } };
}

export class KafkaExport {
  readonly #sink: KafkaSink;

  constructor({ config, database, services, worker, isHelper, isCutOff, log }: KafkaExportOptions) {
    const kafka = parseKafkaUrl(config.kafkaUrl.reveal());
    this.#sink = new KafkaSink({
      // Kafka belongs to the operator, so it receives every application's events.
      topics: services.events.topics.withReader({ audience: () => true }),
      withActions: kafka.withActions === true,
      // Loaded on demand to save memory.
      openProducer: async () => {
        const { TcpProducer } = await import('./tcp-producer.ts');
        return new TcpProducer(kafka);
      },
      positions: new SharedPositions({
        ...{ database, consumer: 'kafka', worker, isHelper, isCutOff, shards: 1 },
      }),
      ...{ prefix: kafka.prefix, source: config.publicUrl || '/parley', timers: REAL_TIMERS, log },
    });
  }

  start(): void {
    this.#sink.start();
  }

  stop(): Promise<void> {
    return this.#sink.stop();
  }

  metrics(): readonly MetricSample[] {
    return this.#sink.metrics();
  }
}
