/** How much room the files of a user have to whom the operator gave no other quota. */
import type { MediaSettings } from './contract.ts';

/** Anybody can be a guest again and again. */
const GUEST_BYTES_MAX = 100 * 1024 * 1024;

export function usualBytesMax(
  { mediaUserBytesMax }: Pick<MediaSettings, 'mediaUserBytesMax'>,
  isGuest: boolean,
): number {
  return isGuest ? Math.min(GUEST_BYTES_MAX, mediaUserBytesMax) : mediaUserBytesMax;
}
