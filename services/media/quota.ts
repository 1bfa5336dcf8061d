/** The default storage quota, which applies unless the operator has set a custom quota for the user. */
import type { MediaSettings } from './contract.ts';

/** The guest quota is low because anyone can create any number of guest accounts. */
const GUEST_BYTES_MAX = 100 * 1024 * 1024;

export function getDefaultQuota(
  { mediaUserBytesMax }: Pick<MediaSettings, 'mediaUserBytesMax'>,
  isGuest: boolean,
): number {
  return isGuest ? Math.min(GUEST_BYTES_MAX, mediaUserBytesMax) : mediaUserBytesMax;
}
