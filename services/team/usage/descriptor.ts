/** The usage history in the admin console. */
import { hasRole } from '../../../platform/config/config.ts';
import type { ServiceDescriptor } from '../../../platform/service/descriptor.ts';
import { durable } from '../../../platform/service/tables.ts';
import { USAGE_JOB } from '../contract.ts';

export const USAGE = {
  schema: undefined,
  tables: {
    usage_samples: { ...durable('keepNewest', 'administration', 'noUserIds'), isUncounted: true },
  },
  jobs: [USAGE_JOB],
  // The last sample is saved during shutdown, which an unreachable database must not delay for long.
  pool: { poolMax: 1, connectDeadlineMs: 2000 },
  gatewayCalls: [],
  adminCalls: ['getUsage'],
  stopMs: Infinity,
  isConfigured: (config) => hasRole(config, 'gateway'),
  load: async () => (await import('./usage-history.ts')).UsageHistory,
} as const satisfies ServiceDescriptor;
