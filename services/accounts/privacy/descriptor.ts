/** Account erasure and legal holds. */
import type { ServiceDescriptor } from '../../../platform/service/descriptor.ts';
import { durable } from '../../../platform/service/tables.ts';
import { HOLD_JOB, ERASURE_JOB } from './contract.ts';

export const PRIVACY = {
  schema: undefined,
  tables: {
    erasures: durable('custom', 'administration', 'retained'),
    holds: durable('custom', 'administration', 'retained'),
    // Without these rows, a shard would never learn that its last hold was released. After a restore, each row names an
    // earlier epoch, so the server sends the holds to its shard again.
    hold_shards: durable('keepNewest', 'administration', 'noUserIds'),
  },
  jobs: [ERASURE_JOB, HOLD_JOB],
  pool: { poolMax: 2 },
  gatewayCalls: [],
  adminCalls: [],
  stopMs: 1000,
  load: async () => (await import('./privacy.ts')).Privacy,
} as const satisfies ServiceDescriptor;
