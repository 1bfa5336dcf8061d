/**
 * Applies the revocation log in `parley recover`, after a file system backup was put back or a majority of nodes was
 * lost. A recovery must also work while the database or the backup destination is unavailable.
 */
import { toErrorMessage } from '../../../../core/errors.ts';
import type { Logger } from '../../../../core/monitoring/observe.ts';
import { hex } from '../../../../core/bytes.ts';
import type { Database, DatabaseSession } from '../../../../platform/database/database.ts';
import { NO_TIMEOUT, runTransaction } from '../../../../platform/database/migrate.ts';
import { KEEP_SESSIONS } from '../../../accounts/identity/sessions/restore.ts';
import { hasAccounts } from '../../../accounts/identity/users/accounts-dump.ts';
import {
  applyAccountRevocations,
  type Outcomes,
} from '../../revocations/accounts/account-revocations.ts';
import type { Revocation, RevocationLog } from '../../revocations/contract.ts';
import { readTableCopy } from '../../revocations/table-copy.ts';
import type { BackupNode } from '../backup-node.ts';
import { createDurableTables, withDatabase } from '../create/stored-accounts.ts';
import type { BackupStore } from '../store/backup-store.ts';
import { readIdentity } from '../store/open-backups.ts';
import { readRevocationLog } from './read-revocations.ts';
import { canEndLinks, recoverLinks } from './recover-links.ts';
import { assertOwnDatabase } from './restore-database-checks.ts';
import { RevocationReplay } from './restore-revocations.ts';
import type { UndoOptions } from './revocation-choice.ts';
import type { RevocationReport } from './revocation-report.ts';

interface RecoveryOptions extends UndoOptions {
  readonly node: BackupNode;
  /** Undefined if the node has no backup destination. */
  readonly openBackups: (() => Promise<BackupStore>) | undefined;
  readonly log: Logger;
}

export interface RecoveredRevocations extends RevocationReport {
  /** A clause for each source of entries that could not be read. */
  readonly unavailable: readonly string[];
}

interface DatabaseState {
  /** The time of the database's newest known change. */
  readonly copyMs: number;
  /** The database has every change before this time, but may have pruned its entry. */
  readonly startMs: number;
  readonly entries: readonly Revocation[];
}

/** A database from a version without the log can be arbitrarily old. */
const UNKNOWN_TIME_MS = 1;

/**
 * Reads the log and checks the operator's choices, without changing anything. Call the result once the new epoch has
 * begun.
 */
export async function prepareRecovery(
  options: RecoveryOptions,
): Promise<() => Promise<RecoveredRevocations>> {
  const { node } = options;
  const unavailable: string[] = [];
  const state = await readDatabaseState(node).catch((error: unknown) => {
    unavailable.push(`the database could not be read (${toErrorMessage(error)})`);
  });
  const { copyMs = UNKNOWN_TIME_MS, startMs = UNKNOWN_TIME_MS } = state ?? {};
  const withOwnDatabase = <T>(work: (database?: Database) => Promise<T>): Promise<T> =>
    state ? withDatabase(node, work) : work();
  const log = await withOwnDatabase((database) =>
    readAvailableLog(options, { database, sinceMs: copyMs }, unavailable),
  );
  const times = { startMs: copyMs, endMs: copyMs, accountsEndMs: copyMs };
  const contains = state && createContainsCheck(state, options);
  const replay = new RevocationReplay(options, log, { ...times, ...(contains && { contains }) });
  let changed: readonly Revocation[] = [];
  const applyToAccounts = async (session: DatabaseSession): Promise<Outcomes> => {
    // A server that started on the copy has added newer entries, so the database can lack older ones.
    const step = replay.planAccounts(startMs);
    const entries = step.apply.filter(({ timeMs }) => timeMs >= startMs);
    const outcomes = await applyAccountRevocations(session, {
      ...step,
      apply: entries,
      openKeyWrap: () => node.openKeyWrap(),
    });
    await step.save(session);
    changed = [...entries, ...step.undo];
    if (step.isLogComplete && log.completeUntilMs > copyMs) await session.run(KEEP_SESSIONS);
    return new Map([...outcomes, ...step.undo.map(({ id }) => [id, 'applied'] as const)]);
  };
  return () =>
    withOwnDatabase(async (database) => {
      let outcomes: Outcomes = new Map();
      if (database !== undefined) {
        await createDurableTables(database);
        outcomes = await runTransaction(database, applyToAccounts, { silenceMsMax: NO_TIMEOUT });
        if (canEndLinks(node))
          await recoverLinks(node, database, changed).catch((error: unknown) =>
            options.log.warn(
              `the links of deleted files could not be updated (${toErrorMessage(error)}): check the file store, and repeat the command`,
            ),
          );
      }
      // The shards can be older than the database, and an idle shard does not show by how much.
      await replay.applyToConversations(database);
      return { ...replay.buildReport(outcomes), unavailable };
    });
}

/** The database lacks the effect of an entry that it marks as undone, so the operator can name that entry again. */
function createContainsCheck(
  { startMs, entries }: DatabaseState,
  { undo = [] }: UndoOptions,
): (entry: Revocation) => boolean {
  const kept = entries.filter(({ id, isUndone }) => !isUndone || !undo.includes(id));
  const ids = new Set(kept.map(({ id }) => id));
  return ({ id, timeMs }) => timeMs < startMs || ids.has(id);
}

/** Returns undefined if the node has no database, or an empty one. */
async function readDatabaseState(node: BackupNode): Promise<DatabaseState | undefined> {
  if (!node.hasAccounts) return undefined;
  return withDatabase(node, async (database) => {
    await assertOwnDatabase(database, hex(readIdentity(node).clusterId));
    if (!(await hasAccounts(database))) return undefined;
    const table = await database.session(readTableCopy);
    const { entries = [], startMs = UNKNOWN_TIME_MS, completeUntilMs = 0 } = table ?? {};
    const sinceMs = Math.max(completeUntilMs, UNKNOWN_TIME_MS);
    const copyMs = entries.reduce((last, { timeMs }) => Math.max(last, timeMs), sinceMs);
    return { copyMs, startMs: Math.min(startMs + 1, copyMs), entries };
  });
}

async function readAvailableLog(
  { openBackups, node }: RecoveryOptions,
  sources: { readonly database: Database | undefined; readonly sinceMs: number },
  unavailable: string[],
): Promise<RevocationLog> {
  try {
    const lacksBackedUpAccounts = sources.database !== undefined;
    if (openBackups)
      return await readRevocationLog({
        ...sources,
        epoch: readIdentity(node).epoch,
        lacksBackedUpAccounts,
        compactsRefreshes: true,
        backups: await openBackups(),
      });
  } catch (error) {
    unavailable.push(`the backup destination could not be read (${toErrorMessage(error)})`);
  }
  return readRevocationLog(sources);
}
