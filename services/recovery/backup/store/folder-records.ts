/** Reads and writes a folder's bookkeeping files. Later tests and backups rebuild them, so a damaged file counts as empty. */
import { crc32 } from 'node:zlib';
import type { Backup, BackupStorage } from '../contract.ts';
import { readStoredFile } from './read-stored-file.ts';

interface FolderRecords {
  /** The summary that `doctor` and the list read. */
  readonly scrub: {
    /** The first range of hashes that the next test reads. */
    readonly cursor: number;
    /** When the last complete pass over all parts ended, or 0. */
    readonly completeTimeMs: number;
    /** The number of damaged parts by backup ID. */
    readonly damagedParts: Readonly<Record<string, number>>;
    /** The IDs of the backups with damage that has been neither repaired nor recorded as a loss. */
    readonly unresolved: readonly string[];
    /** The unreadable manifests that have been recorded as a loss. */
    readonly lostManifests: readonly string[];
  };
  /** All damaged parts, and those that have been recorded as a loss. */
  readonly damaged: Readonly<Record<'parts' | 'lost', readonly string[]>>;
  /** For each unreadable manifest or part of a file list, the number of the newest backup when pruning found it. */
  readonly held: Readonly<Record<string, number>>;
  /** The last manifest that was written, which reveals its deletion. */
  readonly newest: Pick<Backup, 'id' | 'epoch' | 'timeMs'>;
}

const EMPTY: FolderRecords = {
  scrub: { cursor: 0, completeTimeMs: 0, damagedParts: {}, unresolved: [], lostManifests: [] },
  damaged: { parts: [], lost: [] },
  held: {},
  newest: { id: '', epoch: 0, timeMs: 0 },
};

export async function readRecord<Name extends keyof FolderRecords>(
  storage: BackupStorage,
  name: Name,
): Promise<FolderRecords[Name]> {
  const file = new TextDecoder().decode(await readStoredFile(storage, toPath(name)));
  const [, checksum, text = ''] = /^\{"checksum":(\d+),"record":(.+)\}\n$/.exec(file) ?? [];
  return crc32(text) === Number(checksum) ? (JSON.parse(text) as FolderRecords[Name]) : EMPTY[name];
}

/** Writes nothing if the record is unchanged. */
export async function writeRecord<Name extends keyof FolderRecords>(
  storage: BackupStorage,
  name: Name,
  record: FolderRecords[Name],
): Promise<void> {
  const text = JSON.stringify(record);
  if (text === JSON.stringify(await readRecord(storage, name))) return;
  await storage.write(toPath(name), Buffer.from(`{"checksum":${crc32(text)},"record":${text}}\n`));
  await storage.settle();
}

/** A coordinator relays reads only in the folders `backups` and `parts`. */
function toPath(name: string): string {
  return `backups/${name}.record`;
}
