/**
 * Restores the newest consistent stores that the intact parts allow. A store is used whole or not at all, because
 * omitting one of its files could bring back removed members and deleted messages.
 */
import { readdir, rm } from 'node:fs/promises';
import { join } from 'node:path';
import {
  toErrorMessage,
  toParleyError,
  wrapError,
  type ParleyError,
} from '../../../../core/errors.ts';
import { ignoreDamage } from '../store/backup-store.ts';
import type { Backup } from '../contract.ts';
import { formatTime, planRestore, type RestorePlan } from './restore-plan.ts';
import {
  findDamagedBackups,
  type RestoreDataOptions,
  type RestoredStores,
  restoreStores,
} from './restored-data.ts';

interface FallbackOptions extends RestoreDataOptions {
  /** The parts that have proved unreadable. The set grows as `backups` is read. */
  readonly lostParts: ReadonlySet<string>;
}

interface SalvagedStores extends RestoredStores {
  /** The plan that the stores now match. */
  readonly plan: RestorePlan;
  /** The damaged backups whose conversations were given up. */
  readonly skipped: readonly Backup[];
}

export async function salvageStores(options: FallbackOptions): Promise<SalvagedStores> {
  const { backups, lostParts } = options;
  let { plan } = options;
  let firstDamage: unknown;
  const attempt = async (one: RestorePlan): Promise<RestoredStores | undefined> => {
    const isDamaged = async (): Promise<boolean> =>
      (await findDamagedBackups(backups, one, lostParts)).length > 0;
    if (firstDamage !== undefined && (await isDamaged())) return undefined;
    if (firstDamage !== undefined) await emptyDirectory(options.node.config.dataDir);
    return restoreStores({ ...options, plan: one }).catch(async (error: unknown) => {
      ignoreDamage(error);
      if (!(await isDamaged())) throw error;
      firstDamage ??= error;
      return undefined;
    });
  };
  const all = (await backups.list()).backups.filter(({ key }) => key === plan.base.key);
  let usable = all.slice(0, all.findIndex((one) => isSame(one, plan.base)) + 1);
  const skipped: Backup[] = [];
  for (;;) {
    const restored = (await attempt(plan)) ?? (await replayOntoOlder(plan, usable, attempt));
    if (restored !== undefined) return { ...restored, plan, skipped };
    const damaged = await findDamagedBackups(backups, plan, lostParts);
    skipped.push(...damaged);
    usable = usable.filter((one) => !damaged.some((other) => isSame(one, other)));
    if (usable.length === 0 || damaged.length === 0) throw noIntactBackupError(firstDamage);
    plan = planRestore(usable, undefined);
    // Another epoch can belong to a practice copy, or contain the erasures and deletions that a restore undid.
    if (plan.base.epoch !== options.plan.base.epoch)
      throw wrapError(
        'CORRUPT_ENTRY',
        `${toErrorMessage(firstDamage)}, and the next older backup, from ${formatTime(plan.base.timeMs)}, precedes a restore or recovery: restore from another destination, or select an older backup with --at`,
        firstDamage,
      );
  }
}

export function noIntactBackupError(cause: unknown): ParleyError {
  return wrapError(
    'CORRUPT_ENTRY',
    `${toErrorMessage(cause)}, and neither parity nor an older backup can replace it: restore from another destination, or copy that part from a copy of this one`,
    cause,
  );
}

/** Reaches the plan's time without its state files, if its log goes back to an older backup. */
async function replayOntoOlder(
  { base, next, stores, laterStores, untilMs }: RestorePlan,
  usable: readonly Backup[],
  attempt: (plan: RestorePlan) => Promise<RestoredStores | undefined>,
): Promise<RestoredStores | undefined> {
  // Among the backups of single nodes, a lagging node's log could hide a gap.
  if (stores.some(({ backup }) => backup !== base)) return undefined;
  const logs = next
    ? { next, laterStores, untilMs }
    : { next: base, laterStores: stores, untilMs: Number.MAX_SAFE_INTEGER };
  const older = usable.filter((one) => one.epoch === base.epoch && !isSame(one, base));
  try {
    for (; older.length > 0; older.pop()) {
      const restored = await attempt({ ...planRestore(older, undefined), ...logs });
      if (restored !== undefined)
        return { ...restored, untilMs: Math.min(untilMs, restored.untilMs) };
    }
  } catch (error) {
    // The log has a gap or a split, which no older backup avoids.
    if (toParleyError(error).reason !== 'BAD_FIELD') throw error;
  }
  return undefined;
}

function isSame(one: Backup, other: Backup): boolean {
  return one.id === other.id && one.nodeId === other.nodeId;
}

async function emptyDirectory(directory: string): Promise<void> {
  for (const name of await readdir(directory)) await rm(join(directory, name), { recursive: true });
}
