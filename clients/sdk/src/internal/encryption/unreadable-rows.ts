/** Turns consecutive messages that this device cannot read into one row, and decides what that row says. */
import type { Info } from '../../conversation-interface.ts';
import type { EncryptionPhase } from '../../e2ee/e2ee-interface.ts';
import type { Row, WaitingRow } from '../../message-interface.ts';

interface UnreadableRun extends WaitingRow {
  /** The first message of the run. The other fields describe the last. */
  readonly from?: number;
}

interface Reader extends Pick<Info, 'undecrypted'> {
  readonly me: string;
  readonly phase: EncryptionPhase;
}

const CAUSES = {
  starting: 'waiting',
  ready: 'waiting',
  locked: 'locked',
  off: 'unavailable',
} as const;

export interface Unreadable {
  readonly cause: NonNullable<WaitingRow['lost']> | 'locked' | 'unavailable' | 'waiting';
  readonly isSeveral: boolean;
  /** True if this user has reported some of the messages to their senders, who can resend them. */
  readonly isReported: boolean;
}

/** Returns `rows` itself if it has no unreadable messages. Notices inside a run appear above its row. */
export function collapseUnreadable(
  rows: readonly Row[],
  plaintextThrough: number | undefined,
): readonly Row[] {
  if (!rows.some(({ is }) => is === 'waiting')) return rows;
  const shown: (Row | UnreadableRun)[] = [];
  for (const row of rows) {
    const at = shown.findLastIndex(endsRun);
    const before: Row | UnreadableRun | undefined = shown[at];
    if (row.is === 'waiting' && before?.is === 'waiting' && before.lost === row.lost) {
      const notices = shown.splice(at).filter(({ is }) => is === 'service');
      shown.push(...notices, { ...row, from: getFirst(before) });
    } else shown.push(row);
  }
  // Do not offer to load more of the same. The timeline applies the same rule.
  const [top, next] = shown;
  const run = shown.find((each): each is UnreadableRun => each.is === 'waiting');
  const isAtTop =
    next !== undefined && next.is !== 'hole' && (run?.from ?? Infinity) <= (next.sequence ?? 0);
  const isAllAbove = isAtTop && run?.lost !== 'no-key';
  return top?.is === 'hole' && isAllAbove && !plaintextThrough ? shown.slice(1) : shown;
}

export function explainUnreadable(row: WaitingRow, reader: Reader): Unreadable {
  const first = getFirst(row);
  return {
    cause: row.lost ?? CAUSES[reader.phase],
    isSeveral: first < row.sequence,
    isReported: (reader.undecrypted ?? []).some(
      ({ userId, from, through }) =>
        userId === reader.me && from <= row.sequence && first <= through,
    ),
  };
}

/** A change of keys separates messages that different people could read, so its notice keeps its place. */
function endsRun(row: Row): boolean {
  if (row.is === 'service') return row.secured !== undefined;
  return row.is !== 'message' || !row.deleted;
}

function getFirst(row: UnreadableRun): number {
  return row.from ?? row.sequence;
}
