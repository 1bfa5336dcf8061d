/** The index for backends' conversation queries. It uses the accounts pool. */
import type { ServiceDescriptor } from '../../../platform/service/descriptor.ts';
import { derived } from '../../../platform/service/tables.ts';
import { MIGRATIONS, SCHEMA } from './query-schema.ts';
import { QUERY_INDEX_JOB } from './contract.ts';

export const QUERIES = {
  schema: { schema: SCHEMA, migrations: MIGRATIONS },
  tables: {
    'parley_queries.conversations': derived('noUserIds'),
    'parley_queries.postings': derived('noUserIds'),
  },
  jobs: [QUERY_INDEX_JOB],
  pool: undefined,
  gatewayCalls: [],
  adminCalls: [],
  stopMs: 1000,
  load: async () => (await import('./conversation-index.ts')).ConversationIndex,
} as const satisfies ServiceDescriptor;
