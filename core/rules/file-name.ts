/** File name normalization. Any name is accepted, and only characters that cannot be stored or displayed are changed. */
import { isBlank, toSingleLine, truncate } from '../portable/text/text-cleanup.ts';

/**
 * ext4, APFS and NTFS limit names to 255 bytes, characters or UTF-16 code units. In all three cases, that is at most
 * 255 code points.
 */
export const FILE_NAME_CODE_POINTS_MAX = 255;
const EXTENSION = /\.[^.\s]{1,16}$/u;
// oxlint-disable-next-line no-control-regex -- POSIX file systems allow them
const UNSTORABLE = /[\u0000-\u001f\p{Surrogate}]/gu;

/** Returns the name to store. The name is collapsed to a single line and, if too long, truncated while keeping its extension. */
export function normalizeFileName(given: string): string {
  const name = toSingleLine(given).replace(UNSTORABLE, '\ufffd');
  if (isBlank(name)) return '';
  if (name.length <= FILE_NAME_CODE_POINTS_MAX) return name;
  if (
    Array.from(name.slice(0, 2 * FILE_NAME_CODE_POINTS_MAX + 1)).length <= FILE_NAME_CODE_POINTS_MAX
  )
    return name;
  const ending = `…${EXTENSION.exec(name)?.[0] ?? ''}`;
  return truncate(name, FILE_NAME_CODE_POINTS_MAX - ending.length) + ending;
}
