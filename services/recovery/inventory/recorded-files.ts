/** Lists the objects that the file store must contain according to the database. */
import type { Database, Row, Statement } from '../../../platform/database/database.ts';
import { readId, readNumber, readText, toUuid } from '../../../platform/database/rows.ts';
import { toFileRef, toRenditionRef } from '../../media/file-names.ts';
import type { StoredRendition } from '../../media/media-tables.ts';
import type { FileRef } from '../../media/ports.ts';

export interface RecordedFile {
  readonly mediaId: string;
  readonly file: FileRef;
}

interface ListOptions {
  /** Continues after this media ID. */
  readonly after?: string | undefined;
  readonly newestFirst?: boolean;
}

const PAGE_ROWS = 500;

/**
 * Yields originals and renditions in the order of their media IDs, including deleted files under a legal hold. On a
 * running server, a file can be deleted after it was listed.
 */
export async function* listRecordedFiles(
  database: Pick<Database, 'query'>,
  { after, newestFirst = false }: ListOptions = {},
): AsyncGenerator<RecordedFile> {
  const [comparison, order] = newestFirst ? ['<', 'desc'] : ['>', 'asc'];
  const page: Statement = {
    name: `recorded_files_${order}`,
    text: `select media_id, size_bytes, renditions, state, held, sha256 from media
      where media_id ${comparison} $1 order by media_id ${order} limit ${PAGE_ROWS}`,
    isRead: true,
  };
  let last = after ? toUuid('med', after) : (newestFirst ? 'f' : '0').repeat(32);
  for (;;) {
    const rows = await database.query(page, [last]);
    for (const row of rows) {
      yield* toRecordedFiles(row);
      last = readText(row, 'media_id');
    }
    if (rows.length < PAGE_ROWS) return;
  }
}

/** Returns the objects that a row of `media` requires. The row may also come from a dump. */
export function toRecordedFiles(row: Row): readonly RecordedFile[] {
  // Deleting an unfinished upload clears the hash that its client declared.
  const isHeld = row['held'] === true && row['sha256'] !== null;
  if (row['state'] === 'uploading' || (row['state'] === 'gone' && !isHeld)) return [];
  const mediaId = readId('med', row, 'media_id');
  // Only the media service writes this column.
  // oxlint-disable-next-line typescript/no-unsafe-type-assertion
  const renditions = JSON.parse(readText(row, 'renditions')) as readonly StoredRendition[];
  return [
    toFileRef({ mediaId, uploadId: '', sizeBytes: readNumber(row, 'size_bytes') }),
    ...renditions.map((rendition) => toRenditionRef({ mediaId }, rendition)),
  ].map((file) => ({ mediaId, file }));
}
