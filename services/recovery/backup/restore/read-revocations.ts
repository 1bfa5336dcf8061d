/** Combines the revocation log at a backup location with its copies in the backups and in a surviving database. */
import { ParleyError } from '../../../../core/errors.ts';
import { MINUTE } from '../../../../core/units.ts';
import type { Database } from '../../../../platform/database/database.ts';
import { RefreshCompactor } from '../../revocations/accounts/refresh-compactor.ts';
import type { Revocation, RevocationLog } from '../../revocations/contract.ts';
import {
  type Destination,
  listEpochs,
  readHeads,
  toHeadName,
  toOrderTimeMs,
} from '../../revocations/destination-files.ts';
import { CLOCK_MARGIN_MS } from '../../revocations/prune-destination.ts';
import { type EpochFiles, findLogForks, readEpochLog } from '../../revocations/read-destination.ts';
import { mergeRevocations } from '../../revocations/revocation-table.ts';
import { parseTableCopy, readTableCopy, type TableCopy } from '../../revocations/table-copy.ts';
import type { Backup } from '../contract.ts';
import { readAccounts } from '../create/stored-accounts.ts';
import { type BackupStore, ignoreDamage } from '../store/backup-store.ts';
import { toLogDestination } from '../store/log-destination.ts';
import { formatTime } from './restore-plan.ts';

export interface RevocationSources {
  /** Its ignored epochs are left out. */
  readonly backups?: BackupStore | undefined;
  /** A surviving database. It may be empty, or from an older version. */
  readonly database?: Database | undefined;
  /** The time of the restored state. The log must reach back to it. Defaults to the time of the newest backup. */
  readonly sinceMs?: number | undefined;
  /** The epoch of the restored state. Its log is read even if a start on that state has moved `sinceMs` past the log's end. */
  readonly epoch?: number | undefined;
  /** True if no backup will supply the accounts, so that the log must have the refreshes and new accounts that backups supersede. */
  readonly lacksBackedUpAccounts?: boolean | undefined;
  /** Keeps only each session's highest refresh. The caller must not undo refreshes, as `--ignore-later` does. */
  readonly compactsRefreshes?: boolean | undefined;
}

type LogStart = Pick<RevocationSources, 'epoch' | 'lacksBackedUpAccounts' | 'compactsRefreshes'> & {
  readonly sinceMs: number;
};

interface StoredEpoch extends EpochFiles {
  readonly destination: Destination;
}

/** The combined contents of one epoch's backups and files. */
interface EpochPart extends Omit<TableCopy, 'through'> {
  /** True if the server copied its log to this location until it ended. */
  readonly wasCopied: boolean;
  readonly problems: readonly string[];
}

/** A server that copies its log rewrites the head every minute. */
const HEAD_AGE_MS_MAX = 5 * MINUTE;
const LISTED_GAPS_MAX = 10;

/** Writes nothing. Reports damage in the result, and throws if the location is unreachable or two copies ran at once. */
export async function readRevocationLog(sources: RevocationSources): Promise<RevocationLog> {
  const { backups, database } = sources;
  const listed = ((await backups?.list())?.backups ?? []).filter(
    ({ key, accounts }) => key === backups?.key.name && accounts.length > 0,
  );
  const sinceMs = sources.sinceMs ?? listed.at(-1)?.timeMs ?? 0;
  const surviving = await database?.session(readTableCopy);
  const parts =
    backups === undefined
      ? []
      : await readEpochs(backups, listed, { ...sources, sinceMs }, surviving);
  const copies = [surviving ?? [], parts.toReversed()].flat();
  const newest = parts.at(-1);
  const problems = parts.flatMap((part) => part.problems);
  const isDamaged = problems.length > 0;
  const startMs = Math.min(...copies.map((copy) => copy.startMs));
  const startsLate = sinceMs > 0 && startMs > sinceMs && startMs < Infinity;
  if (startsLate) problems.push(`the log has no entries before ${formatTime(startMs)}`);
  const lastWhole = parts.find((part) => part.problems.length > 0) ?? newest;
  const isComplete = newest?.wasCopied === true && !startsLate;
  const lastMs = Math.max(lastWhole?.completeUntilMs ?? 0, surviving?.completeUntilMs ?? 0);
  // The first head of an epoch may have no time yet.
  const earlierMs = Math.max(0, ...parts.map((part) => part.completeUntilMs)) || sinceMs;
  return {
    entries: mergeRevocations(...copies.map(({ entries }) => entries)),
    state: isDamaged ? 'damaged' : isComplete ? 'complete' : 'absent',
    completeUntilMs: lastMs || (isComplete && !isDamaged ? earlierMs : 0),
    problems,
  };
}

/** Returns the epochs that ran at or after `sinceMs`, oldest first. */
async function readEpochs(
  backups: BackupStore,
  listed: readonly Backup[],
  start: LogStart,
  surviving: TableCopy | undefined,
): Promise<EpochPart[]> {
  const { sinceMs } = start;
  const base = listed.findLastIndex(({ timeMs }) => timeMs <= sinceMs);
  const backedUp = new Set(listed.slice(Math.max(0, base)).map(({ epoch }) => epoch));
  const newest = Math.max(0, ...backedUp);
  const stored = (await listStoredEpochs(backups)).filter(
    ({ epoch, head }) =>
      backedUp.has(epoch) ||
      epoch === start.epoch ||
      (head === undefined ? epoch > newest : head.timeMs >= sinceMs),
  );
  assertNoLogFork(stored);
  const epochs = new Set([...backedUp, ...stored.map(({ epoch }) => epoch)]);
  const parts: EpochPart[] = [];
  // Newest first, because a later epoch marks the entries that a restore undid.
  for (const epoch of [...epochs].toSorted((a, b) => b - a)) {
    const own = listed.filter((one) => one.epoch === epoch);
    const files = stored.find((one) => one.epoch === epoch);
    const table = await readNewestTable(backups, own);
    const undoneIds = [surviving, table, ...parts].flatMap((copy) => listUndoneIds(copy?.entries));
    const compactor = start.compactsRefreshes
      ? new RefreshCompactor(new Set(undoneIds))
      : undefined;
    const part = await readEpoch(table, files, start, compactor);
    // The server may have run later without this destination, or as a version without the log.
    const runningMs = own.findLast(({ origin }) => origin === 'running')?.timeMs ?? 0;
    const lastMs = Math.max(runningMs, part.completeUntilMs);
    parts.unshift({
      ...part,
      wasCopied: (files?.head?.timeMs ?? -Infinity) > lastMs - HEAD_AGE_MS_MAX,
    });
  }
  return parts;
}

function listUndoneIds(entries: readonly Revocation[] = []): string[] {
  return entries.filter(({ isUndone }) => isUndone).map(({ id }) => id);
}

/** Reads the heads first. During a dry run the server keeps writing, and a later head would name files that the listing lacks. */
async function listStoredEpochs(backups: BackupStore): Promise<StoredEpoch[]> {
  const found: StoredEpoch[] = [];
  for (const destination of backups.splitFolders().map(toLogDestination)) {
    const heads = await readHeads(destination);
    for (const [epoch, { ranges }] of await listEpochs(destination))
      if (!backups.ignoresEpoch(epoch))
        found.push({ destination, epoch, ranges, head: heads.get(epoch) });
  }
  return found;
}

/** Returns undefined if no intact backup has the table. */
async function readNewestTable(
  backups: BackupStore,
  candidates: readonly Backup[],
): Promise<TableCopy | undefined> {
  for (const backup of candidates.toReversed())
    try {
      return await parseTableCopy(readAccounts(backups, backup));
    } catch (error) {
      ignoreDamage(error);
    }
  return undefined;
}

async function readEpoch(
  table: TableCopy | undefined,
  files: StoredEpoch | undefined,
  { sinceMs, lacksBackedUpAccounts = false }: LogStart,
  compactor: RefreshCompactor | undefined,
): Promise<Omit<EpochPart, 'wasCopied'>> {
  const { entries = [], startMs = Infinity, completeUntilMs = 0, through = 0 } = table ?? {};
  if (files === undefined) return { entries, startMs, completeUntilMs, problems: [] };
  const { destination, epoch, head } = files;
  // Pruning removes only files that are older than every backup.
  const isEnough = startMs <= sinceMs;
  const prunedMs = (isEnough ? Math.max(completeUntilMs, sinceMs) : sinceMs) - CLOCK_MARGIN_MS;
  const skipped = isEnough ? through : 0;
  const known = Math.max(skipped, 1000 * Math.min(prunedMs, (head?.timeMs ?? 0) - CLOCK_MARGIN_MS));
  const firstWanted = lacksBackedUpAccounts ? 1000 * (sinceMs - CLOCK_MARGIN_MS) : Infinity;
  const coverage = { known, skipped: Math.min(skipped, firstWanted) };
  const log = await readEpochLog(destination, files, coverage, compactor);
  const problems = log.gaps
    .slice(0, LISTED_GAPS_MAX)
    .map(
      (gap) =>
        `entries that were copied up to ${formatTime(toOrderTimeMs(gap.through))} are missing or damaged in revocations/${epoch}`,
    );
  if (head === undefined)
    problems.push(`${toHeadName(epoch)} is missing or damaged, so the end of the log is unknown`);
  return {
    entries: [...entries, ...log.entries],
    startMs: Math.min(startMs, head?.startMs ?? Infinity),
    completeUntilMs: Math.max(completeUntilMs, log.completeUntilMs),
    problems,
  };
}

/** A practice copy's erasures and password changes must not reach the original. */
function assertNoLogFork(stored: readonly StoredEpoch[]): void {
  const forked = new Set(findLogForks(stored).flat());
  if (forked.size === 0) return;
  const described = stored
    .filter(({ epoch }) => forked.has(epoch))
    .map(({ epoch, head }) => `epoch ${epoch} ran until ${formatTime(head?.timeMs ?? 0)}`);
  throw new ParleyError(
    'BAD_FIELD',
    `copies of this installation ran at the same time and logged revocations to this location: ${described.join('; ')}. Exclude the copy that you do not want with --ignore-epoch <number>. A practice restore has a higher epoch than its original`,
  );
}
