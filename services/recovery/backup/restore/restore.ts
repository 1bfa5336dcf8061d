/**
 * `parley restore`: restores a backup into an empty data directory. Everything is built in a subfolder and moved into
 * place once complete, so a restore that fails or is killed does not leave behind anything that a server could start
 * from.
 */
import { existsSync, mkdirSync, readdirSync, readFileSync, renameSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { hex } from '../../../../core/bytes.ts';
import { ParleyError, toErrorMessage } from '../../../../core/errors.ts';
import type { Logger } from '../../../../core/monitoring/observe.ts';
import { ARCHIVE_MARKER } from '../../../../storage-engine/contract.ts';
import { syncDirectory } from '../../../../storage-engine/exclusive-file.ts';
import { writeFileAtomic } from '../../../../platform/system/atomic-write.ts';
import { getDiskSpace } from '../../../../platform/system/disk-usage.ts';
import type { Database } from '../../../../platform/database/database.ts';
import type { RevocationLog } from '../../revocations/contract.ts';
import { restoreArchive } from '../create/archived-history.ts';
import { withDatabase } from '../create/stored-accounts.ts';
import type { BackupNode, RestoredMember } from '../backup-node.ts';
import { rememberLocation } from '../backup-schedule.ts';
import type { BackupStore } from '../store/backup-store.ts';
import type { Backup } from '../contract.ts';
import { assessDamage, saveDamage } from '../store/damage.ts';
import { removeAbandonedDryRuns } from './dry-run-folder.ts';
import { assertNoFork } from '../store/forks.ts';
import { readIdentity } from '../store/open-backups.ts';
import { PartRepair } from '../store/parity.ts';
import { readRevocationLog } from './read-revocations.ts';
import { assertDatabaseUnused, checkRestoreTargets } from './restore-database-checks.ts';
import { canEndLinks } from './recover-links.ts';
import { restoreAccountsAndFiles } from './restore-database.ts';
import { salvageStores } from './restore-fallback.ts';
import { reportLosses } from './restore-losses.ts';
import {
  formatTime,
  getEndMs,
  planAccounts,
  planRestore,
  type RestorePlan,
} from './restore-plan.ts';
import { EMPTY_REPORT, type RestoreReport } from './restore-report.ts';
import { assertUndoable, RevocationReplay } from './restore-revocations.ts';
import { describeShapeChanges } from './restore-shape.ts';
import { type AccountSources, chooseAccountSources } from './restore-sources.ts';
import { estimateBytes, listAllFiles, missingShardsError } from './restored-data.ts';
import type { RestoredTimes, UndoOptions } from './revocation-choice.ts';
import type { RevocationReport } from './revocation-report.ts';

export interface RestoreOptions extends UndoOptions {
  readonly node: BackupNode;
  readonly backups: BackupStore;
  /** If undefined, the newest backup is restored as is. */
  readonly atMs: number | undefined;
  /** Replaces the members in the backup. Entries have the form `ID=HOST:PORT`. */
  readonly nodes?: readonly string[] | undefined;
  /** Keeps sessions even without a complete revocation log. */
  readonly keepSessions?: boolean | undefined;
  readonly log: Logger;
  /** Called before any store is changed. Rejects to cancel the restore. */
  readonly confirmShape?: (changes: readonly string[]) => Promise<void>;
  /** Replaces the step that writes archived history to Cassandra. */
  readonly restoreArchive?: typeof restoreArchive;
  /** `onProgress` counts from zero in each stage. */
  readonly startStage?: (name: string) => void;
  readonly onProgress?: ((doneBytes: number, allBytes: number) => void) | undefined;
}

export interface RestoreResult extends RestoreReport {
  readonly backup: Backup;
  /** Everything acknowledged before this time is restored. */
  readonly untilMs: number;
  /** True if the location has only this node's own backups, which lack shards. All nodes must be recovered together. */
  readonly isPart: boolean;
  /** Empty on a standalone server. */
  readonly members: readonly RestoredMember[];
  readonly shapeChanges: readonly string[];
  readonly isWithoutAccounts: boolean;
  /** The time of the last backup with accounts, up to `backup`. */
  readonly accountsTimeMs: number;
  /** The number of archived segments that are in neither the backup nor Cassandra. */
  readonly missingSegments: number;
  /** False if something is missing that the backups should contain. */
  readonly isWhole: boolean;
  /** The number of damaged parts that cost nothing because of parity. */
  readonly repairedParts: number;
  readonly revocations: RevocationReport;
}

const FOLDER = 'restoring';
/** Lists the entries that are being moved out of FOLDER. */
const MOVING = 'moving';

export function restoreBackup(options: RestoreOptions): Promise<RestoreResult> {
  return buildDataDirectory(options, async (node, plan) => {
    const repair = new PartRepair(options.backups);
    const restored = await restoreEverything({ ...options, node }, plan, repair);
    await recordDamage(options, [...repair.repaired, ...repair.lost]);
    rememberLocation(node.config.dataDir, options.backups.label);
    return restored;
  });
}

/** Calls `build` with a node in the subfolder, and then moves the subfolder's contents into place. */
export async function buildDataDirectory<Result>(
  options: RestoreOptions,
  build: (node: BackupNode, plan: RestorePlan) => Promise<Result>,
): Promise<Result> {
  const { node } = options;
  const { dataDir } = node.config;
  const folder = join(dataDir, FOLDER);
  const plan = await checkAndPlan(options);
  const data = node.takeDataDirectory();
  try {
    if (existsSync(folder)) await node.at(folder).stopOrphanedDatabase();
    removeUnfinished(node);
    await removeAbandonedDryRuns(dataDir);
    if (!node.isUnused(readdirSync(dataDir)))
      throw new ParleyError(
        'BAD_FIELD',
        `${dataDir} is not empty: move it aside, or specify another directory with --data-dir`,
      );
    await assertDiskSpace(options, plan);
    mkdirSync(folder, { mode: 0o700 });
    try {
      const restored = await build(node.at(folder), plan);
      moveIntoPlace(folder, dataDir, node.clusterFile);
      return restored;
    } finally {
      removeUnfinished(node);
    }
  } finally {
    data.release();
  }
}

/** Keeps the next backup from reusing these parts. A read-only destination must not fail the restore. */
async function recordDamage(
  { backups, log }: RestoreOptions,
  parts: readonly string[],
): Promise<void> {
  if (parts.length === 0) return;
  try {
    for (const folder of backups.splitFolders())
      await saveDamage(folder, await assessDamage(folder, parts));
  } catch (error) {
    log.warn(
      `the damage could not be recorded at the destination (${toErrorMessage(error)}): run "parley backup test --read-all" before the next backup`,
    );
  }
}

/** Checks this node's settings against the backups. */
export async function checkAndPlan(options: RestoreOptions): Promise<RestorePlan> {
  const { node } = options;
  node.mustNameNoEngine();
  assertNoFork((await options.backups.list()).backups, options.atMs);
  const plan = await prepareRestore(options);
  if (!node.hasAccounts && plan.lastWithAccounts !== undefined)
    throw new ParleyError(
      'BAD_FIELD',
      'the backup contains accounts and files, but this node has no database: run the command with PARLEY_POSTGRES_URL and the file storage settings of the gateways',
    );
  return plan;
}

/** Writes to Cassandra, the file store and the database only after all shards have been assembled. */
export async function restoreEverything(
  given: RestoreOptions,
  wanted: RestorePlan,
  repair: PartRepair = new PartRepair(given.backups),
): Promise<RestoreResult> {
  const options = { ...given, backups: repair.backups, lostParts: repair.lost };
  const { node, backups, nodes, log, ignoreLater = false } = options;
  const { nodeId, clusterNodes } = node.config;
  let members: readonly RestoredMember[] = [];
  let shapeChanges: readonly string[] | undefined;
  const onIdentity = async (): Promise<void> => {
    members = node.chooseMembers(nodes);
    await checkRestoreTargets({ node, clusterId: hex(readIdentity(node).clusterId) });
    await assertDatabaseUnused(node);
    // Reports a mistyped ID before the download.
    if (options.undo !== undefined) assertUndoable(await readLog(options, wanted.untilMs), options);
    shapeChanges ??= await checkShape(options, wanted, members);
    options.startStage?.('Restoring conversations');
  };
  const { missing, used, untilMs, plan, skipped } = await salvageStores({
    ...options,
    plan: wanted,
    onIdentity,
  });
  const isPart = missing.length > 0;
  if (isPart && (plan.base.nodeId !== nodeId || clusterNodes.length === 0 || nodes !== undefined))
    throw missingShardsError(backups, missing);
  const accounts = planAccounts(plan);
  const sources = await chooseAccountSources({ backups, plan: accounts, ignoreLater });
  const replay = await planReplay(options, { startMs: untilMs, endMs: getEndMs(plan) }, sources);
  if (!isPart) await node.recover({ nodes, log });
  if (existsSync(join(node.config.dataDir, ARCHIVE_MARKER)))
    options.startStage?.('Restoring archived history');
  const files = listAllFiles(backups, used);
  const archive = await (options.restoreArchive ?? restoreArchive)(options, files);
  if (node.hasAccounts) options.startStage?.('Restoring accounts and files');
  const { revocations: outcomes, ...report } = node.hasAccounts
    ? await restoreAccountsAndFiles({
        canEndLinks: canEndLinks(node),
        ...{ ...options, ignoreLater, sources, plan: accounts, oldestShardMs: untilMs },
        revocations: replay.planAccounts((sources.base ?? sources.next)?.timeMs ?? 0),
        wantedMs: wanted.untilMs,
        isPointInTime: options.atMs !== undefined,
      })
    : { ...EMPTY_REPORT, accountsTimeMs: accounts.base.timeMs, revocations: new Map() };
  // `parley recover` applies them to a partial copy, once it begins the epoch.
  if (!isPart) {
    options.startStage?.('Applying revocations');
    await withRestoredDatabase(node, (database) => replay.applyToConversations(database, untilMs));
  }
  node.recordUsedParts();
  const outcome = {
    ...{ ...report, backup: plan.base, untilMs, isPart, members, missingSegments: archive.missing },
    shapeChanges: shapeChanges ?? [],
    isWithoutAccounts:
      !node.hasAccounts || [accounts.base, accounts.next].every((one) => !one?.accounts.length),
    repairedParts: repair.repaired.size,
    revocations: replay.buildReport(outcomes),
  };
  return reportLosses(options, outcome, skipped, used);
}

async function planReplay(
  options: RestoreOptions,
  times: Omit<RestoredTimes, 'accountsEndMs'>,
  { base, next, later }: AccountSources,
): Promise<RevocationReplay> {
  const newestMs = (later.at(-1) ?? next ?? base)?.timeMs ?? Infinity;
  const log = await readLog(options, Math.min(times.startMs, newestMs));
  const accountsEndMs = (next ?? base)?.endTimeMs ?? 0;
  return new RevocationReplay(options, log, { ...times, accountsEndMs });
}

/** The embedded database is part of the data directory, so only an external one can have survived. */
function readLog({ node, backups }: RestoreOptions, sinceMs: number): Promise<RevocationLog> {
  return node.config.postgresUrl.isEmpty()
    ? readRevocationLog({ backups, sinceMs })
    : withDatabase(node, (database) => readRevocationLog({ backups, database, sinceMs }));
}

function withRestoredDatabase(
  node: BackupNode,
  work: (database?: Database) => Promise<void>,
): Promise<void> {
  return node.hasAccounts ? withDatabase(node, work) : work();
}

async function checkShape(
  { node, backups, confirmShape }: RestoreOptions,
  { base }: RestorePlan,
  after: readonly RestoredMember[],
): Promise<readonly string[]> {
  const newest = (await backups.list()).backups.findLast(({ key }) => key === base.key) ?? base;
  const changes = describeShapeChanges({
    config: node.config,
    newest,
    before: node.readMembers(),
    after,
  });
  if (changes.length > 0) await confirmShape?.(changes);
  return changes;
}

/** Checks that the backup can be restored before anything is modified, and throws a descriptive error if it can't. */
export async function prepareRestore({
  node: { config },
  backups,
  atMs,
  epoch,
}: Pick<RestoreOptions, 'node' | 'backups' | 'atMs'> & {
  /** If this epoch has backups, all others are disregarded. */
  readonly epoch?: number | undefined;
}): Promise<RestorePlan> {
  const found = await backups.list();
  if (found.backups.length === 0) {
    const damaged = found.damaged.join(', ');
    const detail = damaged
      ? `${damaged} is damaged`
      : 'mount its disk, or name the location that holds the backups';
    throw new ParleyError('BAD_FIELD', `no backup found in ${backups.label}: ${detail}`);
  }
  const own = found.backups.filter((one) => one.epoch === epoch);
  const plan = planRestore(own.length > 0 ? own : found.backups, atMs);
  if (plan.base.format > 2)
    throw new ParleyError(
      'BAD_FIELD',
      `the backup was created by Parley ${plan.base.version}: restore it with that version or a newer one`,
    );
  if (plan.base.key !== backups.key.name)
    throw new ParleyError(
      'BAD_FIELD',
      `the key file ${config.keyFile} does not match the backup from ${formatTime(plan.base.timeMs)}: restore your saved copy of the correct key file there, or set PARLEY_KEY_FILE to its path`,
    );
  return plan;
}

/** Returns the bytes that one copy of the conversations needs. */
export async function assertDiskSpace(
  { node, backups }: RestoreOptions,
  plan: RestorePlan,
  copies = 1,
): Promise<number> {
  const { dataDir, mediaDir, mediaS3Url } = node.config;
  const { freeBytes } = await getDiskSpace(dataDir);
  const mediaBytes = mediaDir === '' && mediaS3Url.isEmpty() ? plan.base.mediaBytes : 0;
  const storeBytes = await estimateBytes(new PartRepair(backups).backups, plan);
  const bytes = mediaBytes + copies * storeBytes;
  if (freeBytes > bytes) return storeBytes;
  throw new ParleyError(
    'BACKEND_UNAVAILABLE',
    `the backup needs ${Math.ceil(bytes / 1e6)} MB, but ${dataDir} has only ${Math.floor(freeBytes / 1e6)} MB free: use a disk that can hold all shards`,
  );
}

/** Moves the cluster file last, because a server refuses to start on a directory that is missing that file. */
function moveIntoPlace(folder: string, dataDir: string, clusterFile: string): void {
  const names = readdirSync(folder).filter((name) => name !== clusterFile && name !== 'lock');
  writeFileAtomic(join(folder, MOVING), names.join('\n'));
  // A node that was started empty may have left these markers.
  for (const name of ['joining', 'founding']) rmSync(join(dataDir, name), { force: true });
  for (const name of names) renameSync(join(folder, name), join(dataDir, name));
  syncDirectory(dataDir);
  renameSync(join(folder, clusterFile), join(dataDir, clusterFile));
  syncDirectory(dataDir);
}

/** Removes the subfolder, and anything that an interrupted restore has already moved out of it. */
function removeUnfinished({ config: { dataDir }, clusterFile }: BackupNode): void {
  const folder = join(dataDir, FOLDER);
  const wasMoving = [MOVING, clusterFile].every((name) => existsSync(join(folder, name)));
  if (wasMoving && !existsSync(join(dataDir, clusterFile))) {
    const moved = readFileSync(join(folder, MOVING), 'utf8').split('\n');
    for (const name of readdirSync(dataDir))
      if (moved.includes(name)) rmSync(join(dataDir, name), { recursive: true });
  }
  // The `initdb` process of a killed restore may still be writing there.
  rmSync(folder, { recursive: true, force: true, maxRetries: 10 });
}
