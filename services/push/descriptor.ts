/** Push notifications. */
import type { ServiceDescriptor } from '../../platform/service/descriptor.ts';
import { derived, durable, temporary } from '../../platform/service/tables.ts';
import { MIGRATIONS, SCHEMA } from './push-schema.ts';
import { PUSH_JOB } from './contract.ts';

export const PUSH = {
  schema: { schema: SCHEMA, migrations: MIGRATIONS },
  tables: {
    push_keys: durable('keepNewest', 'credentials', 'noUserIds'),
    'parley_push.unread': derived('erasedByCode'),
    'parley_push.changes': derived('erasedByCode'),
    'parley_push.counted': derived('erasedByCode'),
    'parley_push.store': derived('noUserIds'),
    'parley_push.rounds': temporary('erasedByCode'),
    'parley_push.deliveries': temporary('erasedByCode'),
    'parley_push.notices': temporary('erasedByCode'),
  },
  jobs: [PUSH_JOB],
  pool: { poolMax: 3 },
  gatewayCalls: ['webPushKey', 'testPush', 'notify'],
  adminCalls: ['tracePush', 'testApplicationPush'],
  stopMs: 2000,
  feature: 'push',
  disabledMessage: 'this server does not send notifications',
  adminMessage:
    'this server does not send notifications: use a gateway node, and check PARLEY_FEATURES_OFF',
  load: async () => (await import('./push.ts')).Push,
} as const satisfies ServiceDescriptor;
