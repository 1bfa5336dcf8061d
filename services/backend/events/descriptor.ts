/** Event topics and their consumer groups. */
import type { ServiceDescriptor } from '../../../platform/service/descriptor.ts';
import { durable } from '../../../platform/service/tables.ts';
import { MIGRATIONS, SCHEMA } from './event-tables.ts';
import { STATUS_JOB } from './contract.ts';

export const EVENTS = {
  schema: { schema: SCHEMA, migrations: MIGRATIONS },
  tables: {
    'parley_events.groups': durable('custom', 'integrations', 'noUserIds'),
    'parley_events.recorded': durable('custom', 'integrations', 'erasedByCode'),
    'parley_events.statuses': durable('keepNewest', 'integrations', 'erasedByCode'),
  },
  jobs: [STATUS_JOB],
  pool: { poolMax: 3 },
  gatewayCalls: [
    'recordButtonPress',
    'recordReport',
    'listTopics',
    'readTopic',
    'cancelTopicRead',
    'commitTopic',
  ],
  adminCalls: [],
  stopMs: Infinity,
  load: async () => (await import('./topic-service.ts')).ServiceTopics,
} as const satisfies ServiceDescriptor;
