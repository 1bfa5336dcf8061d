/**
 * Handles long Unix socket paths. A socket address can only hold about 100 bytes, so for longer paths the directory is
 * accessed through a short temporary symlink.
 */
import { mkdtempSync, rmSync, symlinkSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, dirname, join } from 'node:path';
import { ParleyError } from '../../core/errors.ts';

/** sun_path is 104 bytes on the most restrictive platform, including the null terminator. */
const SOCKET_PATH_BYTES_MAX = 103;

/** Calls `work` with a path that resolves to `path` and fits in a socket address. */
export async function withSocketPath<T>(
  path: string,
  work: (path: string) => Promise<T>,
): Promise<T> {
  if (fitsSocketAddress(path)) return work(path);
  const place = mkdtempSync(join(tmpdir(), 'parley-'));
  try {
    const link = join(place, 'd');
    const short = join(link, basename(path));
    if (!fitsSocketAddress(short))
      throw new ParleyError(
        'BACKEND_UNAVAILABLE',
        `the socket path ${path} is too long, and so is ${place}: set TMPDIR to a shorter path`,
      );
    symlinkSync(dirname(path), link);
    return await work(short);
  } finally {
    rmSync(place, { recursive: true, force: true });
  }
}

function fitsSocketAddress(path: string): boolean {
  return Buffer.byteLength(path) <= SOCKET_PATH_BYTES_MAX;
}
