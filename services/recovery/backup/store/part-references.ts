/** Lists the parts that backups need. Their file lists have most parts in common, so each of those is read only once. */
import { toParleyError } from '../../../../core/errors.ts';
import type { Backup, BackupFile } from '../contract.ts';

export interface FileLists {
  listFiles(backup: Pick<Backup, 'id' | 'list'>): AsyncIterable<BackupFile>;
}

interface PartReference {
  readonly part: string;
  /** Describes what the part belongs to. */
  readonly of: string;
  readonly backups: readonly Backup[];
  /** True for a damaged part of a file list, whose own references are unknown. */
  readonly isUnreadableList?: boolean;
}

/** A part can appear more than once. */
export async function* listReferences(
  lists: FileLists,
  all: readonly Backup[],
): AsyncGenerator<PartReference> {
  for (const [part, backups] of groupByPart(all, 'accounts'))
    yield { part, of: 'the accounts', backups };
  for (const [list, backups] of groupByPart(all, 'list')) {
    let isUnreadableList = false;
    try {
      for await (const { path, parts } of lists.listFiles({
        id: backups[0]?.id ?? '',
        list: [list],
      }))
        for (const part of parts) yield { part, of: path, backups };
    } catch (error) {
      if (toParleyError(error).reason !== 'CORRUPT_ENTRY') throw error;
      isUnreadableList = true;
    }
    yield { part: list, of: 'a file list', backups, isUnreadableList };
  }
}

function groupByPart(all: readonly Backup[], field: 'accounts' | 'list'): Map<string, Backup[]> {
  const groups = new Map<string, Backup[]>();
  for (const backup of all)
    for (const part of backup[field]) {
      const group = groups.get(part) ?? [];
      group.push(backup);
      groups.set(part, group);
    }
  return groups;
}
