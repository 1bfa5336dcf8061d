/** Stores backups in a directory, such as on another disk or a network drive. */
import { randomBytes } from 'node:crypto';
import type { Dirent } from 'node:fs';
import { dirname, join } from 'node:path';
import { getErrorCode, wrapError, ParleyError } from '../../../../core/errors.ts';
import { type BackupLocation, OWNER_FILE, type StoredFile } from '../contract.ts';
import { readStoredFile } from './read-stored-file.ts';
import { Drive } from '../../../../platform/system/drives.ts';

/** The suffix of a file that is still being written. */
const HALF = '.half';
/** ext4 and XFS report corrupt metadata as EBADMSG or EUCLEAN, which Node knows only by number. */
const IO_ERROR = /^(EIO|EBADMSG|EUCLEAN|Unknown system error -(74|117))$/;

export class DirectoryStorage implements BackupLocation {
  readonly label: string;
  readonly #drive: Drive;
  readonly #contentLabel: string;
  /** Directories with new entries since the last `settle`. */
  readonly #dirtyFolders = new Set<string>();

  /** `kept` is what to call the files in error messages. */
  constructor(directory: string, kept = 'backups') {
    this.label = directory;
    this.#drive = new Drive(directory);
    this.#contentLabel = kept;
  }

  read(name: string): Promise<Uint8Array | undefined> {
    return this.#drive.readFile(join(this.label, name)).catch(async (error: unknown) => {
      if (getErrorCode(error) === 'ENOENT') return undefined;
      // Callers detect an outage by reading the owner file, so damage to that file must not look like an outage.
      if (name === OWNER_FILE && isIoError(error) && (await this.#canReadBackups()))
        return new Uint8Array(0);
      throw this.#toStorageError('read', error);
    });
  }

  async write(name: string, bytes: Uint8Array): Promise<void> {
    const path = join(this.label, name);
    // Nodes that share a destination can have the same process ID.
    const half = `${path}.${randomBytes(6).toString('hex')}${HALF}`;
    try {
      await this.#makeFolder(dirname(path));
      const file = await this.#drive.open(half, 'w');
      try {
        await file.writeFile(bytes);
        await file.datasync();
      } finally {
        await file.close();
      }
      await this.#drive.rename(half, path);
    } catch (error) {
      await this.#drive.rm(half).catch(() => undefined);
      throw this.#toStorageError('written to', error);
    }
    this.#dirtyFolders.add(dirname(path));
  }

  async settle(): Promise<void> {
    const changed = [...this.#dirtyFolders];
    this.#dirtyFolders.clear();
    try {
      for (const directory of changed) await this.#drive.syncDirectory(directory);
    } catch (error) {
      throw this.#toStorageError('written to', error);
    }
  }

  async remove(name: string): Promise<void> {
    await this.#drive.rm(join(this.label, name)).catch((error: unknown) => {
      throw this.#toStorageError('written to', error);
    });
  }

  async *list(folder: string): AsyncGenerator<StoredFile> {
    for (const entry of await this.#readFolder(folder)) {
      const name = `${folder}/${entry.name}`;
      if (entry.isDirectory()) yield* this.list(name);
      else {
        const found = await this.#drive
          .stat(join(this.label, name))
          .catch(async (error: unknown) => {
            // The file may have just been renamed or removed. Skipping any other manifest would let pruning delete its parts.
            if (getErrorCode(error) === 'ENOENT') return undefined;
            if (!isIoError(error)) throw this.#toStorageError('read', error);
            // One damaged inode must not hide the other files.
            const bytes = await readStoredFile(this, name);
            return bytes && { size: bytes.length };
          });
        if (found !== undefined) yield { name, bytes: found.size };
      }
    }
  }

  async listFolders(): Promise<readonly string[]> {
    return (await this.#readFolder('')).filter((entry) => !entry.isFile()).map(({ name }) => name);
  }

  async #canReadBackups(): Promise<boolean> {
    for (const { name } of await this.#readFolder('backups'))
      if ((await this.read(`backups/${name}`).catch(() => undefined)) !== undefined) return true;
    return false;
  }

  #readFolder(folder: string): Promise<readonly Dirent[]> {
    return this.#drive.readdir(join(this.label, folder)).catch((error: unknown) => {
      if (getErrorCode(error) === 'ENOENT') return [];
      throw this.#toStorageError('read', error);
    });
  }

  async #makeFolder(path: string): Promise<void> {
    const first = await this.#drive.mkdir(path);
    // The directory entries for any newly created directories must be made durable too.
    for (let made = first === undefined ? '' : path; made !== ''; made = dirname(made)) {
      this.#dirtyFolders.add(dirname(made));
      if (made === first) break;
    }
  }

  #toStorageError(what: string, error: unknown): ParleyError {
    const cause = isIoError(error) ? Object.assign(error, { code: 'EIO' }) : error;
    const check = isIoError(error)
      ? 'that its file system is intact'
      : 'owned by the server’s user';
    const code = getErrorCode(cause) ?? String(cause);
    const advice =
      code === 'ENOSPC' || code === 'EDQUOT'
        ? 'no space left: free up space, or choose another destination'
        : `${code}: check that it is mounted and ${check}`;
    return wrapError(
      'BACKEND_UNAVAILABLE',
      `the ${this.#contentLabel} in ${this.label} cannot be ${what} (${error instanceof ParleyError ? `${error.message}: check its mount` : advice})`,
      cause,
    );
  }
}

function isIoError(error: unknown): error is Error {
  return IO_ERROR.test(getErrorCode(error) ?? '');
}
