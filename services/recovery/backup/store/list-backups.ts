/** Describes a location's backups for the CLI and the admin console. */
import type { Fields } from '../../../../proto/codec.ts';
import type * as pb from '../../../../proto/gen/parley/admin/v1/backup_pb.ts';
import { REAL_CLOCK } from '../../../../platform/system/real-time.ts';
import { isInFuture } from './backup-order.ts';
import { toBackupInfo } from '../backup-runner.ts';
import type { BackupStore } from './backup-store.ts';
import type { BackupTest } from '../contract.ts';
import { readDamageSummary } from './damage.ts';
import { findReach } from '../restore/reachable-times.ts';

interface BackupListing {
  /** Newest first. */
  readonly backups: readonly Fields<pb.Backup>[];
  readonly damagedManifests: readonly string[];
}

/** `skippedTest` is a test of the newest backup that could not run. */
export async function describeBackups(
  store: BackupStore,
  skippedTest?: BackupTest,
): Promise<BackupListing> {
  const { backups, damaged } = await store.list();
  const { damagedParts } = await readDamageSummary(store, damaged);
  const described = backups.toReversed().map(async (backup, i) => ({
    ...toBackupInfo(backup, (await store.readTest(backup)) ?? (i === 0 ? skippedTest : undefined)),
    ...findReach(backup, backups),
    damagedParts: damagedParts[backup.id] ?? 0,
    inFuture: isInFuture(backup.timeMs, REAL_CLOCK.nowMs()),
  }));
  return { backups: await Promise.all(described), damagedManifests: damaged };
}
