/** Lists the objects that the file store must contain according to the database. */
import type { Database, Row, Statement } from '../../platform/database/database.ts';
import { readId, readNumber, readText, toUuid } from '../../platform/database/rows.ts';
import { readAnyRow } from '../../platform/database/optional-tables.ts';
import { toFileRef, toRenditionRef } from './file-names.ts';
import type { StoredRendition } from './media-tables.ts';
import type { FileRef } from './ports.ts';

export interface RecordedFile {
  readonly mediaId: string;
  readonly file: FileRef;
  /** True if the file is deleted, although a legal hold may keep it. */
  readonly isDeleted: boolean;
}

interface ListOptions {
  /** Continues after this media ID. */
  readonly after?: string | undefined;
  readonly newestFirst?: boolean;
}

/** A dump's rows of this table can be passed to `toRecordedFiles`. */
export const FILE_TABLE = 'media';

const PAGE_ROWS = 500;
const COLUMNS = 'media_id, size_bytes, renditions, state, held, sha256';
const FIND: Statement = {
  name: 'recorded_files_find',
  text: 'select * from media where media_id = any($1) order by media_id',
  isRead: true,
};
const LIST_REQUIRED: Statement = {
  name: 'recorded_files_required',
  text: `select ${COLUMNS} from media m
    where media_id = any($1) and not exists (select from lost_files l where l.media_id = m.media_id)`,
  isRead: true,
};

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
    text: `select ${COLUMNS} from media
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

/** Returns the objects that these uploads require. `withDeleted` adds those that wait for their removal. */
export async function findRecordedFiles(
  database: Pick<Database, 'query'>,
  uuids: readonly string[],
  { withDeleted = false } = {},
): Promise<readonly RecordedFile[]> {
  const rows = await database.query(FIND, [uuids]);
  return rows.flatMap((row) => toRecordedFiles(withDeleted ? { ...row, held: true } : row));
}

/** Omits the originals that were deleted, or whose loss was accepted. */
export async function listRequiredOriginals(
  database: Pick<Database, 'query'>,
  originals: readonly FileRef[],
): Promise<readonly FileRef[]> {
  const rows = await database.query(LIST_REQUIRED, [originals.map(({ key }) => key)]);
  return rows.flatMap((row) => toRecordedFiles(row)[0]?.file ?? []);
}

/** Returns false if the database records no files, or predates the columns that `listRecordedFiles` reads. */
export async function recordsFiles(database: Database): Promise<boolean> {
  return (await readAnyRow(database, 'media'))?.['held'] !== undefined;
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
  ].map((file) => ({ mediaId, file, isDeleted: row['state'] === 'gone' }));
}
