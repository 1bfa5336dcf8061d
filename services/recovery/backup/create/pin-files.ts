/**
 * Pins files for a backup by hard-linking them, so that the server is free to delete the originals. Data appended to a
 * file is visible under both names.
 */
import { copyFile, link, mkdir, readdir } from 'node:fs/promises';
import { join } from 'node:path';
import { getErrorCode } from '../../../../core/errors.ts';
import { isLinkUnsupported } from '../../../../storage-engine/exclusive-file.ts';

export function isSegment(name: string): boolean {
  return /^\d+\.wal$/.test(name);
}

/**
 * Links the newest files first and stops at the first one that is already pinned, because the log drops its oldest
 * segments and the pinned segments must be contiguous. If a file has just been deleted, skips it and keeps going,
 * because the remaining key and settings files are still needed.
 */
export async function pinFiles(
  from: string,
  to: string,
  isWanted: (name: string) => boolean = () => true,
): Promise<void> {
  await mkdir(to, { recursive: true, mode: 0o700 });
  const names = (await readdir(from)).filter((name) => isWanted(name));
  for (const name of names.sort().reverse())
    try {
      await linkOrCopy(join(from, name), join(to, name));
    } catch (error) {
      const code = getErrorCode(error);
      if (code === 'EEXIST') return;
      if (code !== 'ENOENT') throw error;
    }
}

async function linkOrCopy(from: string, to: string): Promise<void> {
  try {
    await link(from, to);
  } catch (error) {
    if (!isLinkUnsupported(error)) throw error;
    await copyFile(from, to);
  }
}
