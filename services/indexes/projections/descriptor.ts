/** Optional SQL tables that mirror the conversations. */
import type { ServiceDescriptor } from '../../../platform/service/descriptor.ts';
import { derived } from '../../../platform/service/tables.ts';
import { SCHEMA } from './table-definitions.ts';
import { PROJECTION_JOB } from './contract.ts';

export const PROJECTIONS = {
  // The projector creates its tables itself, and rebuilds them in a new database.
  schema: { schema: SCHEMA, migrations: [] },
  tables: {
    // The row names the generation that the views read.
    'parley_tables.projection': derived(
      'noUserIds',
      "complete_at = null, holder = null, held_until = '-infinity'",
    ),
    'parley_tables.projection_shards': { ...derived('noUserIds'), hasShardRows: true },
    'parley_tables.names': { ...derived('retained'), onErasure: { deleteBy: 'user_id' } },
    'parley_tables.conversations_N': derived('retained'),
    'parley_tables.members_N': derived('retained'),
    'parley_tables.messages_N': derived('retained'),
  },
  jobs: [PROJECTION_JOB],
  // The second connection is for operator queries.
  pool: { poolMax: 2 },
  gatewayCalls: [],
  adminCalls: ['getProjections', 'rebuildProjections'],
  stopMs: 1000,
  isConfigured: (config) => config.projections === 'on',
  adminMessage: 'projections are not running: set PARLEY_PROJECTIONS=on and restart the server',
  load: async () => (await import('./projections.ts')).Projections,
} as const satisfies ServiceDescriptor;
