/** Account erasure and legal holds. */
import type { ServiceDescriptor } from '../../../platform/service/descriptor.ts';
import { HOLD_JOB, ERASURE_JOB } from './contract.ts';
import { ERASURE_TABLES } from '../identity/erasure/tables.ts';

export const PRIVACY = {
  schema: undefined,
  tables: ERASURE_TABLES,
  jobs: [ERASURE_JOB, HOLD_JOB],
  pool: { poolMax: 2 },
  gatewayCalls: [],
  adminCalls: [],
  stopMs: 1000,
  load: async () => (await import('./privacy.ts')).Privacy,
} as const satisfies ServiceDescriptor;
