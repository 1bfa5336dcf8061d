/** Deliveries to bots that are not connected. */
import type { ServiceDescriptor } from '../../../platform/service/descriptor.ts';
import { BOT_JOB } from './contract.ts';

export const BOTS = {
  schema: undefined,
  tables: {},
  jobs: [BOT_JOB],
  pool: { poolMax: 1 },
  gatewayCalls: [],
  adminCalls: [],
  stopMs: 2000,
  load: async () => (await import('./bots.ts')).Bots,
} as const satisfies ServiceDescriptor;
