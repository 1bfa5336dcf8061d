/** Chooses the file that represents a photo until it is opened, and limits what a sender can make readers download. */
import { THUMBNAIL_TYPE, THUMBNAIL_BYTES_MAX } from '../../../../core/portable/limits.ts';
import type { Attachment } from '../protocol/contract.ts';
import { getReason } from '../protocol/errors.ts';
import type { Reason } from '../../../../core/portable/reasons.ts';

/** The largest photo that is downloaded in place of a thumbnail. */
const INLINE_BYTES_MAX: number = 5 * 1024 * 1024;
/** A stored message can name a thumbnail that it does not reference, because versions before 0.6.0 forwarded it so. */
const UNUSABLE: ReadonlySet<Reason> = new Set<Reason>([
  'MEDIA_UNKNOWN',
  'MEDIA_TYPE',
  'PAYLOAD_TOO_LARGE',
  'CORRUPT_ENTRY',
]);

/** Calls `load` with the photo's thumbnail, and then with the photo itself if the thumbnail is missing or unusable. */
export async function loadThumbnail<T>(
  photo: Attachment,
  load: (file: Attachment, bytesMax: number) => Promise<T>,
): Promise<T> {
  const { thumbnail } = photo;
  if (thumbnail !== undefined && THUMBNAIL_TYPE.test(thumbnail.mimeType ?? ''))
    try {
      return await load(thumbnail, THUMBNAIL_BYTES_MAX);
    } catch (error) {
      if (!UNUSABLE.has(getReason(error))) throw error;
    }
  return load(photo, INLINE_BYTES_MAX);
}
