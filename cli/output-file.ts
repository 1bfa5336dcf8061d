/** Checks a command's output path before the command starts its work. */
import { access, constants, stat } from 'node:fs/promises';
import { dirname } from 'node:path';
import { ParleyError } from '../core/errors.ts';

const CAUSES: Readonly<Record<string, string>> = {
  ENOENT: 'its directory does not exist',
  EACCES: 'permission denied',
  EROFS: 'the file system is read-only',
};

/** Does not create or modify any files. `option` is the command-line option that specifies the path. */
export async function checkWritable(option: string, path: string): Promise<void> {
  const cause = await findObstacle(path);
  if (cause !== undefined)
    throw new ParleyError(
      'BAD_FIELD',
      `cannot write ${path}: ${cause}. Choose another path for ${option}`,
    );
}

async function findObstacle(path: string): Promise<string | undefined> {
  const existing = await stat(path).catch(() => undefined);
  if (existing?.isDirectory() === true) return 'it is a directory';
  // The trailing slash makes the check fail if the parent is a file.
  return access(existing === undefined ? `${dirname(path)}/` : path, constants.W_OK).then(
    () => undefined,
    (error: NodeJS.ErrnoException) => CAUSES[error.code ?? ''] ?? error.message,
  );
}
