/**
 * Restores the accounts database and the uploaded files to match restored logs. All rows change in one transaction, which
 * commits after the files are written, so an interrupted restore can be repeated.
 */
import { ParleyError } from '../../../../core/errors.ts';
import type { Logger } from '../../../../core/monitoring/observe.ts';
import type { DatabaseSession } from '../../../../platform/database/database.ts';
import {
  MIGRATION_LOCK,
  NO_TIMEOUT,
  runTransaction,
} from '../../../../platform/database/migrate.ts';
import { readText } from '../../../../platform/database/rows.ts';
import { buildNotice, CREATE_NOTICES } from '../../../../platform/database/restore-notices.ts';
import type {
  MergeRule,
  PrepareOptions,
  RestorePoint,
} from '../../../../platform/database/restore-rules.ts';
import {
  type DumpBatch,
  hasAccounts,
  loadRows,
  replaceTables,
} from '../../../accounts/identity/users/accounts-dump.ts';
import { openRestoredCipher } from '../../../accounts/identity/users/restore.ts';
import {
  hasRestoredSessions,
  countSignedInAccounts,
} from '../../../accounts/identity/sessions/restore.ts';
import { writeDatabaseOwner, writeFileStoreOwner } from '../../inventory/ownership.ts';
import { DURABLE_TABLES, resetRebuiltTables } from '../../inventory/tables.ts';
import {
  type ChosenRevocations,
  loadUndoneChanges,
  type Outcomes,
  replayRevocations,
} from '../../revocations/accounts/account-revocations.ts';
import type { BackupNode } from '../backup-node.ts';
import { toBackupNumber } from '../store/backup-order.ts';
import type { BackupStore } from '../store/backup-store.ts';
import type { Backup } from '../contract.ts';
import { checkRestoreTargets, classifyDatabase } from './restore-database-checks.ts';
import { resetAfterRecovery } from './restore-database-positions.ts';
import { loadMergeRules } from './restore-database-rules.ts';
import { noIntactBackupError } from './restore-fallback.ts';
import { restoreFiles, throwStoreError } from './restore-files.ts';
import { getEndMs } from './restore-plan.ts';
import {
  addDamagedBackups,
  EMPTY_REPORT,
  readNotices,
  type RestoreReport,
} from './restore-report.ts';
import { type AccountSources, chooseAccountSources } from './restore-sources.ts';
import { createDurableTables, readAccounts, withDatabase } from '../create/stored-accounts.ts';

interface RestoredRevocations extends ChosenRevocations {
  /** Also undoes the later erasures and deleted applications that predate the revocation log. */
  readonly undoAfterMs?: number | undefined;
  /** Stores the log in the restored database. */
  readonly save?: (session: DatabaseSession) => Promise<void>;
}

const NO_REVOCATIONS: RestoredRevocations = { apply: [], undo: [], isLogComplete: false };

export interface RestoreAccountsOptions {
  /** Its data directory holds the restored logs, which have begun their new epoch. */
  readonly node: BackupNode;
  /** True if the restored feature level lets the file store end the links of deleted files. */
  readonly canEndLinks?: boolean;
  readonly backups: BackupStore;
  readonly plan: {
    readonly base: Backup;
    readonly next: Backup | undefined;
    readonly untilMs: number;
  };
  /** Chosen from `plan` if absent. */
  readonly sources?: AccountSources;
  /** The time of the oldest restored shard, if it precedes `plan.untilMs`. */
  readonly oldestShardMs?: number | undefined;
  /** The time that the restore would have reached without damaged parts. Defaults to `plan.untilMs`. */
  readonly wantedMs?: number;
  /** True if the operator chose the time. */
  readonly isPointInTime: boolean;
  /** Without a log, the restore keeps the newest known rows and signs out the devices that were used since. */
  readonly revocations?: RestoredRevocations | undefined;
  /** Disregards the backups after `plan`, along with their revocations and erasures. */
  readonly ignoreLater: boolean;
  readonly keepSessions?: boolean | undefined;
  readonly log: Logger;
  readonly onProgress?: ((doneBytes: number, allBytes: number) => void) | undefined;
}

interface MergeOptions extends RestoreAccountsOptions {
  /** Differs from `plan.base` if an older backup replaces its damaged accounts. */
  readonly wantedBase: Backup;
}

interface AccountsReport extends RestoreReport {
  /** By entry ID. */
  readonly revocations: Outcomes;
}

interface MergeInput {
  readonly rules: ReadonlyMap<string, MergeRule>;
  readonly laterRows: readonly DumpBatch[];
  /** If false, the tables already equal the base backup, so `base_NAME` and `next_NAME` stay empty. */
  readonly isNewer: boolean;
}

/** `accountsTimeMs` is the time of the backup that supplied the accounts, or 0 if only the database has them. */
export async function restoreAccountsAndFiles(
  options: RestoreAccountsOptions,
): Promise<AccountsReport & { readonly accountsTimeMs: number }> {
  const { node, backups, plan } = options;
  const { base, next, later, damaged } = options.sources ?? (await chooseAccountSources(options));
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
): Promise<AccountsReport> {
  const { node, backups, plan, log, onProgress, revocations = NO_REVOCATIONS } = options;
  const own = [plan.base, plan.next ?? []].flat().filter(({ accounts }) => accounts.length > 0);
  const newest = later.at(-1) ?? own.at(-1);
  if (newest === undefined) {
    await resetAfterRecovery(node, log);
    return { ...EMPTY_REPORT, revocations: await applyWithoutMerge(options) };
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
  const rules = await loadMergeRules();
  const laterRows = await readLaterRows(backups, later, rules);
  return withDatabase(node, async (database) => {
    const state = await classifyDatabase(database, backups, newest);
    if (state === 'current' && options.ignoreLater)
      throw new ParleyError(
        'BAD_FIELD',
        '--ignore-later would discard the accounts in the database at PARLEY_POSTGRES_URL: specify an empty database',
      );
    await createDurableTables(database);
    const restore = async (session: DatabaseSession): Promise<AccountsReport> => {
      // Servers and other restores wait for this lock when they start.
      await session.run('select pg_advisory_xact_lock($1)', [MIGRATION_LOCK]);
      await session.run('set local jit = off');
      if (state !== 'current')
        await replaceTables(session, DURABLE_TABLES, readAccounts(backups, newest));
      const isFromBackup =
        state !== 'current' || (await hasRestoredSessions(session, newest.endTimeMs));
      const isNewer = own.length > 0 && (state === 'current' || newest !== plan.base);
      const outcomes = await mergeTables(session, options, { rules, laterRows, isNewer });
      await revocations.save?.(session);
      for (const { fitPositions } of rules.values()) await fitPositions?.(session, begun);
      await resetRebuiltTables(session);
      const cipher = node.openFileNameCipher();
      const written = await restoreFiles(session, {
        ...fileSources,
        backups,
        files,
        cipher,
        canEndLinks: options.canEndLinks === true,
        onProgress,
      });
      if (files.store !== undefined)
        await writeFileStoreOwner(files.store, owner).catch(throwStoreError);
      return {
        hadAccounts: state !== 'empty',
        ...written,
        sessions: {
          source: isFromBackup ? 'backup' : 'database',
          backupTimeMs: newest.timeMs,
          areKept: keepsSessions(options),
          ...(await countSignedInAccounts(session, newest.timeMs)),
        },
        notices: await readNotices(session),
        revocations: outcomes,
      };
    };
    const report = await runTransaction(database, restore, { silenceMsMax: NO_TIMEOUT });
    await writeDatabaseOwner(database, owner);
    if (state === 'current' || options.ignoreLater) return report;
    const ids = await backups.listDamagedAfter(newest);
    return { ...report, notices: await addDamagedBackups(backups, report.notices, ids) };
  });
}

/** No backup has intact accounts, so the surviving database stays as it is, apart from the revocations that it lacks. */
function applyWithoutMerge({ node, revocations }: MergeOptions): Promise<Outcomes> {
  if (revocations === undefined || !node.hasAccounts) return Promise.resolve(new Map());
  return withDatabase(node, async (database) => {
    await createDurableTables(database);
    const apply = async (session: DatabaseSession): Promise<Outcomes> => {
      const options = { ...revocations, openKeyWrap: () => node.openKeyWrap() };
      const outcomes = await (await replayRevocations(session, options)).readOutcomes();
      await revocations.save?.(session);
      return outcomes;
    };
    return runTransaction(database, apply, { silenceMsMax: NO_TIMEOUT });
  });
}

async function readLaterRows(
  backups: BackupStore,
  later: readonly Backup[],
  rules: MergeInput['rules'],
): Promise<readonly DumpBatch[]> {
  const found: DumpBatch[] = [];
  for (const backup of later)
    for await (const batch of readAccounts(backups, backup))
      if (rules.get(batch.table)?.readsLaterBackups) found.push(batch);
  return found;
}

async function mergeTables(
  session: DatabaseSession,
  options: MergeOptions,
  { rules, laterRows, isNewer }: MergeInput,
): Promise<Outcomes> {
  const {
    node,
    backups,
    plan,
    revocations = NO_REVOCATIONS,
    oldestShardMs = plan.untilMs,
  } = options;
  const { undoAfterMs } = revocations;
  const point: RestorePoint = {
    at: toSqlTime(plan.untilMs),
    wantedAt: toSqlTime(Math.max(options.wantedMs ?? 0, plan.untilMs)),
    baseAt: toSqlTime(plan.base.timeMs),
    startAt: toSqlTime(Math.min(oldestShardMs, plan.untilMs)),
    endAt: toSqlTime(getEndMs(plan)),
    baseEpoch: plan.base.epoch,
    undoesEdits: options.isPointInTime && isNewer,
    undoAfter: undoAfterMs === undefined ? "'infinity'::timestamptz" : toSqlTime(undoAfterMs),
    keepSessions: keepsSessions(options),
  };
  const keys = new Map<string, readonly string[]>();
  for (const [table, { readsBackups, readsLaterBackups }] of rules) {
    if (readsBackups) keys.set(table, await readPrimaryKey(session, table));
    if (readsLaterBackups)
      await session.run(
        `create temp table ${toTempName('later', table)} (like ${table}) on commit drop`,
      );
  }
  await loadRows(session, laterRows, (table) => toTempName('later', table));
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
  await session.run(CREATE_NOTICES);
  await loadUndoneChanges(session, revocations.undo);
  const { renamedUuids, readOutcomes } = await replayRevocations(session, {
    ...revocations,
    openKeyWrap: () => node.openKeyWrap(),
    pointMs: options.isPointInTime ? plan.untilMs : undefined,
    restoredMs: plan.untilMs,
    listCopies: (table) => (isNewer ? [toTempName('base', table), toTempName('next', table)] : []),
  });
  await session.run(buildNotice('renamedAccounts', 'usr', 'select unnest($1::uuid[])'), [
    renamedUuids,
  ]);
  const isEarlierEpoch = plan.base.epoch !== options.wantedBase.epoch;
  const preparation: PrepareOptions = {
    ...point,
    nextAt: toSqlTime((plan.next ?? plan.base).timeMs),
    skippedBaseAt: isEarlierEpoch ? toSqlTime(options.wantedBase.timeMs) : undefined,
    cipher: await openRestoredCipher(session, () => node.openKeyWrap()),
    loadPrevious: (table, target) => loadPreviousRows(session, options, table, target),
  };
  for (const { prepare } of rules.values()) await prepare?.(session, preparation);
  for (const [table, { build }] of rules) {
    const same = (one: string, other: string): string =>
      (keys.get(table) ?? [])
        .map((column) => `${one}.${column} = ${other}.${column}`)
        .join(' and ');
    const [base, next] = [toTempName('base', table), toTempName('next', table)];
    for (const statement of build({ ...point, table, base, next, same }))
      await session.run(statement);
  }
  return readOutcomes();
}

async function loadPreviousRows(
  session: DatabaseSession,
  { backups, plan: { base } }: RestoreAccountsOptions,
  table: string,
  target: string,
): Promise<void> {
  const previous = (await backups.list()).backups.findLast(
    ({ number, accounts }) => number < base.number && accounts.length > 0,
  );
  if (previous === undefined) return;
  await loadRows(session, readAccounts(backups, previous), (name) =>
    name === table ? target : undefined,
  ).catch((error: unknown) => {
    if (!(error instanceof ParleyError && error.reason === 'CORRUPT_ENTRY')) throw error;
  });
}

async function readPrimaryKey(session: DatabaseSession, table: string): Promise<readonly string[]> {
  const rows = await session.run(
    `select attname from pg_index join pg_attribute on attrelid = indrelid and attnum = any(indkey)
     where indrelid = $1::regclass and indisprimary order by attnum`,
    [table],
  );
  return rows.map((row) => readText(row, 'attname'));
}

function keepsSessions({ keepSessions, revocations }: RestoreAccountsOptions): boolean {
  return keepSessions === true || revocations?.isLogComplete === true;
}

function toTempName(side: string, table: string): string {
  return `${side}_${table.slice(table.indexOf('.') + 1)}`;
}

function toSqlTime(timeMs: number): string {
  return `'${new Date(timeMs).toISOString()}'::timestamptz`;
}
