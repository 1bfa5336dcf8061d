/**
 * Chooses the backups whose accounts a restore reads. A dump is used whole or not at all, because omitting some of its
 * rows could bring back revoked access.
 */
import { type BackupStore, ignoreDamage } from '../store/backup-store.ts';
import type { Backup } from '../contract.ts';
import { assertNoFork } from '../store/forks.ts';

interface SourceOptions {
  readonly backups: BackupStore;
  readonly plan: { readonly base: Backup; readonly next: Backup | undefined };
  readonly ignoreLater: boolean;
}

export interface AccountSources {
  /** Undefined if the accounts are damaged in the plan's base and in every backup before it. */
  readonly base: Backup | undefined;
  readonly next: Backup | undefined;
  /** The last backup of each later epoch, because the restore that began an epoch may have undone erasures. */
  readonly later: readonly Backup[];
  /** The backups that were passed over, with the error from reading each. */
  readonly damaged: ReadonlyMap<Backup, unknown>;
}

export async function chooseAccountSources({
  backups,
  plan,
  ignoreLater,
}: SourceOptions): Promise<AccountSources> {
  const damaged = new Map<Backup, unknown>();
  const verified = new Set<string>();
  const findIntact = async (candidates: readonly Backup[]): Promise<Backup | undefined> => {
    for (const backup of candidates.toReversed())
      try {
        for (const part of backup.accounts) {
          if (!verified.has(part)) await backups.read(part, `the accounts of backup ${backup.id}`);
          verified.add(part);
        }
        return backup;
      } catch (error) {
        ignoreDamage(error);
        damaged.set(backup, error);
      }
    return undefined;
  };
  const all = (await backups.list()).backups.filter(
    ({ key, accounts }) => key === plan.base.key && accounts.length > 0,
  );
  const earlier = all.filter(({ number }) => number < plan.base.number);
  const base = await findIntact([...earlier, plan.base]);
  if (base !== undefined && base.epoch !== plan.base.epoch)
    assertNoFork((await backups.list()).backups, base.timeMs);
  const next = plan.next && (await findIntact([plan.next]));
  const rest = ignoreLater ? [] : all.filter((one) => one.number > (plan.next ?? plan.base).number);
  const later: Backup[] = [];
  let start = 0;
  for (const [i, { epoch }] of rest.entries()) {
    if (epoch === rest[i + 1]?.epoch) continue;
    const last = await findIntact(rest.slice(start, i + 1));
    if (last !== undefined) later.push(last);
    start = i + 1;
  }
  return { base, next, later, damaged };
}
