/**
 * Pure functions that turn the timeline's rows into items: dividers (for a new day, the first unread row and the first
 * unsent row) and runs. A run is a group of rows from the same sender on the same day, each less than five minutes
 * after the previous one.
 */
import type { MessageRow, Row, SendState, Store, TimelineState } from '@parley/sdk';
import { startsUnread } from '@parley/sdk/internal';

export type Item =
  | { readonly is: 'day'; readonly key: string; readonly timeMs: number }
  | { readonly is: 'new' | 'plaintext'; readonly key: string }
  | { readonly is: 'unsent'; readonly key: string; readonly count: number }
  | { readonly is: 'row'; readonly key: string; readonly row: Row; readonly run: RunPosition };

/** A row's position in a run. The first row shows the sender and time, and the last row closes the colored bar. */
export interface RunPosition {
  readonly first: boolean;
  readonly last: boolean;
}

export interface MarkedState extends TimelineState {
  /** The message that the user marked as unread. The divider goes above it even if it could not be unread otherwise. */
  readonly markedFrom?: number | undefined;
}

export interface ItemOptions extends Pick<MarkedState, 'markedFrom'> {
  /** The sequence number of the row below the unread divider. Absent if there is no divider. */
  readonly newFrom?: number | undefined;
  /** The count shown on the unsent divider, or 0 if there is no such divider. */
  readonly unsent: number;
  readonly plaintextThrough?: number | undefined;
  readonly getDayKey: (timeMs: number) => string;
  /** A cache that the caller keeps for the lifetime of the timeline. See `startsRun`. */
  readonly decided: Map<string, { readonly after: string; readonly first: boolean }>;
}

export const RUN_GAP_MS: number = 5 * 60_000;

// Rows re-render when a prop's identity changes, so each run position is a shared constant.
const FIRST: RunPosition = { first: true, last: false };
const MIDDLE: RunPosition = { first: false, last: false };
const LAST: RunPosition = { first: false, last: true };
const ALONE: RunPosition = { first: true, last: true };

export function buildItems(rows: readonly Row[], options: ItemOptions): Item[] {
  const items: Item[] = [];
  let day = '';
  let before: Row | undefined;
  let hasNew = options.newFrom === undefined;
  let hasUnsent = options.unsent === 0;
  const lastPlaintext = findUnlabeledPlaintext(rows, options.plaintextThrough);
  for (const row of rows) {
    let isMarked = false;
    const rowDay = getRowDay(row, options.getDayKey);
    if (rowDay !== undefined && rowDay !== day && 'timeMs' in row) {
      items.push({ is: 'day', key: `day-${rowDay}`, timeMs: row.timeMs });
      day = rowDay;
      isMarked = true;
    }
    if (!hasNew && startsUnread(row, options.newFrom ?? 0, options.markedFrom)) {
      items.push({ is: 'new', key: 'new' });
      hasNew = isMarked = true;
    }
    if (!hasUnsent && hasClock(row)) {
      // This divider is transient, so it does not end a run. Otherwise rows would change height when it appears.
      items.push({ is: 'unsent', key: 'unsent', count: options.unsent });
      hasUnsent = true;
    }
    const first = isMarked || startsRun(row, before, options.decided);
    if (first) endRun(items);
    items.push({ is: 'row', key: row.key, row, run: first ? FIRST : MIDDLE });
    if (row === lastPlaintext) items.push({ is: 'plaintext', key: 'plaintext' });
    before = row === lastPlaintext ? undefined : row;
  }
  endRun(items);
  return items;
}

/**
 * Returns the last unencrypted message of an encrypted conversation, unless the notice that encryption was turned on
 * follows it. A thread has no such notice, and a server that forges messages would omit it.
 */
function findUnlabeledPlaintext(rows: readonly Row[], through = 0): Row | undefined {
  const at = rows.findLastIndex(
    (row) => row.is === 'message' && (row.sequence ?? Infinity) <= through,
  );
  const next = rows[at + 1];
  return next?.is === 'service' && next.encryptedBy ? undefined : rows[at];
}

/** Returns the send states of this user's rows that have not reached the server yet. */
export function getPendingStates(rows: readonly Row[]): Store<SendState>[] {
  return rows.flatMap((row) =>
    isPending(row) && row.is === 'message' && row.state !== undefined ? [row.state] : [],
  );
}

/**
 * Whether the row shows a clock icon. An accepted message gets its check mark shortly before its row is assigned a
 * sequence number.
 */
export function isSending(state: SendState): boolean {
  return state.is === 'SENDING';
}

function hasClock(row: Row): boolean {
  if (row.is !== 'message' || !isPending(row)) return false;
  return row.state === undefined || isSending(row.state.get());
}

export function isPending(row: Row): boolean {
  return row.is === 'message' && row.sequence === undefined;
}

/**
 * A pending row uses this device's time, and a committed row uses the server's time. The result is cached when the row
 * first appears and is reused as long as the preceding row stays the same, so that a commit never changes the row's
 * height.
 */
function startsRun(
  row: Row,
  before: Row | undefined,
  decided: Map<string, { readonly after: string; readonly first: boolean }>,
): boolean {
  if (row.is !== 'message' || before?.is !== 'message' || row.sender !== before.sender) return true;
  if (row.content?.origin?.sender !== before.content?.origin?.sender) return true;
  // A root's reply count separates it from the next message.
  if (before.thread?.replyCount || row.threadRoot !== before.threadRoot) return true;
  const kept = decided.get(row.key);
  if (kept !== undefined && kept.after === before.key) return kept.first;
  const first = isPending(row) && isPending(before) ? false : exceedsRunGap(row, before);
  if (isPending(row)) decided.set(row.key, { after: before.key, first });
  return first;
}

function exceedsRunGap(row: MessageRow, before: MessageRow): boolean {
  return Math.abs(row.timeMs - before.timeMs) >= RUN_GAP_MS;
}

/** Pending rows never start a new day, because their date is up to the server. */
function getRowDay(row: Row, dayKeyOf: (timeMs: number) => string): string | undefined {
  return row.is === 'hole' || isPending(row) ? undefined : dayKeyOf(row.timeMs);
}

function endRun(items: Item[]): void {
  for (let i = items.length - 1; i >= 0; i--) {
    const item = items[i];
    if (item?.is !== 'row') continue;
    if (!item.run.last) items[i] = { ...item, run: item.run.first ? ALONE : LAST };
    return;
  }
}
