/**
 * Tracks which rows of a conversation are cached on this device, as a sorted list of spans that never overlap or touch.
 * Sequence numbers are contiguous, so the size of a hole is the distance between two spans.
 */

/** Both ends are inclusive. */
export interface Span {
  readonly from: number;
  readonly through: number;
}

export type Ranges = readonly Span[];

/** Limits the number of spans per conversation, and therefore the size of its record. */
export const SPANS_MAX = 256;

export function addSpan(ranges: Ranges, span: Span): Ranges {
  if (span.from > span.through) return ranges;
  const before = ranges.filter((each) => each.through < span.from - 1);
  const after = ranges.filter((each) => each.from > span.through + 1);
  const touched = ranges.slice(before.length, ranges.length - after.length);
  if (touched.length === 1 && isWithin(touched[0], span)) return ranges;
  const from = Math.min(span.from, touched[0]?.from ?? span.from);
  const through = Math.max(span.through, touched.at(-1)?.through ?? span.through);
  return limitSpans([...before, { from, through }, ...after], before.length);
}

/** Returns the ranges truncated so that they end at or before `through`. */
export function cutAbove(ranges: Ranges, through: number): Ranges {
  return ranges
    .filter((span) => span.from <= through)
    .map((span) => (span.through <= through ? span : { from: span.from, through }));
}

/** Returns the ranges truncated so that they start at or after `from`. */
export function cutBelow(ranges: Ranges, from: number): Ranges {
  return ranges
    .filter((span) => span.through >= from)
    .map((span) => (span.from >= from ? span : { from, through: span.through }));
}

export function findSpan(ranges: Ranges, sequence: number): Span | undefined {
  return ranges.find((span) => span.from <= sequence && sequence <= span.through);
}

/** The holes in [from, through], oldest first. */
export function findHoles(ranges: Ranges, within: Span): readonly Span[] {
  const holes: Span[] = [];
  let next = within.from;
  for (const span of ranges) {
    if (span.through < next) continue;
    if (span.from > within.through) break;
    if (span.from > next) holes.push({ from: next, through: span.from - 1 });
    next = span.through + 1;
  }
  if (next <= within.through) holes.push({ from: next, through: within.through });
  return holes;
}

/** Returns the holes in a window and the hole that ends directly above it. */
export function findWindowHoles(
  log: { readonly ranges: Ranges; readonly first: number },
  { from, through }: Span,
): readonly Span[] {
  // A deletion can move the first row past the start of an open window.
  const inside = findHoles(log.ranges, { from: Math.max(from, log.first), through });
  if (from <= log.first || findSpan(log.ranges, from - 1) !== undefined) return inside;
  const below = log.ranges.filter((span) => span.through < from).at(-1);
  const top = { from: (below?.through ?? log.first - 1) + 1, through: from - 1 };
  // Merge the two parts of a hole that crosses the edge of the window.
  const [first, ...rest] = inside;
  return first?.from === from
    ? [{ from: top.from, through: first.through }, ...rest]
    : [top, ...inside];
}

/**
 * If there are too many spans, turns the smallest one (other than the one just added) into a hole, which is refetched
 * when viewed.
 */
function limitSpans(ranges: Ranges, added: number): Ranges {
  if (ranges.length <= SPANS_MAX) return ranges;
  const size = ({ from, through }: Span): number => through - from;
  let smallest = added === 0 ? 1 : 0;
  for (const [i, span] of ranges.entries()) {
    const least = ranges[smallest];
    if (i !== added && least !== undefined && size(span) < size(least)) smallest = i;
  }
  return ranges.filter((_, i) => i !== smallest);
}

function isWithin(outer: Span | undefined, inner: Span): boolean {
  return outer !== undefined && outer.from <= inner.from && inner.through <= outer.through;
}

export const ALL_ROWS: Span = { from: 1, through: Number.MAX_SAFE_INTEGER };
