/** Decides which entries of the revocation log a restore applies, and which it undoes. */
import { ParleyError } from '../../../../core/errors.ts';
import type { Revocation, RevocationDescription } from '../../revocations/contract.ts';
import { formatTime } from './restore-plan.ts';

/** The operator's choices. */
export interface UndoOptions {
  /** Entry IDs. */
  readonly undo?: readonly string[] | undefined;
  readonly undoAfterMs?: number | undefined;
  /** Leaves out every entry after the restored time, including those that gave access. */
  readonly ignoreLater?: boolean | undefined;
}

/** The times that the restored data has reached. */
export interface RestoredTimes {
  /** The data has every change up to this time. */
  readonly startMs: number;
  /** The conversations have no change after this time. */
  readonly endMs: number;
  /** The accounts in the backups up to the restore point have no change after this time. */
  readonly accountsEndMs: number;
  /** Replaces `startMs` and `endMs` if the data shows exactly which entries it has. */
  readonly contains?: (entry: Revocation) => boolean;
}

export interface RevocationRules {
  describe(entry: Revocation): RevocationDescription;
  /** Returns the chosen entries, and those that the same actions caused. */
  listRelated(all: readonly Revocation[], chosen: readonly Revocation[]): readonly Revocation[];
}

/** Each list is sorted, oldest first. */
export interface RevocationChoice {
  /** The whole log, with this restore's marks. */
  readonly entries: readonly Revocation[];
  /** The entries after the restored time that this restore or an earlier one undid. */
  readonly undone: readonly Revocation[];
  /** The entries that `undoAfterMs` or `ignoreLater` covers, but that stay in effect. */
  readonly notUndone: readonly Revocation[];
  readonly namedIds: ReadonlySet<string>;
}

/** Covers the clock differences between nodes and the database. Applying an entry again is harmless. */
const MARGIN_MS = 5 * 60_000;

/** Throws if the operator chose an entry that this restore cannot undo. */
export function chooseRevocations(
  entries: readonly Revocation[],
  options: UndoOptions,
  times: RestoredTimes,
  rules: RevocationRules,
): RevocationChoice {
  const { undoAfterMs = Infinity, ignoreLater = false } = options;
  const named = findNamedEntries(entries, options, rules);
  const isContained = times.contains ?? (({ timeMs }: Revocation) => timeMs <= times.endMs);
  const isUndoable = (entry: Revocation): boolean => {
    const { endsAccess, canUndo } = rules.describe(entry);
    return endsAccess && canUndo;
  };
  const tooEarly =
    named.find(isContained) ??
    entries.find(
      (entry) =>
        entry.timeMs > undoAfterMs &&
        (times.contains?.(entry) ?? entry.timeMs <= times.startMs) &&
        !entry.isUndone &&
        isUndoable(entry),
    );
  if (tooEarly !== undefined)
    throw new ParleyError(
      'BAD_FIELD',
      `${formatEntry(tooEarly, rules)} cannot be undone, because it is not after the restored time: restore to an earlier time with "parley restore --at"`,
    );
  const related = new Set(rules.listRelated(entries, named));
  const marked = new Set<Revocation>();
  const notUndone: Revocation[] = [];
  for (const entry of entries) {
    const isIgnored = ignoreLater && entry.timeMs > times.startMs;
    if (entry.isUndone || !(isIgnored || related.has(entry) || entry.timeMs > undoAfterMs))
      continue;
    const isAbsent = entry.source === 'conversations' || entry.timeMs > times.accountsEndMs;
    if (!isContained(entry) && (isUndoable(entry) || (isIgnored && isAbsent))) marked.add(entry);
    else if (rules.describe(entry).endsAccess) notUndone.push(entry);
  }
  const all = entries.map((entry) => (marked.has(entry) ? { ...entry, isUndone: true } : entry));
  return {
    entries: all,
    undone: all.filter((entry) => entry.isUndone && !isContained(entry)),
    notUndone,
    namedIds: new Set(options.undo),
  };
}

/** Returns the entries to apply to data that has every change up to `sinceMs`. */
export function listToApply(
  entries: readonly Revocation[],
  source: Revocation['source'],
  sinceMs: number,
): Revocation[] {
  return entries.filter(
    (entry) => entry.source === source && !entry.isUndone && entry.timeMs > sinceMs - MARGIN_MS,
  );
}

/** Throws if an ID is unknown, or if no restore can undo its entry. */
export function findNamedEntries(
  entries: readonly Revocation[],
  { undo = [] }: UndoOptions,
  rules: RevocationRules,
): Revocation[] {
  return undo.map((id) => {
    const entry = entries.find((one) => one.id === id);
    if (entry === undefined)
      throw new ParleyError(
        'BAD_FIELD',
        `the revocation log has no entry ${id}: copy the ID from the report, which "parley restore --dry-run" prints`,
      );
    const { endsAccess, canUndo } = rules.describe(entry);
    if (endsAccess && canUndo) return entry;
    throw new ParleyError(
      'BAD_FIELD',
      `${formatEntry(entry, rules)} is of a kind that cannot be undone: remove it from --undo, and give the access back once the server runs`,
    );
  });
}

function formatEntry(entry: Revocation, rules: RevocationRules): string {
  return `${entry.id} (${rules.describe(entry).text} at ${formatTime(entry.timeMs)})`;
}
