/**
 * Applies the revocations in the account logs to a database that went back in time. One node at a time walks the users,
 * and another continues from its position if it stops. Every step is idempotent.
 */
import { decodeUuid, encodeId, encodeUuid } from '../../../core/ids.ts';
import type { Logger } from '../../../core/monitoring/observe.ts';
import { SYSTEM_USER } from '../../../core/rules/system-user.ts';
import type { AuditLog } from '../../accounts/audit/contract.ts';
import type { Database } from '../../../platform/database/database.ts';
import { readText } from '../../../platform/database/rows.ts';
import {
  createTableQueue,
  type QueueTable,
  type RowLease,
} from '../../../platform/jobs/table-queue.ts';
import type { Queue, Checkpoint } from '../../../platform/jobs/queue-job.ts';
import {
  LIST_SESSION_USERS,
  REVOKE_SESSIONS_AGAIN,
  SESSION_USERS_AT_ONCE,
} from '../../accounts/identity/sessions/restore.ts';
import { REVOKE_TOKENS_AGAIN } from '../../accounts/identity/service-tokens/restore.ts';

interface RepairOptions {
  readonly database: Pick<Database, 'query'>;
  readonly listRevokedSessions: (user: Uint8Array) => Promise<readonly Uint8Array[]>;
  readonly audit: Pick<AuditLog, 'enqueue'>;
  readonly nowMs: () => number;
  readonly signal: AbortSignal;
  readonly log: Logger;
}

interface Repair {
  /** The last user whose sessions are repaired. */
  readonly after: string;
  readonly lease: RowLease;
}

export const DUE_REPAIRS = 'losses where repair_at <= now()';

const REPAIRS: QueueTable = {
  table: 'losses',
  key: ['loss_id'],
  isDue: 'repair_at <= now()',
  isPending: 'repair_at is not null',
  orderBy: 'repair_at',
  columns: `coalesce(repaired_user_id, '${'0'.repeat(32)}') as after`,
  lease: { column: 'repair_at', durationMs: 5_000 },
};

export async function isRepairPending(database: Pick<Database, 'query'>): Promise<boolean> {
  const text = 'select from losses where repair_at is not null';
  return (await database.query({ name: 'repair_pending', text, isRead: true }, [])).length > 0;
}

export function createRepairQueue(database: Pick<Database, 'query'>): Queue<Repair> {
  return createTableQueue(database, REPAIRS, (row, lease) => ({
    after: readText(row, 'after'),
    lease,
  }));
}

export async function repairRevocations(
  options: RepairOptions,
  repair: Repair,
  checkpoint: Checkpoint,
): Promise<void> {
  // In the account log, a service token is a session of the system user.
  const tokens = await revoke(options, 'tokens', [SYSTEM_USER]);
  let sessions = 0;
  for (let after: string | null = repair.after; after !== null;) {
    if (options.signal.aborted) return;
    checkpoint();
    const ids: string[] = (await options.database.query(LIST_SESSION_USERS, [after])).map((row) =>
      readText(row, 'user_id'),
    );
    sessions += await revoke(
      options,
      'sessions',
      ids.flatMap((id) => decodeUuid(id) ?? []),
    );
    after = ids[SESSION_USERS_AT_ONCE - 1] ?? null;
    if (after !== null) await repair.lease.update('repaired_user_id = $1', [after]);
  }
  await repair.lease.release('repaired_user_id = null, repair_at = null');
  options.log.info('the revocations in the log were applied again', { sessions, tokens });
}

async function revoke(
  options: RepairOptions,
  kind: 'sessions' | 'tokens',
  users: readonly Uint8Array[],
): Promise<number> {
  const logged = await Promise.all(users.map((user) => options.listRevokedSessions(user)));
  const statement = kind === 'sessions' ? REVOKE_SESSIONS_AGAIN : REVOKE_TOKENS_AGAIN;
  const rows = await options.database.query(statement, [
    logged.flat().map((id) => encodeUuid(id)),
    new Date(options.nowMs()),
  ]);
  for (const id of new Set(rows.map((row) => readText(row, 'id')))) {
    const user = kind === 'sessions' ? decodeUuid(id) : undefined;
    const about = user === undefined ? id : encodeId('usr', user);
    options.audit.enqueue({ act: 'revocation.repeated', by: '', from: '', about, outcome: 'done' });
  }
  return rows.length;
}
