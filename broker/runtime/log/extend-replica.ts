/** Continues a replica from a backup with the log of any later replica of its shard, up to a point in time. */
import { readU53, toDataView } from '../../../core/bytes.ts';
import { COMMAND_OFFSET } from '../../../core/commands/command.ts';
import type { Index, Term } from '../../../core/ids.ts';
import type { RecoveredShard } from '../../../storage-engine/contract.ts';
import type { RestoredReplica } from '../../consensus/contract.ts';
import type { Entry } from '../../consensus/message.ts';
import { toEntry } from './wal-records.ts';

/** Whether `one` would win an election against `other`, which means that it has all of its committed entries. */
export function isAhead(one: RestoredReplica, other: RestoredReplica): boolean {
  const [a, b] = [getLast(one), getLast(other)];
  return a.term === b.term ? a.index > b.index : a.term > b.term;
}

/**
 * `later` holds only entries after the replica's snapshot. `isCurrent` means that it has everything that was
 * acknowledged until `untilMs`. Returns undefined if entries may be missing.
 */
export function extendReplica(
  replica: RestoredReplica,
  later: Pick<RecoveredShard, 'log' | 'lastIndex' | 'lastTerm'>,
  { untilMs, isCurrent }: { readonly untilMs: number; readonly isCurrent: boolean },
): RestoredReplica | undefined {
  const { index, term } = later.log[0] ?? { index: later.lastIndex + 1, term: later.lastTerm };
  const own = replica.entries.filter((entry) => entry.index < index);
  const joint = own.at(-1) ?? replica.snapshot;
  // An uncommitted entry may have been replaced, unless the same leader wrote the next one.
  if (joint.index !== index - 1 || (joint.index > replica.hard.commit && joint.term !== term))
    return undefined;
  const all = [...own, ...later.log.map(toEntry)];
  const end = all.findIndex((entry) => getTime(entry) > untilMs);
  if (end < 0 && !isCurrent) return undefined;
  const extended = { ...replica, entries: end < 0 ? all : all.slice(0, end) };
  const last = getLast(extended);
  const hard = {
    ...replica.hard,
    term: Math.max(replica.hard.term, last.term) as Term,
    commit: Math.min(replica.hard.commit, last.index) as Index,
  };
  return { ...extended, hard };
}

/** Returns 0 if the entry has no timestamp. */
export function getTime({ kind, payload }: Entry): number {
  return kind === 'command' ? readU53(toDataView(payload), COMMAND_OFFSET.timeMs) : 0;
}

function getLast({ entries, snapshot }: RestoredReplica): Pick<Entry, 'index' | 'term'> {
  return entries.at(-1) ?? snapshot;
}
