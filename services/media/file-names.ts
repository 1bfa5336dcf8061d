/** Builds the names under which files are stored. */
import { ParleyError } from '../../core/errors.ts';
import { decodeId, encodeUuid } from '../../core/ids.ts';
import type { MediaRow } from './media-tables.ts';
import type { FileName } from './ports.ts';

export function fileOf(row: Pick<MediaRow, 'mediaId' | 'uploadId' | 'sizeBytes'>): FileName {
  return { key: keyOf(row.mediaId), uploadId: row.uploadId, sizeBytes: row.sizeBytes };
}

export function renditionFileOf(
  { mediaId }: Pick<MediaRow, 'mediaId'>,
  { name, sizeBytes }: { readonly name: string; readonly sizeBytes: number },
): FileName {
  return { key: `${name}-${keyOf(mediaId)}`, uploadId: '', sizeBytes };
}

export function unknownMedia(): ParleyError {
  return new ParleyError('MEDIA_UNKNOWN', 'file not found');
}

export function keyOf(mediaId: string): string {
  const raw = decodeId('med', mediaId);
  if (raw === undefined) throw unknownMedia();
  return encodeUuid(raw);
}
