/** The default storage quota, and the custom quotas that the operator has set for single users. */
import type { MediaSettings } from './contract.ts';
import type { Database, Statement } from '../../platform/database/database.ts';
import { readNumber, toUuid } from '../../platform/database/rows.ts';

export interface StorageUsage {
  readonly usedBytes: number;
  /** Undefined if the user has the default quota. */
  readonly ownBytesMax: number | undefined;
  readonly isGuest: boolean;
}

/** The guest quota is low because anyone can create any number of guest accounts. */
const GUEST_BYTES_MAX = 100 * 1024 * 1024;

const FILE_USE: Statement = {
  name: 'admin_file_use',
  text: `select kind, bytes_max,
      (select coalesce(sum(size_bytes), 0)::bigint from media where uploader_id = $1) as used_bytes
    from users left join media_quotas using (user_id) where user_id = $1`,
  isRead: true,
};
const SET_QUOTA: Statement = {
  name: 'admin_quota_set',
  text: `insert into media_quotas (user_id, bytes_max) values ($1, $2)
    on conflict (user_id) do update set bytes_max = excluded.bytes_max`,
};
const DROP_QUOTA: Statement = {
  name: 'admin_quota_drop',
  text: 'delete from media_quotas where user_id = $1',
};

export function getDefaultQuota(
  { mediaUserBytesMax }: Pick<MediaSettings, 'mediaUserBytesMax'>,
  isGuest: boolean,
): number {
  return isGuest ? Math.min(GUEST_BYTES_MAX, mediaUserBytesMax) : mediaUserBytesMax;
}

export async function readStorageUsage(
  database: Pick<Database, 'query'>,
  userId: string,
): Promise<StorageUsage> {
  const [row = {}] = await database.query(FILE_USE, [toUuid('usr', userId)]);
  return {
    usedBytes: readNumber(row, 'used_bytes'),
    ownBytesMax: row['bytes_max'] === null ? undefined : readNumber(row, 'bytes_max'),
    isGuest: row['kind'] === 'guest',
  };
}

/** An undefined value restores the default quota. */
export async function writeQuota(
  database: Pick<Database, 'query'>,
  userId: string,
  bytesMax: number | undefined,
): Promise<void> {
  const user = toUuid('usr', userId);
  if (bytesMax === undefined) await database.query(DROP_QUOTA, [user]);
  else await database.query(SET_QUOTA, [user, bytesMax]);
}
