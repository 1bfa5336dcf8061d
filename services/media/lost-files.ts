/** Reads and writes `lost_files`, which lists the files whose loss the operator has accepted. */
import { readAnyRow } from '../../platform/database/optional-tables.ts';
import type { Database } from '../../platform/database/database.ts';
import { readId, toUuid } from '../../platform/database/rows.ts';

/** Returns a statement that ignores unknown IDs. `uuids` is an SQL array. */
export function buildAcceptFiles(uuids: string): string {
  return `insert into lost_files select media_id from media where media_id = any(${uuids}) on conflict do nothing`;
}

/** Returns the media IDs whose loss has not been accepted. */
export async function omitAcceptedFiles(
  database: Pick<Database, 'query'>,
  mediaIds: readonly string[],
): Promise<string[]> {
  if (mediaIds.length === 0) return [];
  const text = 'select media_id from lost_files where media_id = any($1)';
  const rows = await database.query({ name: 'losses_files', text, isRead: true }, [
    mediaIds.map((id) => toUuid('med', id)),
  ]);
  const accepted = new Set<string>(rows.map((row) => readId('med', row, 'media_id')));
  return mediaIds.filter((id) => !accepted.has(id));
}

export async function isAcceptedAsLost(database: Database, mediaId: string): Promise<boolean> {
  if ((await readAnyRow(database, 'lost_files')) === undefined) return false;
  return (await omitAcceptedFiles(database, [mediaId])).length === 0;
}
