/** Inspects a database or file store that may be empty, or from any released version. Nothing here writes. */
import type { Database } from '../../../platform/database/database.ts';
import { readAnyRow } from '../../../platform/database/optional-tables.ts';
import type { KeyWrap } from '../../accounts/identity/ports.ts';
import type { FileStore } from '../../media/ports.ts';
import { listRecordedFiles, recordsFiles } from '../../media/recorded-files.ts';
import { isAcceptedAsLost } from '../../media/lost-files.ts';
import { readAnyWrappedKey } from '../../accounts/identity/database-origin.ts';
import { TABLES } from '../../service-list.ts';

/**
 * - `empty`: no server has started on the database.
 * - `unused`: a server has started on it, but it has no accounts, service tokens or webhooks.
 * - `other key`: it was encrypted with a different key file.
 */
type DatabaseContents = 'empty' | 'unused' | 'used' | 'other key';

const SAMPLE_FILES = 20;

export async function inspectDatabase(
  database: Database,
  wrap: KeyWrap,
): Promise<DatabaseContents> {
  const key = await readAnyWrappedKey(database);
  if (key === undefined) return 'empty';
  try {
    wrap.unwrap(key);
  } catch {
    return 'other key';
  }
  for (const [table, { provesUse }] of TABLES)
    if (provesUse && (await readAnyRow(database, table))) return 'used';
  return 'unused';
}

/** Searches the store for the newest recorded files. `older` means that it has some of them, but not the newest. */
export async function sampleFiles(
  database: Database,
  files: FileStore | undefined,
): Promise<'none recorded' | 'newest' | 'older' | 'missing'> {
  if (!(await recordsFiles(database))) return 'none recorded';
  let missing = 0;
  for await (const { mediaId, file } of listRecordedFiles(database, { newestFirst: true })) {
    if (await files?.has(file)) return missing === 0 ? 'newest' : 'older';
    if (await isAcceptedAsLost(database, mediaId)) continue;
    if (++missing === SAMPLE_FILES) break;
  }
  return missing === 0 ? 'none recorded' : 'missing';
}
