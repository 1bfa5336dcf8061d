/**
 * Applies the revocations in the account logs to a database that went back in time. One node at a time walks the users,
 * and another continues from its position if it stops. Every step is idempotent.
 */
import { decodeUuid, encodeId, encodeUuid } from '../../../core/ids.ts';
import type { Logger } from '../../../core/monitoring/observe.ts';
import { SYSTEM_USER } from '../../../core/rules/system-user.ts';
import type { AuditLog } from '../../accounts/audit/contract.ts';
import type { Database, Row, Value } from '../../../platform/database/database.ts';
import { readText } from '../../../platform/database/rows.ts';
import {
  createTableQueue,
  type QueueTable,
  type RowLease,
} from '../../../platform/jobs/table-queue.ts';
import type { Queue, Checkpoint } from '../../../platform/jobs/queue-job.ts';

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

const USERS_AT_ONCE = 100;
const REPAIRS: QueueTable = {
  table: 'losses',
  key: ['loss_id'],
  isDue: 'repair_at <= now()',
  isPending: 'repair_at is not null',
  orderBy: 'repair_at',
  columns: `coalesce(repaired_user_id, '${'0'.repeat(32)}') as after`,
  lease: { column: 'repair_at', durationMs: 5_000 },
};
const STATEMENTS = {
  users: `select distinct user_id from sessions where user_id > $1 and revoked_at is null order by user_id limit ${USERS_AT_ONCE}`,
  sessions: `update sessions set revoked_at = $2 where session_id = any($1) and revoked_at is null returning user_id as id`,
  tokens: `update service_tokens set revoked_at = $2 where token_id = any($1) and revoked_at is null returning token_id as id`,
} as const;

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
    const ids: string[] = (await run(options, 'users', [after])).map((row) =>
      readText(row, 'user_id'),
    );
    sessions += await revoke(
      options,
      'sessions',
      ids.flatMap((id) => decodeUuid(id) ?? []),
    );
    after = ids[USERS_AT_ONCE - 1] ?? null;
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
  const rows = await run(options, kind, [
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

function run(
  { database }: RepairOptions,
  name: keyof typeof STATEMENTS,
  values: readonly Value[],
): Promise<readonly Row[]> {
  return database.query({ name: `repair_${name}`, text: STATEMENTS[name] }, values);
}
