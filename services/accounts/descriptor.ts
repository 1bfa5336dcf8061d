/** The node opens the accounts before every service, and closes them after the last one. */
import { MIGRATIONS } from '../../platform/database/shared-schema.ts';
import type { Declaration, ServiceDescriptor } from '../../platform/service/descriptor.ts';
import {
  ACCOUNT_CLEANUP_JOB,
  INVITATION_JOB,
  PROVIDER_CHECK_JOB,
  REVOCATION_JOB,
  PRELOAD_JOB,
  SIGNING_KEY_JOB,
  USER_CHANGE_JOB,
} from './identity/contract.ts';
import { AUDIT_JOB } from './audit/contract.ts';
import { DIRECTORY_JOB } from './applications/contract.ts';
import { APPLICATION_TABLES } from './applications/tables.ts';
import { AUDIT_TABLES } from './audit/tables.ts';
import { IDENTITY_TABLES } from './identity/tables.ts';

export const ACCOUNTS = {
  schema: { schema: '', migrations: MIGRATIONS },
  tables: { ...APPLICATION_TABLES, ...AUDIT_TABLES, ...IDENTITY_TABLES },
  jobs: [
    ACCOUNT_CLEANUP_JOB,
    AUDIT_JOB,
    DIRECTORY_JOB,
    PROVIDER_CHECK_JOB,
    REVOCATION_JOB,
    SIGNING_KEY_JOB,
    PRELOAD_JOB,
    USER_CHANGE_JOB,
  ],
} as const satisfies Declaration;

export const INVITATIONS = {
  schema: undefined,
  tables: {},
  jobs: [INVITATION_JOB],
  pool: undefined,
  gatewayCalls: [],
  adminCalls: [],
  stopMs: 1000,
  load: async () => (await import('./identity/invitations/invitation-sender.ts')).InvitationSender,
} as const satisfies ServiceDescriptor;
