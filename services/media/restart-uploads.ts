/** Moves unfinished uploads to another file store. */
import { readAnyRow } from '../../platform/database/optional-tables.ts';
import type { Statement, Database } from '../../platform/database/database.ts';
import { readText } from '../../platform/database/rows.ts';
import type { FileStore } from './ports.ts';

const LIST_UPLOADS: Statement = {
  name: 'migration_list_uploads',
  text: "select media_id from media where state = 'uploading' and media_id > $1 order by media_id limit 500",
  isRead: true,
};
const RESTART_UPLOAD: Statement = {
  name: 'migration_restart_upload',
  text: 'update media set upload_id = $2, part_hashes = null where media_id = $1',
};

/** Reopens unfinished uploads in the new store. Their clients upload the parts again. */
export async function restartUploads({
  database,
  to,
}: {
  readonly database: Database;
  readonly to: FileStore;
}): Promise<void> {
  if (!(await readAnyRow(database, 'media'))) return;
  for (let key = '0'.repeat(32); ;) {
    const rows = await database.query(LIST_UPLOADS, [key]);
    if (rows.length === 0) return;
    for (const row of rows) {
      key = readText(row, 'media_id');
      await database.query(RESTART_UPLOAD, [key, await to.begin(key)]);
    }
  }
}
