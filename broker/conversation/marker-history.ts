/**
 * The recent moves of each member's delivery and read markers. A message's receipt time is the time of the move that
 * passed the message (docs/decisions/0058-bounded-marker-history.md). This is an on-disk format, written from feature
 * level `hardening`.
 *
 * The histories are stored at the end of the header or page that contains the member slots, in slot order, with the
 * delivery history first. Each slot holds the two lengths (member.ts).
 *
 * A history lists the moves newest first, leading back from the marker that other users see. A move is two varints:
 * - Twice the number of rows passed, plus 1 if the move's time is valid only for the last of those rows.
 * - 1 plus the zigzag-encoded milliseconds since the previous move, or 0 if the history ends here.
 *
 * A full history is truncated, possibly within a move. Readers ignore an incomplete move.
 */
import { FEATURE_LEVEL } from './features.ts';
import { MENTION_BYTES, PAGE_SLOTS, type HeaderCursor } from './header.ts';
import {
  HISTORY_LENGTHS_AT,
  MEMBER_BYTES,
  MEMBER_FLAG,
  sumHistoryBytes,
  type MemberCursor,
} from './member.ts';
import { PAGE_FIXED_BYTES } from './member-page.ts';

export const MARKER = { delivered: 0, read: 1 } as const;
type MarkerKind = (typeof MARKER)[keyof typeof MARKER];

export interface Markers {
  readonly deliveredThrough: number;
  readonly readThrough: number;
  readonly deliveredTimeMs: number;
  readonly readTimeMs: number;
}

/** The conversation in which the histories are stored. */
interface HistoryHost {
  readonly header: HeaderCursor;
  readonly member: MemberCursor;
  markMemberDirty(slot: number): void;
  spliceMemberUnit(offset: number, remove: number, insert: number): void;
}

interface MoveContext {
  readonly live: HistoryHost;
  readonly settings: { readonly featureLevel: number };
  readonly nowMs: number;
}

/** A move typically takes four bytes. Replicas must agree on both limits, so a change needs a new feature level. */
const HISTORY_BYTES_MAX = 255;
/** The limit in groups with several pages, which keeps a page within the arena's largest size class. */
const LARGE_GROUP_HISTORY_BYTES_MAX = 64;
const END = 0;

const encodedMove = new Uint8Array(16);

/** Records a move of the selected member's marker. Call it before you update the slot. */
export function recordMove(context: MoveContext, kind: MarkerKind, through: number): void {
  const { live, nowMs } = context;
  const { member } = live;
  // Recording during a block would push out old times, which would show the other user that this member is active.
  if (live.header.hasFrozen) return;
  const interval = encodeInterval(nowMs - getTimeMs(member, kind));
  prependMove(context, kind, (through - getThrough(member, kind)) * 2, interval);
}

/** Records the selected member's moves during a block as one move per marker. */
export function recordFrozenMoves(context: MoveContext, frozen: Markers): void {
  const { member } = context.live;
  for (const kind of Object.values(MARKER)) {
    const rows = getThrough(member, kind) - getThrough(frozen, kind);
    const timeMs = getTimeMs(member, kind);
    const isHidden = kind === MARKER.read && member.has(MEMBER_FLAG.hidesReads);
    if (rows > 0 && timeMs > 0 && !isHidden)
      prependMove(context, kind, rows * 2 + 1, encodeInterval(timeMs - getTimeMs(frozen, kind)));
  }
}

/** Returns the time at which the selected member's marker passed a row, or 0 if it has not or the time is unknown. */
export function findMarkerTime(
  live: HistoryHost,
  kind: MarkerKind,
  visible: Markers,
  sequence: number,
): number {
  let through = getThrough(visible, kind);
  let timeMs = getTimeMs(visible, kind);
  // Erasure clears the slot's time, but not the frozen copy.
  if (getTimeMs(live.member, kind) === 0) return 0;
  const moves = new MoveReader(live, kind);
  while (sequence < through && moves.next()) {
    through -= moves.rows;
    if (sequence > through) return moves.isMerged ? 0 : timeMs;
    if (moves.interval === END) return 0;
    timeMs -= decodeInterval(moves.interval);
  }
  return sequence === through ? timeMs : 0;
}

/** Removes the selected member's times for the rows that have been trimmed. */
export function trimHistories(live: HistoryHost, visible: Markers): void {
  for (const kind of Object.values(MARKER)) {
    let keptRows = getThrough(visible, kind) - live.header.firstKept + 1;
    if (keptRows <= 0) {
      clearHistory(live, kind);
      continue;
    }
    const moves = new MoveReader(live, kind);
    while (keptRows > 0 && moves.next()) keptRows -= moves.rows;
    if (keptRows > 0) continue;
    const at = resizeHistory(live, kind, moves.intervalOffset + 1);
    live.member.bytes[at + moves.intervalOffset] = END;
  }
}

export function clearHistory(live: HistoryHost, kind: MarkerKind): void {
  if (getLength(live, kind) > 0) resizeHistory(live, kind, 0);
}

export function clearHistories(live: HistoryHost): void {
  clearHistory(live, MARKER.delivered);
  clearHistory(live, MARKER.read);
}

function prependMove(
  { live, settings }: MoveContext,
  kind: MarkerKind,
  rowsField: number,
  interval: number,
): void {
  if (settings.featureLevel < FEATURE_LEVEL.hardening) return;
  // A read that left no history may have been hidden, so the history must not lead back to its time.
  const isFirstRead = kind === MARKER.read && getLength(live, kind) === 0;
  const moveBytes = writeVarint(writeVarint(0, rowsField), isFirstRead ? END : interval);
  const limit =
    live.header.slotCount > PAGE_SLOTS ? LARGE_GROUP_HISTORY_BYTES_MAX : HISTORY_BYTES_MAX;
  const length = Math.min(getLength(live, kind) + moveBytes, limit);
  const at = resizeHistory(live, kind, length);
  const { bytes } = live.member;
  bytes.copyWithin(at + moveBytes, at, at + length - moveBytes);
  for (let i = 0; i < moveBytes; i++) bytes[at + i] = encodedMove[i] ?? 0;
}

/** Extends or truncates a history at its older end, marks it dirty, and returns its position in `member.bytes`. */
function resizeHistory(live: HistoryHost, kind: MarkerKind, length: number): number {
  const { member } = live;
  const offset = getHistoryOffset(live, kind);
  const before = getLength(live, kind);
  if (length === before) live.markMemberDirty(member.slot);
  else {
    const kept = Math.min(before, length);
    live.spliceMemberUnit(offset + kept, before - kept, length - kept);
    member.bytes[member.at + HISTORY_LENGTHS_AT + kind] = length;
  }
  return getUnitStart(live) + offset;
}

function getUnitStart({ header, member }: HistoryHost): number {
  if (!header.isPaged) return header.at;
  return member.at - (member.slot % PAGE_SLOTS) * MEMBER_BYTES - PAGE_FIXED_BYTES;
}

/** Returns the offset of the selected member's history within its header or page. */
function getHistoryOffset(live: HistoryHost, kind: MarkerKind): number {
  const { header, member } = live;
  const earlierSlots = member.slot % PAGE_SLOTS;
  const offset =
    sumHistoryBytes(member.bytes, member.at - earlierSlots * MEMBER_BYTES, earlierSlots) +
    (kind === MARKER.read ? getLength(live, MARKER.delivered) : 0);
  if (!header.isPaged) return header.historiesOffset + offset;
  const page = getUnitStart(live);
  const slotBytes = member.view.getUint8(page + 1) * MEMBER_BYTES;
  const mentionBytes = member.view.getUint32(page + 4, true) * MENTION_BYTES;
  return PAGE_FIXED_BYTES + slotBytes + mentionBytes + offset;
}

function getLength({ member }: HistoryHost, kind: MarkerKind): number {
  return member.bytes[member.at + HISTORY_LENGTHS_AT + kind] ?? 0;
}

function getThrough(markers: Markers, kind: MarkerKind): number {
  return kind === MARKER.read ? markers.readThrough : markers.deliveredThrough;
}

function getTimeMs(markers: Markers, kind: MarkerKind): number {
  return kind === MARKER.read ? markers.readTimeMs : markers.deliveredTimeMs;
}

/** An interval is negative after a clock correction. */
function encodeInterval(ms: number): number {
  return ms < 0 ? -ms * 2 : ms * 2 + 1;
}

function decodeInterval(interval: number): number {
  return interval % 2 === 0 ? -interval / 2 : (interval - 1) / 2;
}

/** Writes to `encodedMove` and returns the end offset. Values can exceed 32 bits, so shifts would not work. */
function writeVarint(start: number, value: number): number {
  let at = start;
  let rest = value;
  for (; rest >= 128; rest = Math.floor(rest / 128)) encodedMove[at++] = (rest % 128) + 128;
  encodedMove[at] = rest;
  return at + 1;
}

/** Iterates over a history of the selected member, newest move first. */
class MoveReader {
  rows = 0;
  isMerged = false;
  interval: number = END;
  intervalOffset = 0;
  readonly #bytes: Uint8Array;
  #offset = 0;

  constructor(live: HistoryHost, kind: MarkerKind) {
    const at = getUnitStart(live) + getHistoryOffset(live, kind);
    this.#bytes = live.member.bytes.subarray(at, at + getLength(live, kind));
  }

  /** Returns false if no complete move is left. */
  next(): boolean {
    const rowsField = this.#readVarint();
    this.rows = Math.floor(rowsField / 2);
    this.isMerged = rowsField % 2 === 1;
    this.intervalOffset = this.#offset;
    this.interval = this.#readVarint();
    return this.#offset <= this.#bytes.length;
  }

  #readVarint(): number {
    let value = 0;
    for (let scale = 1; ; scale *= 128) {
      const byte = this.#bytes[this.#offset++] ?? 0;
      value += (byte % 128) * scale;
      if (byte < 128) return value;
    }
  }
}
