/**
 * Tests the newest backup: restores it next to the live data, opens it, and compares its conversations with those of
 * the running server. If the location has only one node's own backups, the shards that they lack count as skipped.
 * The test then looks for damage in all retained backups (scrub.ts).
 */
import { existsSync, mkdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { hex } from '../../../../core/bytes.ts';
import { splitIntoChunks } from '../../../../core/collections/chunks.ts';
import { ParleyError, toParleyError, TRANSIENT_REASONS } from '../../../../core/errors.ts';
import { encodeId, splitRawIds } from '../../../../core/ids.ts';
import type { Logger } from '../../../../core/monitoring/observe.ts';
import { listShardBatches } from '../../../../core/shard-count.ts';
import { scanConversations } from '../../../../platform/journal/scan-conversations.ts';
import { getCodec } from '../../../../proto/codec.ts';
import { ConversationSumsSchema } from '../../../../proto/gen/parley/admin/v1/backup_pb.ts';
import { verifyArchive } from './archived-history.ts';
import { isInFuture } from '../store/backup-order.ts';
import { type FolderDamage, listAffected } from '../store/damage.ts';
import { listImportedSince } from '../restore/later-imports.ts';
import { scrubBackups } from '../store/scrub.ts';
import type { BackupStore } from '../store/backup-store.ts';
import type { Backup, BackupTest } from '../contract.ts';
import type { AdminCalls } from '../../../../platform/service/admin-calls.ts';
import { getDiskSpace } from '../../../../platform/system/disk-usage.ts';
import { REAL_CLOCK } from '../../../../platform/system/real-time.ts';
import { describeDifference, computeChecksums } from './conversation-checksums.ts';
import { BACKUP_FOLDER, acquireBackupLock, readIdentity } from '../store/open-backups.ts';
import { createThrottle } from './throttle.ts';
import { prepareRestore } from '../restore/restore.ts';
import { planAccounts, type RestorePlan } from '../restore/restore-plan.ts';
import { estimateBytes, listAllFiles, restoreStores } from '../restore/restored-data.ts';
import { verifyAccountsAndFiles } from './stored-accounts.ts';
import type { BackupNode, BackupSettings, OpenedStore } from '../backup-node.ts';

interface TestBackupOptions {
  readonly node: BackupNode;
  readonly backups: BackupStore;
  readonly log: Logger;
  /** Reads every part instead of the next ones in the rotation. */
  readonly readAll?: boolean | undefined;
  readonly onProgress?: ((doneBytes: number, allBytes: number) => void) | undefined;
}

export interface TestedBackup {
  readonly backup: Backup;
  readonly test: BackupTest;
}

/** The maximum number of conversations compared per shard. Larger shards are sampled at random. */
const COMPARED_MAX = 200;
const DESCRIBED_MAX = 100;
const AT_ONCE = 20;
/** The pause between two queries to the server, which is also serving users. */
const PAUSE_MS = 20;
/** Allows for the short delay between when a message is timestamped and when it is acknowledged. */
const MOMENT_MS = 1_000;
const SUMS = getCodec(ConversationSumsSchema);

/** The result describes any problem with the backup. Throws only if the test cannot run, such as during an outage. */
export async function testBackup(options: TestBackupOptions): Promise<TestedBackup> {
  const { node, backups } = options;
  const { config } = node;
  const unlock = acquireBackupLock(config.dataDir);
  const folder = join(config.dataDir, BACKUP_FOLDER, 'test');
  try {
    const isInitialized = existsSync(join(config.dataDir, node.clusterFile));
    const epoch = isInitialized ? readIdentity(node).epoch : undefined;
    const plan = await prepareRestore({ node, backups, epoch, atMs: undefined });
    const backup = plan.base;
    rmSync(folder, { recursive: true, force: true });
    mkdirSync(folder, { mode: 0o700 });
    const found = await restoreAndCompare(options, plan, folder).catch((error: unknown) => {
      const { reason, message } = toParleyError(error);
      if (reason === 'BACKEND_UNAVAILABLE') throw error;
      return { ...NOTHING, fault: message, damageOnly: reason === 'CORRUPT_ENTRY' };
    });
    rmSync(folder, { recursive: true, force: true });
    const restoredBytes = backup.bytes - backup.mediaBytes;
    const { coverage, damage } = await scrubBackups({
      backups,
      onProgress: (done, all) => options.onProgress?.(restoredBytes + done, restoredBytes + all),
      throttle: createThrottle(config.dataDir),
      bytesMin: options.readAll === true ? Infinity : undefined,
    });
    const test = { ...addDamage(found, damage, backup), coverage, timeMs: REAL_CLOCK.nowMs() };
    await backups.recordTest(backup, test);
    return { backup, test };
  } finally {
    rmSync(folder, { recursive: true, force: true });
    unlock();
  }
}

type TestFindings = Omit<BackupTest, 'timeMs'>;

const NOTHING: TestFindings = { fault: '', conversations: 0, messages: 0, compared: 0 };

/** Damage that was recorded as a loss fails the test only if the tested backup has it. */
function addDamage(
  { damageOnly, ...found }: TestFindings,
  damage: readonly FolderDamage[],
  { id }: Backup,
): TestFindings {
  const files = damage
    .flatMap((one) => one.files)
    .filter(({ isLost, backupIds }) => !isLost || backupIds.includes(id));
  if (files.length === 0) return found;
  const affected = listAffected(files);
  const summary = `${files.length === 1 ? '1 stored file is' : `${files.length} stored files are`} damaged or missing, in ${affected.length === 1 ? '1 backup' : `${affected.length} backups`}`;
  const isExplained = found.fault === '' || (damageOnly === true && affected.includes(id));
  return {
    ...found,
    fault: found.fault === '' ? summary : `${summary}; ${found.fault}`,
    damage: files.slice(0, DESCRIBED_MAX).map(({ description }) => description),
    damageOnly: isExplained,
  };
}

/** Testing a backup must not leave the disk low on space, because that would stop users from sending messages. */
async function assertDiskSpace(config: BackupSettings, bytes: number): Promise<void> {
  const { freeBytes, totalBytes } = await getDiskSpace(config.dataDir);
  const kept = (totalBytes * 1.5 * config.diskFreePercentMin) / 100;
  if (freeBytes - bytes > kept) return;
  throw new ParleyError(
    'BACKEND_UNAVAILABLE',
    `not enough disk space for a test, which temporarily needs ${Math.ceil(bytes / 1e6)} MB`,
  );
}

async function restoreAndCompare(
  options: TestBackupOptions,
  plan: RestorePlan,
  dataDir: string,
): Promise<TestFindings> {
  const { backups, log, onProgress } = options;
  await assertDiskSpace(options.node.config, await estimateBytes(backups, plan));
  const node = options.node.standaloneAt(dataDir);
  const pace = createThrottle(options.node.config.dataDir);
  const restored = await restoreStores({ node, backups, plan, log, onProgress, pace });
  const { missing: skipped, used } = restored;
  await node.recover({ log });
  const accounts = planAccounts(plan).base;
  if (plan.base.stores !== undefined && plan.base.accounts.length === 0)
    return { ...NOTHING, fault: plan.base.gaps?.join('; ') ?? '' };
  await verifyAccountsAndFiles({ node, backups, backup: accounts });
  const shardCount = readIdentity(node).shards;
  await verifyArchive({
    ...{ node, backups, shardCount, throttle: pace, directory: dataDir },
    shards: [...Array(shardCount).keys()].filter((shard) => !skipped.includes(shard)),
    files: listAllFiles(backups, used),
  });
  // Only messages from before the oldest contribution must be present.
  const backup = used.at(-1) ?? plan.base;
  const store = await node.openStore(log);
  try {
    return await options.node.withAdmin(async (admin) => {
      const { running } = await admin.getStatus({});
      const comparison = new Comparison(store, backup, running ? admin : undefined);
      const liveShards = running ? (await admin.getCluster({})).shards.length : 0;
      for (const batch of listShardBatches(store.shards))
        await comparison.compare(
          batch.filter((shard) => !skipped.includes(shard)),
          liveShards,
        );
      return { ...(await comparison.getFindings(log)), skippedShards: skipped.length };
    });
  } catch (cause) {
    const { reason, message } = toParleyError(cause);
    throw TRANSIENT_REASONS.has(reason)
      ? new ParleyError('BACKEND_UNAVAILABLE', message, {}, { cause })
      : cause;
  } finally {
    await store.close();
  }
}

class Comparison {
  readonly #store: OpenedStore;
  /** The backup must contain all messages from before this time. */
  readonly #untilMs: number;
  /** Undefined if the server is not running on this node. */
  readonly #server: AdminCalls | undefined;
  readonly #faults: string[] = [];
  /** The faults that an import after the backup would explain, by conversation ID. */
  readonly #gaps = new Map<string, string>();
  #conversations = 0;
  #messages = 0;
  #compared = 0;

  constructor(store: OpenedStore, backup: Backup, server: AdminCalls | undefined) {
    this.#store = store;
    this.#untilMs = isInFuture(backup.timeMs, REAL_CLOCK.nowMs()) ? 0 : backup.timeMs - MOMENT_MS;
    this.#server = server;
  }

  async getFindings(log: Logger): Promise<TestFindings> {
    await this.#dropImportedGaps(log);
    const faults = [...this.#faults, ...[...this.#gaps].map(([id, gap]) => `${id} ${gap}`)];
    const [first] = faults;
    const more = faults.length > 1 ? ` (${faults.length} differ)` : '';
    return {
      fault: first === undefined ? '' : `${first}${more}`,
      conversations: this.#conversations,
      messages: this.#messages,
      compared: this.#compared,
    };
  }

  async compare(shards: readonly number[], liveShards: number): Promise<void> {
    const lists = await Promise.all(
      shards.map((shard) => this.#selectConversations(shard, liveShards)),
    );
    const sampled = lists.flatMap((list) => list.sampled);
    const missing = lists.flatMap((list) => list.missing);
    for (const ids of splitIntoChunks(sampled, AT_ONCE)) await this.#compareBatch(ids);
    for (const ids of splitIntoChunks(missing, AT_ONCE)) await this.#checkMissing(ids);
  }

  /** If the audit log is unavailable, as on a node without a database, every gap stays a fault. */
  async #dropImportedGaps(log: Logger): Promise<void> {
    if (this.#server === undefined || this.#gaps.size === 0) return;
    try {
      for (const id of await listImportedSince(this.#server, this.#untilMs)) this.#gaps.delete(id);
    } catch (error) {
      const cause = toParleyError(error).message;
      log.warn('cannot check whether an import followed the tested backup', { cause });
    }
  }

  async #selectConversations(
    shard: number,
    liveShards: number,
  ): Promise<Record<'sampled' | 'missing', readonly Uint8Array[]>> {
    const restored = await this.#listRestored(shard);
    this.#conversations += restored.size;
    const missing: Uint8Array[] = [];
    // The shard may have been split since the backup.
    for (let part = shard; part < liveShards; part += this.#store.shards)
      for (const id of await this.#listLive(part)) if (!restored.has(hex(id))) missing.push(id);
    return { sampled: sample([...restored.values()]), missing };
  }

  async #listRestored(shard: number): Promise<Map<string, Uint8Array>> {
    const found = new Map<string, Uint8Array>();
    for await (const ids of scanConversations(this.#store.broker.journal, shard))
      for (const id of ids) found.set(hex(id), id);
    return found;
  }

  async #listLive(shard: number): Promise<readonly Uint8Array[]> {
    const found: Uint8Array[] = [];
    if (this.#server === undefined) return found;
    for (let after = new Uint8Array(0); ; await sleep(PAUSE_MS)) {
      const { conversations } = await this.#server.listConversationIds({ shard, after });
      if (conversations.length === 0) return found;
      found.push(...splitRawIds(conversations));
      after = new Uint8Array(found.at(-1) ?? after);
    }
  }

  async #compareBatch(ids: readonly Uint8Array[]): Promise<void> {
    const journal = this.#store.broker.journal;
    const restored = await Promise.all(
      ids.map(async (id) => SUMS.decode(SUMS.encode(await computeChecksums(journal, id)))),
    );
    for (const { sequences } of restored) this.#messages += sequences.length;
    if (this.#server === undefined) return;
    const through = restored.map(({ head }) => head);
    const live = await this.#server.sumMessages({ conversations: Buffer.concat(ids), through });
    for (const [i, id] of ids.entries()) {
      const [here, there] = [restored[i], live.conversations[i]];
      if (here === undefined || there === undefined) continue;
      this.#compared++;
      const difference = describeDifference(here, there);
      if (difference !== undefined) this.#faults.push(`${encodeId('cnv', id)} ${difference}`);
      else if (there.nextTimeMs > 0 && there.nextTimeMs < this.#untilMs)
        this.#gaps.set(encodeId('cnv', id), 'is missing its latest messages');
    }
    await sleep(PAUSE_MS);
  }

  /** A conversation is usually missing simply because it was created after the backup. */
  async #checkMissing(ids: readonly Uint8Array[]): Promise<void> {
    const through = ids.map(() => 1);
    const live = await this.#server?.sumMessages({ conversations: Buffer.concat(ids), through });
    for (const [i, id] of ids.entries()) {
      const { head = 0, createTimeMs = 0 } = live?.conversations[i] ?? {};
      if (head > 0 && createTimeMs < this.#untilMs)
        this.#gaps.set(encodeId('cnv', id), 'is missing');
    }
    await sleep(PAUSE_MS);
  }
}

/** Returns a contiguous sample that starts at a random offset. */
function sample<T>(all: readonly T[]): readonly T[] {
  if (all.length <= COMPARED_MAX) return all;
  const from = Math.floor(Math.random() * (all.length - COMPARED_MAX));
  return all.slice(from, from + COMPARED_MAX);
}
