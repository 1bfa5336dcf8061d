/** Uploads a single attachment from an export. */
import { THUMBNAIL_TYPE } from '../../../core/portable/limits.ts';
import { THUMBNAIL_BYTES_MAX } from '../../../api/validation/limits.ts';
import { freeBytes } from '../../../core/bytes.ts';
import { toParleyError } from '../../../core/errors.ts';
import { normalizeFileName } from '../../../core/rules/file-name.ts';
import { encodeUuid } from '../../../core/ids.ts';
import { deriveThumbnailRequestId } from '../../../core/rules/thumbnail-request-id.ts';
import { findFile, type Archive } from '../formats/archive.ts';
import type { SourceFile } from '../contract.ts';
import { isTemporary, type ImportPort } from './import-port.ts';
import type { LinkFetcher } from './link-fetcher.ts';
import { deriveFileRequestId } from '../row-names.ts';

export interface UploadOptions {
  readonly port: ImportPort;
  readonly archive: Archive;
  readonly source: string;
  readonly fetchLinks?:
    | (Pick<LinkFetcher, 'download' | 'listEmoji'> & Partial<Pick<LinkFetcher, 'listEmails'>>)
    | undefined;
}

interface FileOwner {
  readonly ownerUserId: string;
  readonly requestId: string;
}

interface FileContent {
  readonly sizeBytes: number;
  readonly open: () => Promise<AsyncIterable<Uint8Array>>;
}

/** `file` contains the name and type that the file is stored under. */
export interface UploadedFile {
  readonly file: SourceFile;
  readonly mediaId: string;
  readonly sizeBytes: number;
  readonly thumbnail?: UploadedFile;
}

/** `problem` is worded to complete the phrase "files …". */
export type UploadResult =
  | UploadedFile
  | {
      readonly file: SourceFile;
      readonly problem: string;
      readonly isExpected?: boolean;
      /** True if the download failed, so that a later import may succeed. */
      readonly isUnfetched?: boolean;
    };

const MIME_TYPE = /^[a-z]+\/[a-z0-9][a-z0-9.+_-]{0,79}$/;
export const NOT_FETCHED = 'that the export only links to';
const TOO_LARGE = 'that are larger than PARLEY_MEDIA_FILE_BYTES_MAX';
const LIMITS: Readonly<Record<string, string>> = {
  PAYLOAD_TOO_LARGE: TOO_LARGE,
  QUOTA_EXCEEDED: 'that exceed their sender’s quota, PARLEY_MEDIA_USER_BYTES_MAX',
  MEDIA_TYPE: 'of a type that PARLEY_MEDIA_TYPES does not allow',
};

/** Maps file extensions to MIME types, for exports that do not specify file types. */
const TYPES: Readonly<Record<string, string>> = {
  ...{ png: 'image/png', jpg: 'image/jpeg', jpeg: 'image/jpeg', gif: 'image/gif' },
  ...{ webp: 'image/webp', mp4: 'video/mp4', mov: 'video/quicktime', webm: 'video/webm' },
  ...{ mp3: 'audio/mpeg', m4a: 'audio/mp4', ogg: 'audio/ogg', wav: 'audio/wav' },
  ...{ pdf: 'application/pdf', txt: 'text/plain', zip: 'application/zip' },
};

/** Only rejects if the server remains unavailable, or if fetching has stopped. */
export async function uploadFile(
  options: UploadOptions,
  ownerUserId: string,
  given: SourceFile,
): Promise<UploadResult> {
  const { port, archive, source, fetchLinks } = options;
  const name = normalizeFileName(given.name) || 'file';
  const file = { ...given, name, mimeType: getMimeType(given) };
  const requestId = encodeUuid(deriveFileRequestId(source, `${ownerUserId} ${file.path}`));
  const owner = { ownerUserId, requestId };
  const store = (sizeBytes: number, open: FileContent['open']): Promise<UploadResult> =>
    storeFile(options, owner, file, { sizeBytes, open });
  const { link } = given;
  if (link === undefined) {
    const path = findFile(archive, file.path);
    if (path === undefined) return { file, problem: 'that are not in the export' };
    const stored = await store(archive.files.get(path) ?? 0, () => archive.open(path));
    return 'problem' in stored ? stored : addThumbnail(options, owner, stored);
  }
  if (fetchLinks === undefined) return { file, problem: NOT_FETCHED, isExpected: true };
  if (port.isDryRun === true) return store(link.sizeBytes || 1, () => archive.open(file.path));
  const download = await fetchLinks.download(link);
  if ('cause' in download) {
    const problem =
      download.kind === 'size' ? TOO_LARGE : `that were not fetched: ${download.cause}`;
    return { file, problem, isUnfetched: download.kind !== 'size' };
  }
  file.mimeType ||= getMimeType({ ...given, mimeType: download.mimeType });
  return store(download.sizeBytes, async () => download.open()).finally(() => download.discard());
}

/** A photo whose thumbnail is missing or unusable is imported without one. */
async function addThumbnail(
  options: UploadOptions,
  owner: FileOwner,
  photo: UploadedFile,
): Promise<UploadedFile> {
  const { archive } = options;
  const path = photo.file.thumbnail && findFile(archive, photo.file.thumbnail);
  if (!path) return photo;
  const mimeType = getMimeType({ path, name: path, mimeType: '' });
  const sizeBytes = archive.files.get(path) ?? 0;
  if (!THUMBNAIL_TYPE.test(mimeType) || sizeBytes > THUMBNAIL_BYTES_MAX) return photo;
  const thumbnail = await storeFile(
    options,
    { ...owner, requestId: deriveThumbnailRequestId(owner.requestId) },
    { path, name: '', mimeType },
    { sizeBytes, open: () => archive.open(path) },
  );
  return 'problem' in thumbnail ? photo : { ...photo, thumbnail };
}

async function storeFile(
  { port }: UploadOptions,
  owner: FileOwner,
  file: SourceFile,
  { sizeBytes, open }: FileContent,
): Promise<UploadResult> {
  if (sizeBytes === 0) return { file, problem: 'that are empty' };
  const { name, mimeType } = file;
  const request = { ...owner, name, mimeType, sizeBytes };
  try {
    const { mediaId, partBytes, missing } = await port.importFile(request);
    // The extra byte lets the server reject a file that is longer than declared.
    if (missing.length > 0)
      for await (const { part, data } of splitParts(
        await open(),
        Math.min(partBytes, sizeBytes + 1),
      ))
        if (missing.includes(part)) await port.importFile({ ...request, part, data });
    return { file, mediaId, sizeBytes };
  } catch (thrown) {
    if (isTemporary(thrown)) throw thrown;
    const { reason, message } = toParleyError(thrown);
    if (reason === 'INVARIANT') return { file, problem: 'that are damaged in the export' };
    return { file, problem: LIMITS[reason] ?? `that were rejected: ${message}` };
  }
}

function getMimeType({ mimeType, name }: SourceFile): string {
  const type = (mimeType.split(';')[0] ?? '').trim().toLowerCase();
  if (MIME_TYPE.test(type)) return type;
  const extension = name.slice(name.lastIndexOf('.') + 1).toLowerCase();
  return Object.hasOwn(TYPES, extension) ? (TYPES[extension] ?? '') : '';
}

/** A part's data is valid only until the next part is requested. */
async function* splitParts(
  chunks: AsyncIterable<Uint8Array>,
  partBytes: number,
): AsyncGenerator<{ readonly part: number; readonly data: Uint8Array }> {
  let part = 1;
  let buffer: Buffer | undefined;
  let bytes = 0;
  for await (const chunk of chunks)
    for (let at = 0; at < chunk.length;) {
      const piece = chunk.subarray(at, at + partBytes - bytes);
      buffer ??= Buffer.allocUnsafeSlow(partBytes);
      buffer.set(piece, bytes);
      at += piece.length;
      bytes = (bytes + piece.length) % partBytes;
      if (bytes === 0) yield { part: part++, data: buffer };
    }
  if (buffer === undefined) return;
  if (bytes > 0) yield { part, data: buffer.subarray(0, bytes) };
  freeBytes(buffer);
}
