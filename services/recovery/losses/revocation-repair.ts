/**
 * Applies the revocations in the account logs to a database that went back in time. One node at a time walks the users,
 * and another continues from its position if it stops. Every step is idempotent.
 */
import { decodeUuid, encodeId, encodeUuid } from '../../../core/ids.ts';
import type { Logger } from '../../../core/observe.ts';
import { SYSTEM_USER } from '../../../core/system-user.ts';
import type { AuditLog } from '../../accounts/audit/contract.ts';
import type { Database, Row, Value } from '../../../platform/database/database.ts';
import { readText } from '../../../platform/database/rows.ts';
import { buildLeaseEnd } from '../../../platform/jobs/lease.ts';

interface RepairOptions {
  readonly database: Pick<Database, 'query'>;
  readonly listRevokedSessions: (user: Uint8Array) => Promise<readonly Uint8Array[]>;
  readonly audit: Pick<AuditLog, 'enqueue'>;
  readonly nowMs: () => number;
  readonly signal: AbortSignal;
  readonly log: Logger;
}

export const DUE_REPAIRS = 'losses where repair_at <= now()';

const USERS_AT_ONCE = 100;
const LEASE = buildLeaseEnd(5_000);
const STATEMENTS = {
  claim: `update losses set repair_at = ${LEASE} where loss_id = (select loss_id from ${DUE_REPAIRS} limit 1 for update skip locked)
    returning loss_id, coalesce(repaired_user_id, '${'0'.repeat(32)}') as after`,
  advance: `update losses set repaired_user_id = $2, repair_at = case when $2::uuid is not null then ${LEASE} end
    where loss_id = $1 and repair_at is not null`,
  users: `select distinct user_id from sessions where user_id > $1 and revoked_at is null order by user_id limit ${USERS_AT_ONCE}`,
  sessions: `update sessions set revoked_at = $2 where session_id = any($1) and revoked_at is null returning user_id as id`,
  tokens: `update service_tokens set revoked_at = $2 where token_id = any($1) and revoked_at is null returning token_id as id`,
} as const;

export async function isRepairPending(database: Pick<Database, 'query'>): Promise<boolean> {
  const text = 'select from losses where repair_at is not null';
  return (await database.query({ name: 'repair_pending', text, isRead: true }, [])).length > 0;
}

/** Returns at once if no repair is due. */
export async function repairRevocations(options: RepairOptions): Promise<void> {
  const [claimed] = await run(options, 'claim', []);
  if (claimed === undefined) return;
  // In the account log, a service token is a session of the system user.
  const tokens = await revoke(options, 'tokens', [SYSTEM_USER]);
  let sessions = 0;
  for (let after: string | null = readText(claimed, 'after'); after !== null; ) {
    if (options.signal.aborted) return;
    const ids: string[] = (await run(options, 'users', [after])).map((row) =>
      readText(row, 'user_id'),
    );
    sessions += await revoke(
      options,
      'sessions',
      ids.flatMap((id) => decodeUuid(id) ?? []),
    );
    after = ids[USERS_AT_ONCE - 1] ?? null;
    await run(options, 'advance', [readText(claimed, 'loss_id'), after]);
  }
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
