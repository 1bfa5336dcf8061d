/**
 * Restores the accounts database and the uploaded files to match restored logs. All rows change in one transaction, which
 * commits after the files are written, so an interrupted restore can be repeated.
 */
import { ParleyError } from '../../../../core/errors.ts';
import type { Logger } from '../../../../core/monitoring/observe.ts';
import type { DatabaseSession } from '../../../../platform/database/database.ts';
import { FieldCipher } from '../../../../platform/database/field-cipher.ts';
import {
  MIGRATION_LOCK,
  NO_TIMEOUT,
  runTransaction,
} from '../../../../platform/database/migrate.ts';
import { readBytes, readText } from '../../../../platform/database/rows.ts';
import {
  type DumpBatch,
  hasAccounts,
  loadRows,
  replaceTables,
} from '../../../accounts/identity/users/accounts-dump.ts';
import { writeDatabaseOwner, writeFileStoreOwner } from '../../inventory/ownership.ts';
import { DURABLE_TABLES, resetRebuiltTables } from '../../inventory/tables.ts';
import type { BackupNode } from '../backup-node.ts';
import { toBackupNumber } from '../store/backup-order.ts';
import type { BackupStore } from '../store/backup-store.ts';
import type { Backup } from '../contract.ts';
import { checkRestoreTargets, classifyDatabase } from './restore-database-checks.ts';
import { fitConsumerGroups, resetAfterRecovery } from './restore-database-positions.ts';
import { MERGE_RULES, type RestorePoint } from './restore-database-rules.ts';
import { mergeUsers } from './restore-database-users.ts';
import { noIntactBackupError } from './restore-fallback.ts';
import { restoreFiles, throwStoreError } from './restore-files.ts';
import {
  addDamagedBackups,
  CREATE_NOTICES,
  EMPTY_REPORT,
  readNotices,
  type RestoreReport,
} from './restore-report.ts';
import { hasRestoredSessions, reportSessions } from './restore-sessions.ts';
import { chooseAccountSources } from './restore-sources.ts';
import { createDurableTables, readAccounts, withDatabase } from '../create/stored-accounts.ts';

export interface RestoreAccountsOptions {
  /** Its data directory holds the restored logs, which have begun their new epoch. */
  readonly node: BackupNode;
  readonly backups: BackupStore;
  readonly plan: {
    readonly base: Backup;
    readonly next: Backup | undefined;
    readonly untilMs: number;
  };
  /** The time of the oldest restored shard, if it precedes `plan.untilMs`. */
  readonly oldestShardMs?: number | undefined;
  /** The time that the restore would have reached without damaged parts. Defaults to `plan.untilMs`. */
  readonly wantedMs?: number;
  /** True if the operator chose the time. */
  readonly isPointInTime: boolean;
  readonly eraseAgain: boolean;
  readonly keepSessions?: boolean | undefined;
  /** Disregards the backups after `plan`, along with their revocations and erasures. */
  readonly ignoreLater: boolean;
  readonly log: Logger;
  readonly onProgress?: ((doneBytes: number, allBytes: number) => void) | undefined;
}

interface MergeOptions extends RestoreAccountsOptions {
  /** Differs from `plan.base` if an older backup replaces its damaged accounts. */
  readonly wantedBase: Backup;
}

/** `accountsTimeMs` is the time of the backup that supplied the accounts, or 0 if only the database has them. */
export async function restoreAccountsAndFiles(
  options: RestoreAccountsOptions,
): Promise<RestoreReport & { readonly accountsTimeMs: number }> {
  const { node, backups, plan } = options;
  const { base, next, later, damaged } = await chooseAccountSources(options);
  if ((base ?? next ?? later[0]) === undefined && !(await withDatabase(node, hasAccounts)))
    throw noIntactBackupError(damaged.get(plan.base));
  const intact = { ...plan, base: base ?? { ...plan.base, accounts: [] }, next };
  // A backup with damaged accounts can still supply files.
  const sources = new Set([plan.base, plan.next, base, later.at(-1), ...damaged.keys()]);
  const unreadable = options.isPointInTime ? [] : await backups.listDamagedAfter(plan.base);
  // A backup's number is never less than its time.
  const wantedMs = Math.max(options.wantedMs ?? 0, ...unreadable.map(toBackupNumber));
  const merge: MergeOptions = { ...options, plan: intact, wantedMs, wantedBase: plan.base };
  const report = await restoreFromIntact(merge, later, {
    sources: [...sources].filter((one) => one !== undefined),
    endMs: getEndMs(plan),
  });
  const ids = [...damaged.keys()].map(({ id }) => id);
  const notices = await addDamagedBackups(backups, report.notices, ids);
  return { ...report, notices, accountsTimeMs: (base ?? next ?? later.at(-1))?.timeMs ?? 0 };
}

async function restoreFromIntact(
  options: MergeOptions,
  later: readonly Backup[],
  fileSources: { readonly sources: readonly Backup[]; readonly endMs: number },
): Promise<RestoreReport> {
  const { node, backups, plan, log, onProgress, keepSessions = false } = options;
  const own = [plan.base, plan.next ?? []].flat().filter(({ accounts }) => accounts.length > 0);
  const newest = later.at(-1) ?? own.at(-1);
  if (newest === undefined) {
    await resetAfterRecovery(node, log);
    return EMPTY_REPORT;
  }
  if (!node.hasAccounts)
    throw new ParleyError(
      'BAD_FIELD',
      'the backup contains accounts, but this node has no database: set PARLEY_POSTGRES_URL as on the gateways',
    );
  const begun = await node.readBegunEpoch(log);
  const owner = { clusterId: begun.clusterId };
  await checkRestoreTargets({ node, ...owner });
  const files = await node.openFiles();
  const erasures = await readLaterErasures(backups, later);
  return withDatabase(node, async (database) => {
    const state = await classifyDatabase(database, backups, newest);
    if (state === 'current' && options.ignoreLater)
      throw new ParleyError(
        'BAD_FIELD',
        '--ignore-later would discard the accounts in the database at PARLEY_POSTGRES_URL: specify an empty database',
      );
    await createDurableTables(database);
    const restore = async (session: DatabaseSession): Promise<RestoreReport> => {
      // Servers and other restores wait for this lock when they start.
      await session.run('select pg_advisory_xact_lock($1)', [MIGRATION_LOCK]);
      await session.run('set local jit = off');
      if (state !== 'current')
        await replaceTables(session, DURABLE_TABLES, readAccounts(backups, newest));
      const isFromBackup = state !== 'current' || (await hasRestoredSessions(session, newest));
      await session.run('create temp table later_erasures (like erasures) on commit drop');
      await loadRows(session, erasures, () => 'later_erasures');
      await mergeTables(
        session,
        options,
        own.length > 0 && (state === 'current' || newest !== plan.base),
      );
      await fitConsumerGroups(session, begun);
      await resetRebuiltTables(session);
      const cipher = node.openFileNameCipher();
      const written = await restoreFiles(session, {
        ...fileSources,
        backups,
        files,
        cipher,
        onProgress,
      });
      if (files.store !== undefined)
        await writeFileStoreOwner(files.store, owner).catch(throwStoreError);
      return {
        hadAccounts: state !== 'empty',
        ...written,
        sessions: await reportSessions(session, { backup: newest, isFromBackup, keepSessions }),
        notices: await readNotices(session),
      };
    };
    const report = await runTransaction(database, restore, { silenceMsMax: NO_TIMEOUT });
    await writeDatabaseOwner(database, owner);
    if (state === 'current' || options.ignoreLater) return report;
    const ids = await backups.listDamagedAfter(newest);
    return { ...report, notices: await addDamagedBackups(backups, report.notices, ids) };
  });
}

async function readLaterErasures(
  backups: BackupStore,
  later: readonly Backup[],
): Promise<readonly DumpBatch[]> {
  const found: DumpBatch[] = [];
  for (const backup of later)
    for await (const batch of readAccounts(backups, backup))
      if (batch.table === 'erasures') found.push(batch);
  return found;
}

/** If `isNewer` is false, the tables already equal the base backup, so the temporary tables stay empty. */
async function mergeTables(
  session: DatabaseSession,
  options: MergeOptions,
  isNewer: boolean,
): Promise<void> {
  const { node, backups, plan, eraseAgain, oldestShardMs = plan.untilMs } = options;
  const point: RestorePoint = {
    at: toSqlTime(plan.untilMs),
    wantedAt: toSqlTime(Math.max(options.wantedMs ?? 0, plan.untilMs)),
    baseAt: toSqlTime(plan.base.timeMs),
    startAt: toSqlTime(Math.min(oldestShardMs, plan.untilMs)),
    endAt: toSqlTime(getEndMs(plan)),
    baseEpoch: plan.base.epoch,
    undoesEdits: options.isPointInTime && isNewer,
    eraseAgain,
    keepSessions: options.keepSessions,
  };
  const keys = new Map<string, readonly string[]>();
  for (const [table, { readsBackups }] of Object.entries(MERGE_RULES))
    if (readsBackups) keys.set(table, await readPrimaryKey(session, table));
  for (const side of ['base', 'next'] as const) {
    for (const [table, key] of keys)
      await session.run(
        `create temp table ${toTempName(side, table)} (like ${table} including defaults, primary key (${key.join()})) on commit drop`,
      );
    const backup = plan[side];
    if (backup !== undefined && isNewer)
      await loadRows(session, readAccounts(backups, backup), (table) =>
        keys.has(table) ? toTempName(side, table) : undefined,
      );
  }
  // The restore that began the logs' epoch may have undone the erasures of an earlier epoch.
  const isEarlierEpoch = plan.base.epoch !== options.wantedBase.epoch;
  if (isEarlierEpoch) await session.run('delete from base_erasures');
  await loadSentItems(session, options, point);
  await session.run(CREATE_NOTICES);
  const cipher = new FieldCipher();
  const [key] = await session.run('select wrapped from sealing_keys');
  if (key !== undefined) cipher.setSecret(node.openKeyWrap().unwrap(readBytes(key, 'wrapped')));
  await mergeUsers(session, {
    ...point,
    cipher,
    undoneAfter: isEarlierEpoch ? toSqlTime(options.wantedBase.timeMs) : point.baseAt,
    nextAt: toSqlTime((plan.next ?? plan.base).timeMs),
  });
  for (const [table, { build }] of Object.entries(MERGE_RULES)) {
    const same = (one: string, other: string): string =>
      (keys.get(table) ?? [])
        .map((column) => `${one}.${column} = ${other}.${column}`)
        .join(' and ');
    const [base, next] = [toTempName('base', table), toTempName('next', table)];
    for (const statement of build({ ...point, table, base, next, same }))
      await session.run(statement);
  }
}

/** A scheduled message that was sent while the base backup ran has its text only in the backup before it. */
async function loadSentItems(
  session: DatabaseSession,
  { backups, plan: { base } }: RestoreAccountsOptions,
  { startAt }: RestorePoint,
): Promise<void> {
  const sent = `select user_id, item_id, version from scheduled_items t where state = 'sent' and kind = 'message'
    and to_timestamp(client_seq / 1e6) > ${startAt} - interval '1 minute' and not exists (select from base_scheduled_items b
      where (b.user_id, b.item_id) = (t.user_id, t.item_id) and b.encrypted is not null)`;
  if ((await session.run(`${sent} limit 1`)).length === 0) return;
  const previous = (await backups.list()).backups.findLast(
    ({ number, accounts }) => number < base.number && accounts.length > 0,
  );
  if (previous === undefined) return;
  await session.run(
    'create temp table previous_items (like scheduled_items including defaults) on commit drop',
  );
  await loadRows(session, readAccounts(backups, previous), (table) =>
    table === 'scheduled_items' ? 'previous_items' : undefined,
  ).catch((error: unknown) => {
    // The report then lists these messages as lost.
    if (!(error instanceof ParleyError && error.reason === 'CORRUPT_ENTRY')) throw error;
  });
  await session.run(
    `insert into base_scheduled_items select p.* from previous_items p join (${sent}) s using (user_id, item_id, version)
     where p.encrypted is not null on conflict (user_id, item_id) do update
     set (state, encrypted, media_ids, session_id) = (excluded.state, excluded.encrypted, excluded.media_ids, excluded.session_id)`,
  );
}

async function readPrimaryKey(session: DatabaseSession, table: string): Promise<readonly string[]> {
  const rows = await session.run(
    `select attname from pg_index join pg_attribute on attrelid = indrelid and attnum = any(indkey)
     where indrelid = $1::regclass and indisprimary order by attnum`,
    [table],
  );
  return rows.map((row) => readText(row, 'attname'));
}

/** A log that is not cut can contain messages that arrived while its backup ran. */
function getEndMs({ base, next, untilMs }: RestoreAccountsOptions['plan']): number {
  return next === undefined ? Math.max(base.endTimeMs, untilMs) : untilMs;
}

function toTempName(side: string, table: string): string {
  return `${side}_${table.slice(table.indexOf('.') + 1)}`;
}

function toSqlTime(timeMs: number): string {
  return `'${new Date(timeMs).toISOString()}'::timestamptz`;
}
