/** Distinguishes one unreadable file from an outage of the destination. */
import { getErrorCode, toParleyError } from '../../../../core/errors.ts';
import { type BackupStorage, OWNER_FILE } from '../contract.ts';

/** Returns no bytes for a file on a bad sector, which callers treat like any other corrupt content. */
export async function readStoredFile(
  storage: BackupStorage,
  name: string,
): Promise<Uint8Array | undefined> {
  for (let isRetry = false; ; isRetry = true)
    try {
      return await storage.read(name);
    } catch (error) {
      if (getErrorCode(toParleyError(error).cause) !== 'EIO') throw error;
      // A network drive reports an outage with the same code, but for every file.
      if ((await storage.read(OWNER_FILE)) === undefined) throw error;
      if (isRetry) return new Uint8Array(0);
    }
}
