/**
 * Pairs a thumbnail with its photo. Request IDs are stored with each file and are unique for an uploader, so the pair
 * does not depend on a message, and nobody can pair another user's file.
 */
import { hash } from 'node:crypto';
import { encodeUuid } from '../ids.ts';

/** `photoRequestId` is a lowercase UUID. Clients derive the same value. */
export function deriveThumbnailRequestId(photoRequestId: string): string {
  return encodeUuid(hash('sha256', `thumbnail:${photoRequestId}`, 'buffer').subarray(0, 16));
}
