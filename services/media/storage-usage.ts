/** Adds up the sizes of uploads, including unfinished ones. Renditions do not count toward quotas. */
import {
  BUILT_IN,
  getApplicationOfId,
  newApplicationUser,
  type ApplicationId,
} from '../../core/rules/application.ts';
import { encodeUuid } from '../../core/ids.ts';
import { SYSTEM_USER, SYSTEM_USER_ID } from '../../core/rules/system-user.ts';
import type { Database, Statement } from '../../platform/database/database.ts';
import { readNumber, toUuid } from '../../platform/database/rows.ts';

export type StorageScope = ApplicationId | 'server';

export interface AccountUsage {
  /** Undefined for a workspace account. */
  readonly application: ApplicationId | undefined;
  readonly fileCount: number;
  readonly usedBytes: number;
  readonly unfinishedBytes: number;
  /** The unfinished uploads of all other accounts. */
  readonly othersUnfinishedBytes: number;
}

const ACCOUNT: Statement = {
  name: 'media_account_usage',
  text: `select count(*) as files, coalesce(sum(size_bytes), 0)::bigint as used,
      coalesce(sum(size_bytes) filter (where state = 'uploading'), 0)::bigint as unfinished,
      (select coalesce(sum(size_bytes), 0)::bigint from media where state = 'uploading') as all_unfinished,
      exists (select from users where user_id = $1 and external_key is not null) as is_app_user
    from media where uploader_id = $1`,
  isRead: true,
  isReplanned: true,
};
/** The IDs of a named application's users start with a0 (core/rules/application.ts). */
const OF_BUILT_IN = `uploader_id in (select '${encodeUuid(SYSTEM_USER)}'::uuid union all
  select user_id from users where external_key is not null and user_id < 'a0000000-0000-0000-0000-000000000000')`;

export async function readAccountUsage(
  database: Pick<Database, 'query'>,
  userId: string,
): Promise<AccountUsage> {
  const [row = {}] = await database.query(ACCOUNT, [toUuid('usr', userId)]);
  const application = getApplicationOfId(userId);
  const isOwned =
    application !== BUILT_IN || userId === SYSTEM_USER_ID || row['is_app_user'] === true;
  const unfinishedBytes = readNumber(row, 'unfinished');
  return {
    application: isOwned ? application : undefined,
    fileCount: readNumber(row, 'files'),
    usedBytes: readNumber(row, 'used'),
    unfinishedBytes,
    othersUnfinishedBytes: readNumber(row, 'all_unfinished') - unfinishedBytes,
  };
}

/** Counts the files that were created in the period, which excludes `untilMs`. */
export async function sumFileBytes(
  database: Pick<Database, 'query'>,
  scope: StorageScope,
  { fromMs = 0, untilMs }: { readonly fromMs?: number; readonly untilMs?: number } = {},
): Promise<number> {
  const text = `select coalesce(sum(size_bytes), 0)::bigint as used from media
    where created_at >= $1 and created_at < $2 and ${toCondition(scope)}`;
  const [row = {}] = await database.query(
    { name: 'media_usage', text, isRead: true, isReplanned: true },
    [new Date(fromMs), untilMs === undefined ? 'infinity' : new Date(untilMs)],
  );
  return readNumber(row, 'used');
}

/** Estimates the size of the file store: finished uploads and their renditions. */
export async function sumStoredBytes(database: Pick<Database, 'query'>): Promise<number> {
  const text = `select coalesce(sum(size_bytes + case when renditions = '[]' then 0 else
      (select sum((one ->> 'sizeBytes')::bigint) from json_array_elements(renditions::json) one) end), 0)::bigint as used
    from media where state <> 'uploading'`;
  const [row = {}] = await database.query({ name: 'media_stored_bytes', text, isRead: true }, []);
  return readNumber(row, 'used');
}

function toCondition(scope: StorageScope): string {
  if (scope === 'server') return 'true';
  if (scope === BUILT_IN) return OF_BUILT_IN;
  const toBound = (fill: number): string =>
    encodeUuid(newApplicationUser(scope, 0, (count) => new Uint8Array(count).fill(fill)));
  return `uploader_id between '${toBound(0)}' and '${toBound(0xff)}'`;
}
