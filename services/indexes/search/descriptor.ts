/** Message search. */
import type { ServiceDescriptor } from '../../../platform/service/descriptor.ts';
import { derived } from '../../../platform/service/tables.ts';
import { MIGRATIONS, SCHEMA } from './search-schema.ts';
import { SEARCH_JOB, INDEX_SWITCH_JOB } from './contract.ts';

export const SEARCH = {
  schema: { schema: SCHEMA, migrations: MIGRATIONS },
  tables: {
    'parley_search.parts': derived('noUserIds'),
    'parley_search.conversations': derived('noUserIds'),
    'parley_search.filters': derived('noUserIds'),
    'parley_search.progress': derived('noUserIds'),
    // The indexer deletes an OpenSearch index only while a row names it.
    'parley_search.generations': derived('noUserIds', "state = 'retired'"),
  },
  jobs: [SEARCH_JOB, INDEX_SWITCH_JOB],
  // One connection writes to the index. The others serve user queries.
  pool: { poolMax: 4 },
  gatewayCalls: ['findParts'],
  adminCalls: ['getSearch', 'rebuildSearch'],
  stopMs: 1000,
  feature: 'search',
  disabledMessage: 'this server has no search index',
  adminMessage:
    'this node has no search index: use a running gateway node, and check PARLEY_FEATURES_OFF',
  load: async () => (await import('./search.ts')).Search,
} as const satisfies ServiceDescriptor;
