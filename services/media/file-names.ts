/** Builds the names under which files are stored. */
import { ParleyError } from '../../core/errors.ts';
import { decodeId, encodeUuid } from '../../core/ids.ts';
import { ORIGINAL, type MediaRow } from './media-tables.ts';
import type { FileRef } from './ports.ts';

const RENDITION_NAMES: Readonly<Record<string, readonly string[]>> = {
  image: [ORIGINAL, 'thumbnail'],
  video: [ORIGINAL, 'poster', '360p', '720p'],
  audio: [ORIGINAL, 'waveform'],
};

export function toFileRef(row: Pick<MediaRow, 'mediaId' | 'uploadId' | 'sizeBytes'>): FileRef {
  return { key: toStorageKey(row.mediaId), uploadId: row.uploadId, sizeBytes: row.sizeBytes };
}

export function toRenditionRef(
  { mediaId }: Pick<MediaRow, 'mediaId'>,
  { name, sizeBytes }: { readonly name: string; readonly sizeBytes: number },
): FileRef {
  return { key: `${name}-${toStorageKey(mediaId)}`, uploadId: '', sizeBytes };
}

/** Also lists the renditions that an interrupted attempt may have stored without recording them. */
export function listRenditionRefs(row: MediaRow): readonly FileRef[] {
  const possible = row.encrypted ? [] : (RENDITION_NAMES[row.kind] ?? []);
  const unrecorded = possible
    .filter((name) => !row.renditions.some((recorded) => recorded.name === name))
    .map((name) => ({ name, sizeBytes: 0 }));
  return [...row.renditions, ...unrecorded].map((rendition) => toRenditionRef(row, rendition));
}

/** Returns the object that readers download, which can be a copy without location metadata. */
export function toServedRef(row: MediaRow): FileRef {
  const clean = row.renditions.find(({ name }) => name === ORIGINAL);
  return clean === undefined ? toFileRef(row) : toRenditionRef(row, clean);
}

export function unknownMediaError(): ParleyError {
  return new ParleyError('MEDIA_UNKNOWN', 'file not found');
}

export function toStorageKey(mediaId: string): string {
  const raw = decodeId('med', mediaId);
  if (raw === undefined) throw unknownMediaError();
  return encodeUuid(raw);
}
