/** Copies the encrypted records of the history archive to and from a backup, where each record is one file. */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { ARCHIVE_MARKER } from '../../storage-engine/contract.ts';
import { hex } from '../../core/bytes.ts';
import { ParleyError } from '../../core/errors.ts';
import { isRedirect, readSegment } from '../../storage-engine/archive/encrypted-archive.ts';
import type { BackupNode } from './backup-node.ts';
import type { BackupStore } from './backup-store.ts';
import type { BackupFile } from './contract.ts';
import type { Throttle } from './throttle.ts';

const FOLDER = 'history/';

interface ArchiveCopyOptions {
  readonly node: BackupNode;
  readonly backups: BackupStore;
}

export function isArchived(path: string): boolean {
  return path.startsWith(FOLDER);
}

/**
 * Call this after pinning the state store, so that every segment that the state references is listed. `known` contains
 * the files of the previous backup.
 */
export async function* storeArchive(
  { node, backups }: ArchiveCopyOptions,
  known: ReadonlyMap<string, BackupFile>,
  throttle: Throttle,
): AsyncGenerator<BackupFile> {
  const table = await node.openHistory();
  const marker = join(node.config.dataDir, ARCHIVE_MARKER);
  if (table === undefined && existsSync(marker))
    throw new ParleyError(
      'BAD_FIELD',
      `the backup would omit history in Cassandra: set PARLEY_HISTORY_URL, or delete ${marker} after a complete recall`,
    );
  if (table === undefined) return;
  try {
    const reusable = new Map<string, BackupFile>();
    for (const [path, file] of known)
      if (isArchived(path) && (await backups.has(file.parts[0] ?? ''))) reusable.set(path, file);
    for await (const { id, version } of table.list()) {
      const path = `${FOLDER}${hex(id)}`;
      let file = reusable.get(path);
      reusable.delete(path);
      const record = file?.changed === version ? undefined : await table.get(id);
      if (record !== undefined) {
        file = {
          path,
          bytes: record.length,
          changed: version,
          parts: [await backups.store(record)],
        };
        await throttle.wait(record.length);
      }
      if (file !== undefined) yield file;
    }
    // Parley never deletes records. Cassandra has lost the remaining ones, so the backup has the only copy.
    yield* reusable.values();
  } finally {
    await table.close();
  }
}

/** Rejects unless the segment of every key can be decrypted from the backup's files alone. */
export async function verifyArchive(
  { backups }: Pick<ArchiveCopyOptions, 'backups'>,
  files: Iterable<BackupFile> | AsyncIterable<BackupFile>,
  keys: Iterable<Uint8Array> | AsyncIterable<Uint8Array>,
  throttle: Pick<Throttle, 'wait'>,
): Promise<void> {
  const stored = new Map<string, string | undefined>();
  for await (const { path, parts } of files) if (isArchived(path)) stored.set(path, parts[0]);
  const get = async (id: Uint8Array): Promise<Uint8Array | undefined> => {
    const path = `${FOLDER}${hex(id)}`;
    const part = stored.get(path);
    return part === undefined ? undefined : backups.read(part, path);
  };
  let missing = 0;
  for await (const key of keys) {
    const segment = await readSegment({ get }, key);
    if (segment === undefined) missing++;
    else await throttle.wait(segment.length);
  }
  if (missing > 0)
    throw new ParleyError(
      'CORRUPT_ENTRY',
      `archived history is incomplete (missing or corrupt segments: ${missing}): keep your older backups, and check PARLEY_HISTORY_URL and Cassandra`,
    );
}

/** Writes the records that Cassandra lacks, and returns their number. This is safe while a cluster uses the keyspace. */
export async function restoreArchive(
  { node, backups }: ArchiveCopyOptions,
  files: Iterable<BackupFile> | AsyncIterable<BackupFile>,
  { keepsRedirects = false }: { readonly keepsRedirects?: boolean } = {},
): Promise<number> {
  const table = await node.openHistory();
  let written = 0;
  try {
    for await (const { path, parts } of files) {
      if (!isArchived(path)) continue;
      if (table === undefined)
        throw new ParleyError(
          'BAD_FIELD',
          'this backup contains history that was stored in Cassandra: set PARLEY_HISTORY_URL to the original keyspace or an empty one',
        );
      const id = Buffer.from(path.slice(FOLDER.length), 'hex');
      const record = await backups.read(parts[0] ?? '', path);
      const stored = await table.get(id);
      if (stored !== undefined && (isRedirect(record) || Buffer.compare(stored, record) === 0))
        continue;
      if (keepsRedirects && stored !== undefined && isRedirect(stored)) continue;
      await table.put(id, record);
      written++;
    }
    return written;
  } finally {
    await table?.close();
  }
}
