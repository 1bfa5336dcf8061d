/** Inspects a database or file store that may be empty, or from any released version. Nothing here writes. */
import type { Database, Row } from '../../../platform/database/database.ts';
import { readBytes } from '../../../platform/database/rows.ts';
import type { KeyWrap } from '../../accounts/identity/ports.ts';
import type { FileStore } from '../../media/ports.ts';
import { omitAcceptedFiles } from './losses.ts';
import { listRecordedFiles } from './recorded-files.ts';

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
  const key =
    (await readAnyRow(database, 'identity_keys')) ?? (await readAnyRow(database, 'sealing_keys'));
  if (key === undefined) return 'empty';
  try {
    wrap.unwrap(readBytes(key, 'wrapped'));
  } catch {
    return 'other key';
  }
  for (const table of ['users', 'service_tokens', 'parley_webhooks.webhooks'])
    if (await readAnyRow(database, table)) return 'used';
  return 'unused';
}

/** Returns true if one database is a copy of the other. A server must have started on both. */
export async function haveSameOrigin(first: Database, second: Database): Promise<boolean> {
  const [ours = [], theirs = []] = await Promise.all(
    [first, second].map((database) =>
      database.shortSession((session) =>
        session.run("select public_key from identity_keys where public_key <> ''"),
      ),
    ),
  );
  return ours.some((key) => theirs.some((other) => other['public_key'] === key['public_key']));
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

export async function isAcceptedAsLost(database: Database, mediaId: string): Promise<boolean> {
  if ((await readAnyRow(database, 'lost_files')) === undefined) return false;
  return (await omitAcceptedFiles(database, [mediaId])).length === 0;
}

/** Returns false if the database records no files, or predates the columns that `listRecordedFiles` reads. */
export async function recordsFiles(database: Database): Promise<boolean> {
  return (await readAnyRow(database, 'media'))?.['held'] !== undefined;
}

/** Returns undefined if the table is empty or does not exist. */
export function readAnyRow(database: Database, table: string): Promise<Row | undefined> {
  return database.shortSession(async (session) => {
    const [row] = await session.run('select to_regclass($1) is not null as found', [table]);
    if (row?.['found'] !== true) return undefined;
    return (await session.run(`select * from ${table} limit 1`))[0];
  });
}
