/** Pairs the files of an export's message with the stored attachments, by name and size, or else by path. */
import { normalizeFileName } from '../../../../core/rules/file-name.ts';
import { encodeUuid } from '../../../../core/ids.ts';
import type { Plain } from '../../../../proto/codec.ts';
import type { StoredFile } from '../../../../proto/gen/parley/admin/v1/import_rows_pb.ts';
import type { Attachment } from '../../../../proto/gen/parley/v1/content_pb.ts';
import { findFile, type Archive } from '../../formats/archive.ts';
import type { SourceFile } from '../../contract.ts';
import { deriveFileRequestId } from '../../row-names.ts';
import { listFormerPaths } from '../../formats/slack.ts';
import type { StoredHistory, StoredPart } from './stored-history.ts';

interface FileMatch {
  readonly file: SourceFile;
  /** Undefined if the archive lacks the file. */
  readonly sizeBytes: number | undefined;
  /** `deleted` if someone deleted the file in Parley, or removed it from the message. */
  stored?: Plain<Attachment> | 'deleted';
  /** True if `stored` is certainly the file that the source has deleted. */
  isDeletedInSource?: boolean;
}

export interface StoredFiles {
  readonly matches: readonly FileMatch[];
  /** The attachments that the export lacks. */
  readonly others: readonly Plain<Attachment>[];
  /** The media IDs in each part. */
  readonly mediaIds: readonly (readonly string[])[];
}

interface FileSources {
  readonly history: StoredHistory;
  readonly archive: Archive;
  readonly source: string;
  readonly ownerUserId: string;
  readonly isSlack: boolean;
}

interface Candidate {
  readonly isDeleted: boolean;
  /** Whether the stored file was uploaded from this file of the source. */
  readonly isSameUpload: () => boolean;
}

type Test = (match: FileMatch, attachment: Plain<Attachment>, candidate: Candidate) => boolean;

const hasSize = (
  { file, sizeBytes = file.link?.sizeBytes }: FileMatch,
  stored: Plain<Attachment>,
): boolean => sizeBytes === stored.sizeBytes;
const isDeletedUpload: Test = ({ file }, _, { isSameUpload }) =>
  file.isDeleted === true && isSameUpload();
const TESTS: readonly Test[] = [
  isDeletedUpload,
  (match, stored) => !isRenamed(match.file, stored) && match.sizeBytes === stored.sizeBytes,
  (match, stored) => !isRenamed(match.file, stored) && !(match.sizeBytes && stored.sizeBytes),
  // A deleted file must not return under another name.
  (match, stored, { isDeleted, isSameUpload }) =>
    hasSize(match, stored) && (isDeleted || isSameUpload()),
  ({ file }) => isNameless(file),
];

/** Slack omits the name of a file that it has deleted or hidden. */
export function isNameless({ unavailable, name }: SourceFile): boolean {
  return unavailable !== undefined && name === 'file';
}

export function isRenamed(file: SourceFile, { name }: Plain<Attachment>): boolean {
  return (normalizeFileName(file.name) || 'file') !== name;
}

export async function matchFiles(
  sources: FileSources,
  files: readonly SourceFile[],
  parts: readonly StoredPart[],
): Promise<StoredFiles> {
  const { history, archive } = sources;
  const matches = files.map((file): FileMatch => {
    const path = file.link === undefined ? findFile(archive, file.path) : undefined;
    return { file, sizeBytes: path === undefined ? undefined : archive.files.get(path) };
  });
  const versions = parts.map((part) => [
    part,
    ...part.changes.filter(({ kind }) => kind === 'edit'),
  ]);
  const all = await history.listFiles(
    versions.flat().flatMap(({ sequence, hasFiles }) => (hasFiles ? [sequence] : [])),
  );
  const current = versions.map((each) =>
    all.filter(({ sequence }) => sequence === each.at(-1)?.sequence),
  );
  const isEditedHere = parts.some(({ changes }) =>
    changes.some(({ kind, isImported }) => kind === 'edit' && !isImported),
  );
  const live = new Set(current.flat().filter(({ deleted }) => !deleted));
  const liveIds = new Set(Array.from(live, getMediaId));
  const gone = all.filter(
    (each) => !liveIds.has(getMediaId(each)) && (each.deleted || isEditedHere),
  );
  const unmatched = new Set([
    ...live,
    ...new Map(gone.map((each) => [getMediaId(each), each])).values(),
  ]);
  for (const test of TESTS)
    for (const match of matches.filter(({ stored }) => stored === undefined)) {
      const found = [...unmatched].find(
        (each) =>
          each.attachment &&
          test(match, each.attachment, {
            isDeleted: !live.has(each),
            isSameUpload: () => isUploadOf(sources, match.file, each),
          }),
      );
      if (found?.attachment === undefined) continue;
      match.stored = live.has(found) ? found.attachment : 'deleted';
      match.isDeletedInSource = test === isDeletedUpload;
      unmatched.delete(found);
    }
  return {
    matches,
    others: [...unmatched].flatMap((each) => (live.has(each) && each.attachment) || []),
    mediaIds: current.map((each) => each.map(getMediaId)),
  };
}

/** Repeats how `uploadFile` derives a request ID, for a first version of the file and for a replacement. */
function isUploadOf(
  { source, ownerUserId, isSlack }: FileSources,
  file: SourceFile,
  { requestId, attachment }: Plain<StoredFile>,
): boolean {
  const paths = [file.path, ...(isSlack ? listFormerPaths(file, attachment?.name ?? '') : [])];
  return [source, `${source}\0${attachment?.sizeBytes}`].some((each) =>
    paths.some(
      (path) => encodeUuid(deriveFileRequestId(each, `${ownerUserId} ${path}`)) === requestId,
    ),
  );
}

/** Compares the details that the export gives. */
export function hasOtherDetails(file: SourceFile, stored: Plain<Attachment>): boolean {
  const { mimeType, preview, waveform, thumbnail } = file;
  const differs = (given: string | undefined, bytes: Uint8Array): boolean =>
    given !== undefined && !Buffer.from(given, 'base64').equals(bytes);
  return (
    (['width', 'height', 'durationMs'] as const).some(
      (name) => (file[name] ?? stored[name]) !== stored[name],
    ) ||
    (mimeType.includes('/') && !mimeType.trim().toLowerCase().startsWith(stored.mimeType)) ||
    differs(preview, stored.preview) ||
    differs(waveform, stored.waveform) ||
    (thumbnail !== undefined && stored.thumbnail === undefined)
  );
}

function getMediaId({ attachment }: Plain<StoredFile>): string {
  return attachment?.mediaId ?? '';
}
