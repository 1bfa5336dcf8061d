/** Describes what a restore did to accounts and files. `parley restore --json` prints these fields. */
import type { IdPrefix } from '../../../../core/ids.ts';
import type { DatabaseSession } from '../../../../platform/database/database.ts';
import { readId, readNumber, readText } from '../../../../platform/database/rows.ts';
import type { NoticeKind } from '../../../../platform/database/restore-notices.ts';
import type { SignedInAccounts } from '../../../accounts/identity/sessions/restore.ts';
import type { BackupStore } from '../store/backup-store.ts';

interface Notice {
  readonly count: number;
  /** At most IDS_MAX. */
  readonly ids: readonly string[];
}

export interface SessionReport extends SignedInAccounts {
  /** Sessions from a backup lack the later sign-ins, refreshes and revocations. */
  readonly source: 'backup' | 'database';
  /** The time of the newest backup that supplied accounts. */
  readonly backupTimeMs: number;
  /** True if a device stays signed in although the restored session lacks its refreshes. */
  readonly areKept: boolean;
}

export interface RestoreReport {
  /** True if the database already had accounts. */
  readonly hadAccounts: boolean;
  /** The number of originals and renditions that were written to the file store. */
  readonly restoredFiles: number;
  /** The files in `notices.lostFiles` that were neither deleted nor accepted as lost. At most IDS_MAX. */
  readonly lostFileNames: readonly { readonly mediaId: string; readonly name: string }[];
  /** Absent if no accounts were restored. */
  readonly sessions?: SessionReport;
  /** Omits the kinds that did not occur. */
  readonly notices: Partial<Record<NoticeKind, Notice>>;
}

export const IDS_MAX = 100_000;

export const EMPTY_REPORT: RestoreReport = {
  hadAccounts: false,
  restoredFiles: 0,
  lostFileNames: [],
  notices: {},
};

/** The notice names each backup by the path of its manifest. */
export async function addDamagedBackups(
  backups: BackupStore,
  notices: RestoreReport['notices'],
  backupIds: readonly string[],
): Promise<RestoreReport['notices']> {
  if (backupIds.length === 0) return notices;
  const damaged = await backups.listLostManifests();
  const paths = backupIds.map(
    (id) => damaged.find((path) => path.includes(id)) ?? `backups/${id}.json`,
  );
  const ids = [...new Set([...(notices.damagedBackups?.ids ?? []), ...paths])].sort();
  return { ...notices, damagedBackups: { count: ids.length, ids } };
}

export async function readNotices(session: DatabaseSession): Promise<RestoreReport['notices']> {
  const rows = await session.run(
    `select kind, prefix, count(distinct id) as count, (array_agg(distinct id))[:${IDS_MAX}] as ids
     from notices group by kind, prefix order by kind`,
  );
  return Object.fromEntries(
    rows.map((row) => {
      const prefix = row['prefix'] as IdPrefix | '';
      const ids = (row['ids'] as string[]).map((id) =>
        prefix === '' ? id : readId(prefix, { id }, 'id'),
      );
      return [readText(row, 'kind'), { count: readNumber(row, 'count'), ids }];
    }),
  );
}
