/** Decides which of two copies of an encrypted group's name or description is newer. */
import type { Sequence } from './contract.ts';

export interface VersionedText {
  /** The latest row that contained the text. */
  readonly row: Sequence;
  /** The row that set the text, if `row` only repeated it. */
  readonly since?: Sequence;
  readonly text: string;
}

export interface GroupInfo {
  name?: VersionedText;
  description?: VersionedText;
}

export const INFO_FIELDS = ['name', 'description'] as const;

/** Copies the newer fields to `held`, and returns them. A member who missed a rename cannot undo it by resending. */
export function mergeGroupInfo(held: GroupInfo, other: GroupInfo): (keyof GroupInfo)[] {
  return INFO_FIELDS.filter((field) => {
    const [before, next] = [held[field], other[field]];
    if (next === undefined) return false;
    if (before && (getOrigin(next) - getOrigin(before) || next.row - before.row) <= 0) return false;
    held[field] = next;
    return true;
  });
}

export function getOrigin({ row, since = row }: VersionedText): Sequence {
  return since;
}
