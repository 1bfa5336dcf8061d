/** Builds the names under which files are stored. */
import { ParleyError } from '../../core/errors.ts';
import { decodeId, encodeUuid } from '../../core/ids.ts';
import type { MediaRow } from './media-tables.ts';
import type { FileRef } from './ports.ts';

export function toFileRef(row: Pick<MediaRow, 'mediaId' | 'uploadId' | 'sizeBytes'>): FileRef {
  return { key: toStorageKey(row.mediaId), uploadId: row.uploadId, sizeBytes: row.sizeBytes };
}

export function toRenditionRef(
  { mediaId }: Pick<MediaRow, 'mediaId'>,
  { name, sizeBytes }: { readonly name: string; readonly sizeBytes: number },
): FileRef {
  return { key: `${name}-${toStorageKey(mediaId)}`, uploadId: '', sizeBytes };
}

export function unknownMediaError(): ParleyError {
  return new ParleyError('MEDIA_UNKNOWN', 'file not found');
}

export function toStorageKey(mediaId: string): string {
  const raw = decodeId('med', mediaId);
  if (raw === undefined) throw unknownMediaError();
  return encodeUuid(raw);
}
