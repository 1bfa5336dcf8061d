/**
 * Pure functions that select which of the loaded rows to render, up to a maximum of 120 real rows. The range is
 * identified by row keys, so it does not shift when rows are loaded or trimmed elsewhere.
 */

export const RENDERED_MAX = 120;
const START_COUNT = 60;
const STEP = 30;

export interface RenderRange {
  /** The first rendered row. */
  readonly from: string | undefined;
  /** The last rendered row. If undefined, the range extends to the end of the timeline and new rows appear immediately. */
  readonly to: string | undefined;
}

interface Keyed {
  readonly key: string;
  readonly is?: string;
}

/** The indexes of the rendered rows. `from` is inclusive and `to` is exclusive. */
interface Slice {
  readonly from: number;
  readonly to: number;
}

export const AT_END: RenderRange = { from: undefined, to: undefined };

/** Returns true for the row of a message that is still being streamed. Such rows follow all others. */
export function isPreview(row: Keyed | undefined): boolean {
  return row !== undefined && 'isPreview' in row;
}

export function toSlice(rows: readonly Keyed[], shown: RenderRange): Slice {
  const last = shown.to === undefined ? -1 : rows.findIndex((row) => row.key === shown.to);
  // A preview that finishes moves above the others, which must stay rendered.
  const to = last === -1 || isPreview(rows[last + 1]) ? rows.length : last + 1;
  const first = shown.from === undefined ? -1 : rows.findIndex((row) => row.key === shown.from);
  // At the end of the timeline, the oldest rows are dropped as new ones arrive.
  const oldest = shown.to === undefined ? to - RENDERED_MAX : 0;
  const start = first === 1 && rows[0]?.is === 'hole' ? 0 : first;
  const from = first === -1 ? to - START_COUNT : Math.max(start, oldest);
  return { from: Math.min(Math.max(0, from), to), to };
}

/** Pins the end of the rendered range when the user scrolls away from the end of the timeline. */
export function pinEnd(rows: readonly Keyed[], shown: RenderRange): RenderRange {
  const { from, to } = toSlice(rows, shown);
  return { from: getStartKey(rows, from), to: rows[to - 1]?.key };
}

/** Starts showing new rows automatically again once the user has scrolled back to the end and there are no more rows below. */
export function followEnd(rows: readonly Keyed[], shown: RenderRange): RenderRange {
  return { from: rows[toSlice(rows, shown).from]?.key, to: undefined };
}

/** Adds rows at the top. Rows beyond RENDERED_MAX are dropped from the bottom. */
export function growOlder(rows: readonly Keyed[], shown: RenderRange): RenderRange {
  const slice = toSlice(rows, shown);
  const from = Math.max(0, slice.from - STEP);
  if (slice.to - from > RENDERED_MAX) return toRange(rows, from, from + RENDERED_MAX);
  return { from: getStartKey(rows, from), to: shown.to && rows[slice.to - 1]?.key };
}

export function growNewer(rows: readonly Keyed[], shown: RenderRange): RenderRange {
  const slice = toSlice(rows, shown);
  const to = Math.min(rows.length, slice.to + STEP);
  return toRange(rows, Math.max(slice.from, to - RENDERED_MAX), to);
}

/** The top hole disappears while it is filled, so the row after it identifies the range. */
function getStartKey(rows: readonly Keyed[], from: number): string | undefined {
  return rows[from === 0 && rows[0]?.is === 'hole' ? 1 : from]?.key;
}

function toRange(rows: readonly Keyed[], from: number, to: number): RenderRange {
  return { from: getStartKey(rows, from), to: rows[to - 1]?.key };
}

/** Selects the rows around a given row. Used when the unread divider is far above the end. */
export function centerOn(rows: readonly Keyed[], key: string): RenderRange {
  const at = rows.findIndex((row) => row.key === key);
  if (at === -1 || at >= rows.length - START_COUNT) {
    return {
      from: rows[Math.max(0, Math.min(at - STEP, rows.length - START_COUNT))]?.key,
      to: undefined,
    };
  }
  return { from: rows[Math.max(0, at - STEP)]?.key, to: rows[at + START_COUNT]?.key };
}
