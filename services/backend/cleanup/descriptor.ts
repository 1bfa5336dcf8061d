/** The cleanup after deleted applications and dismissed staff. It uses the accounts pool. */
import type { ServiceDescriptor } from '../../../platform/service/descriptor.ts';
import { CLEANUP_JOB } from '../../accounts/applications/contract.ts';

export const CLEANUP = {
  schema: undefined,
  tables: {},
  jobs: [CLEANUP_JOB],
  pool: undefined,
  gatewayCalls: [],
  adminCalls: [],
  stopMs: Infinity,
  load: async () => (await import('./application-cleanup.ts')).ApplicationCleanup,
} as const satisfies ServiceDescriptor;
