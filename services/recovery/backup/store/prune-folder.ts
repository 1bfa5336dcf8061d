/** Removes a folder's expired backups, and then the parts that no backup references. */
import { posix } from 'node:path';
import { ParleyError, toParleyError } from '../../../../core/errors.ts';
import { DAY } from '../../../../core/units.ts';
import { compareBackups } from './backup-order.ts';
import { type Backup, type BackupStorage, PART_NAME } from '../contract.ts';
import { readRecord, writeRecord } from './folder-records.ts';
import { HashIndex } from './hash-index.ts';
import { type FileLists, listReferences } from './part-references.ts';
import { computeAges, selectRetained } from './retention.ts';

export interface PruneOptions {
  /** No more parts are removed once the lease is invalid. */
  readonly lease?: { readonly isValid: boolean };
  /** For a folder of per-node backups, the backups of the whole installation. */
  readonly supersededBy?: readonly Backup[];
  /** Reads the file lists through parity, as a restore does. */
  readonly repairedLists?: FileLists;
}

interface Folder extends FileLists {
  readonly storage: BackupStorage;
  list(): Promise<{ readonly backups: readonly Backup[]; readonly damaged: readonly string[] }>;
}

/** An unreadable manifest or file list may reference any part. The operator has this long to put back an intact copy. */
const HOLD_MS: number = 3 * DAY;

/** Returns the number of backups removed. If a deletion fails, it rejects after it has tried all others. */
export async function pruneFolder(
  folder: Folder,
  nowMs: number,
  { lease, supersededBy = [], repairedLists }: PruneOptions,
): Promise<number> {
  const { storage } = folder;
  const { backups, damaged } = await folder.list();
  const timeline = [...backups, ...supersededBy].sort(compareBackups);
  // Pruning follows a backup, so an empty listing is wrong, and would make every part look unreferenced.
  if (timeline.length === 0) return 0;
  const ages = computeAges(timeline, nowMs);
  const { damagedParts } = await readRecord(storage, 'scrub');
  const kept = new Set(selectRetained(backups, ages, ({ id }) => id in damagedParts));
  const remover = new Remover(storage);
  for (const backup of backups)
    if (!kept.has(backup) && !(await remover.removeBackup(`backups/${backup.id}.json`)))
      kept.add(backup);
  const named = new HashIndex();
  const unreadable = [...damaged];
  for await (const { part, isUnreadableList } of listReferences(folder, [...kept])) {
    named.set(part, 0);
    if (isUnreadableList === true) unreadable.push(part);
  }
  if (repairedLists !== undefined && unreadable.length > damaged.length)
    for await (const { part } of listReferences(repairedLists, [...kept])) named.set(part, 0);
  const held = await findHeld(storage, unreadable, ages);
  for (const name of damaged) if (!held.has(name)) await remover.removeBackup(name);
  await storage.settle();
  // This also removes partial files left behind by an interrupted backup, because their names are not hashes.
  for await (const { name } of held.size === 0 ? storage.list('parts') : []) {
    if (lease?.isValid === false) break;
    const part = posix.basename(name);
    if (!PART_NAME.test(part) || !named.has(part)) await remover.remove(name);
  }
  remover.throwIfFailed();
  return backups.length - kept.size;
}

/** Returns the unreadable files that were found less than HOLD_MS ago. */
async function findHeld(
  storage: BackupStorage,
  unreadable: readonly string[],
  ages: ReadonlyMap<Backup, number>,
): Promise<ReadonlySet<string>> {
  const findNewest = (ageMsMin: number): number =>
    [...ages].findLast(([, ageMs]) => ageMs >= ageMsMin)?.[0].number ?? -1;
  const known = await readRecord(storage, 'held');
  const held = unreadable.map((name) => [name, known[name] ?? findNewest(-Infinity)] as const);
  await writeRecord(storage, 'held', Object.fromEntries(held));
  return new Set(held.filter(([, since]) => since > findNewest(HOLD_MS)).map(([name]) => name));
}

class Remover {
  readonly #storage: BackupStorage;
  #failures = 0;
  #first = '';

  constructor(storage: BackupStorage) {
    this.#storage = storage;
  }

  /** Returns false if the manifest remains. */
  async removeBackup(manifest: string): Promise<boolean> {
    await this.remove(manifest.replace(/\.json$/, '.test.json'));
    return this.remove(manifest);
  }

  async remove(name: string): Promise<boolean> {
    try {
      await this.#storage.remove(name);
      return true;
    } catch (error) {
      if (this.#failures++ === 0) this.#first = `${name}): ${toParleyError(error).message}`;
      return false;
    }
  }

  throwIfFailed(): void {
    if (this.#failures > 0)
      throw new ParleyError(
        'BACKEND_UNAVAILABLE',
        `files could not be deleted (${this.#failures}, such as ${this.#first}`,
      );
  }
}
