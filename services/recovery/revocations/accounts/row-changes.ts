/** Reads log entries as changes of rows, and reduces them to one write for each row. */
import { ParleyError } from '../../../../core/errors.ts';
import type { RevocationKind } from '../../../../platform/service/revocation-rules.ts';
import { TABLES } from '../../../service-list.ts';
import type { JsonObject, Revocation } from '../contract.ts';
import { describeQueuedKind } from './queued-changes.ts';

/** `before` is null for an insertion, and `after` for a deletion. */
interface Images {
  readonly key: JsonObject;
  readonly before: JsonObject | null;
  readonly after: JsonObject | null;
}

export interface RowChange extends Images {
  readonly entry: Revocation;
  readonly table: string;
  readonly kind: RevocationKind;
  /** Equal for all changes of one row. A key that moves to another account starts a new row, because that account may be absent. */
  readonly rowId: string;
}

/** The net effect of a row's changes. */
export interface RowWrite {
  readonly table: string;
  readonly key: JsonObject;
  /** Nothing is written unless this account exists and is not erased. */
  readonly userId: string | undefined;
  readonly isDeleted: boolean;
  /** The columns to set if the row exists. */
  readonly update: JsonObject | undefined;
  /** The columns to insert if it does not. */
  readonly insert: JsonObject | undefined;
}

export function findKind(name: string): { table: string; kind: RevocationKind } | undefined {
  for (const [table, { revocations }] of TABLES) {
    const kind = revocations?.kinds[name];
    if (kind !== undefined) return { table, kind };
  }
  return undefined;
}

/** Omits the entries whose values an erasure has removed, and the queued kinds. */
export function toRowChanges(entries: readonly Revocation[]): RowChange[] {
  return entries.flatMap((entry) => {
    if (describeQueuedKind(entry.kind) !== undefined) return [];
    const found = findKind(entry.kind);
    if (found === undefined)
      throw new ParleyError(
        'BAD_FIELD',
        `the revocation ${entry.id} (${entry.kind}) was recorded by a newer version of Parley: run the command with that version`,
      );
    if (entry.secrets === undefined) return [];
    // oxlint-disable-next-line typescript/no-unsafe-type-assertion -- `parley_record_revocation` writes this shape
    const { key, before, after } = entry.secrets as unknown as Images;
    const rowId = JSON.stringify([
      found.table,
      entry.userId,
      Object.keys(key)
        .toSorted()
        .map((name) => key[name]),
    ]);
    return [{ entry, ...found, rowId, key, before, after }];
  });
}

/** Returns the changes of each row, oldest first. */
export function groupByRow(changes: readonly RowChange[]): RowChange[][] {
  const sorted = changes.toSorted(
    ({ entry: a }, { entry: b }) => a.timeMs - b.timeMs || a.position - b.position,
  );
  return [...Map.groupBy(sorted, ({ rowId }) => rowId).values()];
}

/**
 * Returns the steps that bring one row up to date. It applies the changes that the row lacks, and reverses the undone ones.
 * It also repeats the changes that followed either kind, so that no step reverses a later revocation.
 */
export function planSteps(
  changes: readonly RowChange[],
  getAction: (change: RowChange) => 'apply' | 'undo' | 'keep',
): RowChange[] {
  const first = changes.findIndex((change) => getAction(change) === 'undo');
  const [earlier, later] =
    first < 0 ? [changes, []] : [changes.slice(0, first), changes.slice(first)];
  const firstMissing = earlier.findIndex((change) => getAction(change) === 'apply');
  return [
    ...(firstMissing < 0 ? [] : earlier.slice(firstMissing)),
    ...later
      .filter((change) => getAction(change) === 'undo')
      .toReversed()
      .map((change) => ({ ...change, before: change.after, after: change.before })),
    ...later.filter((change) => getAction(change) !== 'undo'),
  ];
}

/** Returns no write if there are no steps. */
export function reduceSteps(steps: readonly RowChange[]): RowWrite[] {
  const last = steps.at(-1);
  if (last === undefined) return [];
  let isDeleted = false;
  let update: JsonObject | undefined;
  let insert: JsonObject | undefined;
  for (const { before, after, kind } of steps)
    if (after === null) [isDeleted, update, insert] = [true, undefined, undefined];
    else if (before === null)
      [isDeleted, update, insert] = [false, isDeleted || kind.replacesRow ? after : update, after];
    else if (!isDeleted)
      [update, insert] = [{ ...update, ...after }, insert && { ...insert, ...after }];
  return [
    { table: last.table, key: last.key, userId: last.entry.userId, isDeleted, update, insert },
  ];
}
