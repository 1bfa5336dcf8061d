/** The optional export of events to Kafka. */
import type { ServiceDescriptor } from '../../../platform/service/descriptor.ts';
import { KAFKA_JOB } from '../events/contract.ts';

export const KAFKA = {
  schema: undefined,
  tables: {},
  jobs: [KAFKA_JOB],
  pool: { poolMax: 1 },
  gatewayCalls: [],
  adminCalls: [],
  stopMs: 1000,
  isConfigured: (config) => !config.kafkaUrl.isEmpty(),
  load: async () => (await import('./kafka.ts')).KafkaExport,
} as const satisfies ServiceDescriptor;
