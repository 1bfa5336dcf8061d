/** The tables and jobs of the revocation log. The node starts the jobs together with the backup schedule. */
import type { Declaration } from '../../../platform/service/descriptor.ts';
import { durable, temporary } from '../../../platform/service/tables.ts';
import { COPY_JOB, PRUNE_JOB } from './contract.ts';
import { eraseSecrets } from './revocation-table.ts';

export const REVOCATION_LOG = {
  schema: undefined,
  tables: {
    revocations: {
      ...durable('keepNewest', 'administration', 'retained'),
      // The new backup chain has no backup that lacks these revocations.
      rekey: 'discard',
      isUncounted: true,
      onErasure: { prepare: eraseSecrets },
    },
    revocation_span: { ...durable('keepNewest', 'administration', 'noUserIds'), isUncounted: true },
    refreshed_sessions: temporary('noUserIds'),
    created_accounts: temporary('retained'),
  },
  jobs: [COPY_JOB, PRUNE_JOB],
} as const satisfies Declaration;
