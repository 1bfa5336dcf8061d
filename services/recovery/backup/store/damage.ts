/** Tracks damage at the destination from its discovery until a backup repairs it or records it as a loss. */
import { toBackupNumber } from './backup-order.ts';
import { type BackupStore, getManifestId, getPartPath } from './backup-store.ts';
import type { Backup } from '../contract.ts';
import { readRecord, writeRecord } from './folder-records.ts';
import { listReferences } from './part-references.ts';

export interface FolderDamage {
  readonly backups: readonly Backup[];
  readonly files: readonly DamagedFile[];
}

export interface DamagedFile {
  readonly kind: 'part' | 'manifest';
  /** A part's hash, or a manifest's ID. */
  readonly name: string;
  readonly description: string;
  readonly backupIds: readonly string[];
  /** True once the damage has been recorded as a loss. */
  readonly isLost: boolean;
}

export interface DamageSummary {
  /** The number of damaged parts by backup ID. */
  readonly damagedParts: Readonly<Record<string, number>>;
  /** The IDs of the backups with damage that has been neither repaired nor recorded as a loss. */
  readonly unresolved: readonly string[];
}

/** Checks the known and suspected parts again. Ignores the parts of backups that were pruned in the meantime. */
export async function assessDamage(
  folder: BackupStore,
  suspects: readonly string[] = [],
): Promise<FolderDamage> {
  const known = await readRecord(folder.storage, 'damaged');
  const { lostManifests } = await readRecord(folder.storage, 'scrub');
  const damaged = new Set([...known.parts, ...folder.damagedParts, ...suspects]);
  const existing = damaged.size > 0 ? await folder.parts() : undefined;
  for (const part of damaged)
    if (existing?.has(part) === true && (await folder.verify(part))) damaged.delete(part);
  const { backups, damaged: manifests } = await folder.list();
  const lost = new Set([...known.lost, ...lostManifests]);
  const files = new Map<string, DamagedFile>();
  for (const path of manifests) {
    const name = getManifestId(path);
    const description = `${folder.label}/${path} is damaged or has been modified`;
    files.set(name, {
      kind: 'manifest',
      name,
      description,
      backupIds: [name],
      isLost: lost.has(name),
    });
  }
  for await (const { part, of, backups: affected } of listReferences(
    folder,
    existing ? backups : [],
  )) {
    if (!damaged.has(part)) continue;
    files.set(part, {
      kind: 'part',
      name: part,
      description: `${folder.label}/${getPartPath(part)}, a part of ${of}, is ${existing?.has(part) === true ? 'corrupt' : 'missing'}`,
      backupIds: [
        ...new Set([...(files.get(part)?.backupIds ?? []), ...affected.map(({ id }) => id)]),
      ],
      isLost: lost.has(part),
    });
  }
  return { backups, files: [...files.values()] };
}

export async function saveDamage(
  { storage }: BackupStore,
  { files }: Pick<FolderDamage, 'files'>,
): Promise<void> {
  const parts = files.filter(({ kind }) => kind === 'part');
  const listLost = (kind: DamagedFile['kind']): string[] =>
    files.filter((file) => file.isLost && file.kind === kind).map(({ name }) => name);
  const damagedParts: Record<string, number> = {};
  for (const { backupIds } of parts)
    for (const id of backupIds) damagedParts[id] = (damagedParts[id] ?? 0) + 1;
  await writeRecord(storage, 'damaged', {
    parts: parts.map(({ name }) => name),
    lost: listLost('part'),
  });
  await writeRecord(storage, 'scrub', {
    ...(await readRecord(storage, 'scrub')),
    damagedParts,
    unresolved: listAffected(parts.filter(({ isLost }) => !isLost)),
    lostManifests: listLost('manifest'),
  });
}

/** Reads no parts. `manifests` are the paths of the unreadable manifests. */
export async function readDamageSummary(
  backups: BackupStore,
  manifests: readonly string[],
): Promise<DamageSummary> {
  const records = await Promise.all(
    backups.splitFolders().map(({ storage }) => readRecord(storage, 'scrub')),
  );
  const lost = records.flatMap(({ lostManifests }) => lostManifests);
  return {
    damagedParts: Object.fromEntries(records.flatMap((one) => Object.entries(one.damagedParts))),
    unresolved: [
      ...records.flatMap(({ unresolved }) => unresolved),
      ...manifests.map(getManifestId).filter((id) => !lost.includes(id)),
    ],
  };
}

/** Returns backup IDs, oldest first. */
export function listAffected(files: readonly DamagedFile[]): string[] {
  const ids = new Set<string>();
  for (const { backupIds } of files) for (const id of backupIds) ids.add(id);
  return [...ids].sort();
}

/**
 * Only damage in the server's own epoch raises an alarm, because a restore has already reported what it lost. An unreadable
 * manifest counts toward the epoch of its predecessor.
 */
export function isInEpoch(id: string, epoch: number, backups: readonly Backup[]): boolean {
  const nearest =
    backups.find((one) => one.id === id) ??
    backups.findLast(({ number }) => number < toBackupNumber(id)) ??
    backups[0];
  return (nearest?.epoch ?? epoch) === epoch;
}
