/** Converts the data of earlier releases. */
import type { ServiceDescriptor } from '../../platform/service/descriptor.ts';
import {
  ACCOUNT_MIGRATION_JOB,
  FILE_NAMES_JOB,
  GROUP_DM_JOB,
  URL_ENCRYPTION_JOB,
} from './contract.ts';

export const UPGRADES = {
  schema: undefined,
  tables: {},
  jobs: [ACCOUNT_MIGRATION_JOB, FILE_NAMES_JOB, GROUP_DM_JOB, URL_ENCRYPTION_JOB],
  // The conversions soon finish, so they borrow the connections of the accounts.
  pool: undefined,
  gatewayCalls: [],
  adminCalls: [],
  stopMs: 1000,
  load: async () => (await import('./upgrades.ts')).Upgrades,
} as const satisfies ServiceDescriptor;
