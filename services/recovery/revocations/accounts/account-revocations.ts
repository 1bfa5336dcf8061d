/** Applies and undoes the log's entries for PostgreSQL tables, by the rules that the tables declare. */
import { getApplicationOfId } from '../../../../core/rules/application.ts';
import type { DatabaseSession } from '../../../../platform/database/database.ts';
import { readText } from '../../../../platform/database/rows.ts';
import { SKIP_REVOCATIONS } from '../../../../platform/database/skip-revocations.ts';
import type { KeyWrap } from '../../../accounts/identity/ports.ts';
import { TABLES } from '../../../service-list.ts';
import type { Revocation, RevocationDescription, RevocationOutcome } from '../contract.ts';
import { insertCreatedAccounts } from './created-accounts.ts';
import { applyRefreshes, CREATED, describeQueuedKind } from './queued-changes.ts';
import {
  findKind,
  groupByRow,
  planSteps,
  reduceSteps,
  type RowChange,
  toRowChanges,
} from './row-changes.ts';
import { filterRows, writeRows } from './write-rows.ts';

export interface ChosenRevocations {
  /** May include entries that the database already has. */
  readonly apply: readonly Revocation[];
  /** Includes the entries that earlier restores undid. */
  readonly undo: readonly Revocation[];
  /** False if a revocation may be missing, so that sessions cannot be trusted and nothing may give access back. */
  readonly isLogComplete: boolean;
}

interface ReplayOptions extends ChosenRevocations {
  readonly openKeyWrap: () => KeyWrap;
  /** The time that the operator chose, if any. */
  readonly pointMs?: number | undefined;
  /** The database's entries up to this time count as unchanged. By default, all of its entries do. */
  readonly restoredMs?: number;
  /** Returns the temporary copies of a table, from which its merge rule brings rows back. */
  readonly listCopies?: (table: string) => readonly string[];
}

export type Outcomes = ReadonlyMap<string, RevocationOutcome>;

/** Restored sessions and sign-up links follow their own entries. */
const KEEP_INVITATIONS = "select set_config('parley.keep_invitations', 'on', true)";
const REVOKE_SESSIONS =
  'update sessions set revoked_at = now() where revoked_at is null and user_id = any($1::uuid[])';
const LOCK_ACCOUNTS = `update users set suspended_at = coalesce(suspended_at, now()), password_hash = '',
  version = version + 1, updated_at = now() where user_id = any($1::uuid[]) and kind <> 'deleted'`;

export function describeAccountRevocation({ kind: name }: Revocation): RevocationDescription {
  const queued = describeQueuedKind(name);
  if (queued !== undefined) return queued;
  const kind = findKind(name)?.kind;
  return {
    text: kind?.text ?? name,
    endsAccess: kind?.givesAccess !== true,
    canUndo: kind !== undefined && kind.isFinal !== true,
  };
}

/** Returns the chosen entries together with their side effects, such as the links that disabling an account revoked. */
export function listRelatedEntries(
  entries: readonly Revocation[],
  chosen: readonly Revocation[],
): Revocation[] {
  const causes = chosen.filter(({ source }) => source === 'accounts');
  const ids = new Set(chosen.map(({ id }) => id));
  return entries.filter(
    (entry) =>
      ids.has(entry.id) ||
      (entry.source === 'accounts' &&
        describeAccountRevocation(entry).canUndo &&
        causes.some((cause) => isEffect(entry, cause))),
  );
}

function isEffect({ subject, detail, timeMs }: Revocation, cause: Revocation): boolean {
  const { userId, applicationId } = cause.subject;
  if (detail['transaction'] === cause.detail['transaction'])
    return userId === undefined || (subject['userId'] ?? userId) === userId;
  return (
    cause.kind === 'application.deleted' &&
    timeMs > cause.timeMs &&
    applicationId === (subject['applicationId'] ?? `${getApplicationOfId(subject['userId'] ?? '')}`)
  );
}

/**
 * Applies entries to a database that no restore merges, and that lacks the undone ones. Call this in a transaction,
 * before the entries are saved.
 */
export async function applyAccountRevocations(
  session: DatabaseSession,
  options: ReplayOptions,
): Promise<Outcomes> {
  // A new account's entry has its row as of the next copy, which can include an undone change.
  const created = new Set(
    options.apply.flatMap(({ kind, userId }) => (kind === CREATED ? userId : [])),
  );
  const undo = options.undo.filter(
    ({ kind, userId }) => created.has(userId) && findKind(kind)?.table === 'users',
  );
  return (await replayRevocations(session, { ...options, undo })).readOutcomes();
}

/**
 * Call this in a transaction, before the entries are saved, because the table shows which changes the database has.
 * Read the outcomes after the merge rules have run.
 */
export async function replayRevocations(
  session: DatabaseSession,
  options: ReplayOptions,
): Promise<{
  readonly renamedUuids: readonly string[];
  readonly readOutcomes: () => Promise<Outcomes>;
}> {
  await session.run(SKIP_REVOCATIONS);
  await session.run(KEEP_INVITATIONS);
  const { restoredMs = Infinity } = options;
  const entries = [...options.apply, ...options.undo].filter(({ source }) => source === 'accounts');
  const undone = new Set(options.undo.map(({ id }) => id));
  const known = await readKnownEntries(session, entries);
  const isMissing = ({ id }: Revocation): boolean => !undone.has(id) && known.get(id) !== 'applied';
  const isUndone = ({ entry }: RowChange): boolean => undone.has(entry.id);
  const rows = groupByRow(toRowChanges(entries)).map((changes) =>
    omitSkipped(changes, isUndone, options),
  );
  const getAction = ({ entry }: RowChange): 'apply' | 'undo' | 'keep' => {
    if (undone.has(entry.id)) return 'undo';
    return isMissing(entry) ? 'apply' : 'keep';
  };
  const needsWrite = (change: RowChange): boolean =>
    !isUndone(change) ||
    (change.kind.isUndoneIf === undefined && known.get(change.entry.id) !== 'undone');
  const byTable = Map.groupBy(rows, (changes) => changes[0]?.table);
  const missing = entries.filter(isMissing);
  const renamedUuids = await insertCreatedAccounts(session, missing, options);
  for (const [table, { revocations: rule }] of TABLES) {
    const own = byTable.get(table);
    if (own === undefined || rule === undefined) continue;
    const steps = own.map((changes) => planSteps(changes.filter(needsWrite), getAction));
    await writeRows(session, { ...rule, table, target: table }, steps.flatMap(reduceSteps));
    await runFollowUps(
      session,
      own.flat().filter(({ entry }) => isMissing(entry)),
    );
    if (!rule.isMergedFromBackups) continue;
    const writes = own.flatMap((changes) => reduceSteps(changes.filter((one) => !isUndone(one))));
    for (const target of options.listCopies?.(table) ?? [])
      await writeRows(session, { table, target }, writes);
  }
  // Without a complete log, a session that was refreshed may also have been revoked, so it must not catch up.
  if (options.isLogComplete) await applyRefreshes(session, missing);
  await lockUnknownChanges(session, missing);
  const reported = rows
    .flatMap((changes) => omitReversed(changes, isUndone))
    .filter((one) => isUndone(one) || isMissing(one.entry) || one.entry.timeMs > restoredMs);
  return {
    renamedUuids,
    readOutcomes: async () => {
      const applied = await findInEffect(session, reported, isUndone);
      return new Map(entries.map(({ id }) => [id, applied.has(id) ? 'applied' : 'unchanged']));
    },
  };
}

async function readKnownEntries(
  session: DatabaseSession,
  entries: readonly Revocation[],
): Promise<ReadonlyMap<string, 'applied' | 'undone'>> {
  const rows = await session.run(
    'select revocation_id, is_undone from revocations where revocation_id = any($1::text[])',
    [entries.map(({ id }) => id)],
  );
  return new Map(
    rows.map((row) => [readText(row, 'revocation_id'), row['is_undone'] ? 'undone' : 'applied']),
  );
}

/** Takes the changes of one row. */
function omitSkipped(
  changes: readonly RowChange[],
  isUndone: (change: RowChange) => boolean,
  { isLogComplete, pointMs = Infinity }: ReplayOptions,
): RowChange[] {
  let hasLaterChange = false;
  return changes.filter((change) => {
    const { kind, entry } = change;
    if (isUndone(change)) return true;
    if (kind.givesAccess && !isLogComplete) return false;
    if (entry.timeMs <= pointMs) return true;
    hasLaterChange ||= !kind.followsRestorePoint;
    return hasLaterChange;
  });
}

/** Takes the changes of one row, and omits those after which access was given back. */
function omitReversed(
  changes: readonly RowChange[],
  isUndone: (change: RowChange) => boolean,
): RowChange[] {
  const grants = changes.filter((change) => change.kind.givesAccess && !isUndone(change));
  const reverses = ({ entry, before, after }: RowChange, change: RowChange): boolean =>
    entry.timeMs > change.entry.timeMs &&
    (before === null ||
      after === null ||
      Object.keys(after).some((name) => name in (change.after ?? {})));
  return changes.filter(
    (change) => isUndone(change) || !grants.some((grant) => reverses(grant, change)),
  );
}

async function runFollowUps(
  session: DatabaseSession,
  changes: readonly RowChange[],
): Promise<void> {
  for (const [{ followUp = [] }, own] of Map.groupBy(changes, ({ kind }) => kind))
    for (const statement of followUp)
      await session.run(statement, [own.map(({ key }) => readText(key, 'user_id'))]);
}

/** If an erasure has removed an entry's values and is then undone, the account's credentials cannot be trusted. */
async function lockUnknownChanges(
  session: DatabaseSession,
  missing: readonly Revocation[],
): Promise<void> {
  const unknown = missing.filter(
    (entry) => entry.secrets === undefined && describeAccountRevocation(entry).endsAccess,
  );
  if (unknown.length === 0) return;
  await session.run(REVOKE_SESSIONS, [unknown.flatMap(({ userId }) => userId ?? [])]);
  const credentials = unknown.filter(({ kind }) => kind !== 'session.revoked');
  await session.run(LOCK_ACCOUNTS, [credentials.flatMap(({ userId }) => userId ?? [])]);
}

/** Returns the IDs of the entries whose rows exist, or are absent, as the entry or its undo requires. */
async function findInEffect(
  session: DatabaseSession,
  changes: readonly RowChange[],
  isUndone: (change: RowChange) => boolean,
): Promise<ReadonlySet<string>> {
  const getCondition = (change: RowChange): string => {
    const { kind, before, after } = change;
    // A deletion is still in effect after garbage collection has removed its row.
    if (kind.isUndoneIf !== undefined)
      return isUndone(change) ? kind.isUndoneIf : `(${kind.isUndoneIf}) is not true`;
    return `t.ctid is ${(isUndone(change) ? before : after) === null ? '' : 'not'} null`;
  };
  const ids = new Set<string>();
  for (const [table, own] of Map.groupBy(changes, (change) => change.table))
    for (const [condition, same] of Map.groupBy(own, getCondition)) {
      const rows = same.map(({ key, entry }) => ({ key, userId: entry.userId, id: entry.id }));
      for (const { id } of await filterRows(session, { table, condition }, rows)) ids.add(id);
    }
  return ids;
}

/** Fills the table `undone_changes`, from which the merge rules undo erasures and deletions. */
export async function loadUndoneChanges(
  session: DatabaseSession,
  undo: readonly Revocation[],
): Promise<void> {
  const rows = toRowChanges(undo.filter(({ source }) => source === 'accounts'))
    .filter(({ kind }) => kind.isUndoneIf !== undefined)
    .map(({ entry, key, after }) => ({ kind: entry.kind, image: { ...key, ...after } }));
  await session.run('create temp table undone_changes (kind text, image jsonb) on commit drop');
  await session.run(
    'insert into undone_changes select * from jsonb_populate_recordset(null::undone_changes, $1::text::jsonb)',
    [JSON.stringify(rows)],
  );
  await session.run('analyze undone_changes');
}
