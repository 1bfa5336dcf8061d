/**
 * Delivery and read markers record how far a member has received and read a conversation. Markers only move forward and
 * are clamped to the head, and a read message is always considered delivered. An unread count is the difference between
 * the current ordinal and the ordinal at the read marker, so a marker update needs the ordinals at its row and the
 * number of rows that the member sent. The leader fills in these values before proposing the command. It derives them
 * from the in-memory state where possible and otherwise reads the rows.
 *
 * A completed command has these fields after its original 16 bytes: u53 read-through, ordinal, own, mention-all
 * ordinal, own mention-all.
 */
import { readU53, toDataView, writeU53 } from '../../core/bytes.ts';
import { COMMAND_OFFSET, COMMAND_HEADER_BYTES, MARK_FLAG } from '../../core/commands/command.ts';
import { invariant } from '../../core/invariant.ts';
import { ROW_AT, ROW_FLAG, RowView } from '../../core/commands/row.ts';
import {
  createRejection,
  reject,
  registerResult,
  unknownConversationError,
  type ApplyContext,
} from './apply-context.ts';
import type { ApplyResult } from './contract.ts';
import type { LiveConversation } from './live-conversation.ts';
import { clearHistory, MARKER, recordMove } from './marker-history.ts';
import { MEMBER_FLAG } from './member.ts';
import { isSameIdAt } from './packed.ts';

const MARK_BYTES: number = COMMAND_HEADER_BYTES + 16;
const COMPLETED_BYTES: number = MARK_BYTES + 40;
const ROWS_ALWAYS_COUNTED = 256;

/** The ordinals as of a given row (inclusive), and how many of the counted rows were sent by the member. */
interface MarkerPoint {
  readonly readThrough: number;
  readonly ordinal: number;
  readonly own: number;
  readonly mentionAll: number;
  readonly ownMentionAll: number;
}

export function applyMarker(context: ApplyContext, command: Uint8Array): ApplyResult {
  const { live, conversation } = context;
  if (!live.isCreated || !live.seekUser(command, COMMAND_OFFSET.caller))
    return reject(context, unknownConversationError());
  const { member, header } = live;
  if (!member.isPresent)
    return reject(context, createRejection('NOT_A_MEMBER', 'you are no longer a member'));
  live.openSender(member.slot);
  const { delivered, read } = readRequestedMarkers(live, command);
  const hidesReads =
    (toDataView(command).getUint16(COMMAND_OFFSET.flags, true) & MARK_FLAG.hidesReads) !== 0;
  const isHidingNew = hidesReads !== member.has(MEMBER_FLAG.hidesReads);
  const isDelivery = delivered > member.deliveredThrough;
  if (read > member.readThrough) {
    const point = readCompletedPoint(live, command) ?? derivePoint(live, read);
    if (point === undefined)
      return reject(
        context,
        createRejection('OVERLOADED', 'the marker was not saved: retry', { retryAfterMs: 1000 }),
      );
    advanceReadMarker(context, point, hidesReads);
  } else if (!isDelivery && !isHidingNew) return { conversation, answer: registerResult(context) };
  if (isDelivery) {
    recordMove(context, MARKER.delivered, delivered);
    member.deliveredThrough = delivered;
    member.deliveredTimeMs = context.nowMs;
  }
  if (hidesReads) clearHistory(live, MARKER.read);
  member.setFlag(MEMBER_FLAG.hidesReads, hidesReads);
  member.ownChangeIndex = context.index;
  // If read receipts are hidden, do not send anything to other users, because the timing of a push would reveal when
  // the message was read.
  const isSeen = (isDelivery || isHidingNew || !hidesReads) && !header.hasFrozen;
  // In a direct conversation, the peer sees the marker. In a group, authors only receive counts, and nothing else
  // changes.
  if (header.isDirect && isSeen) {
    header.lastIndex = context.index;
    live.markHeaderDirty();
  }
  live.markMemberDirty(member.slot);
  return {
    conversation,
    answer: registerResult(context),
    registers: [{ user: member.user.slice(), what: isSeen ? 'marks' : 'hiddenMarks' }],
  };
}

/**
 * Returns the range of rows (from, to] that must be read to complete the marker update, or undefined if the update does
 * not need to be completed.
 */
export function getMarkerScanRange(
  live: LiveConversation,
  command: Uint8Array,
): { readonly from: number; readonly to: number } | undefined {
  if (!seekReader(live, command)) return undefined;
  const { read } = readRequestedMarkers(live, command);
  const { member, sender } = live;
  if (read <= member.readThrough) return undefined;
  if (derivePoint(live, read) !== undefined) return { from: read, to: read };
  // If the member has not sent anything after the marker's row, that row alone would be enough. However, the member may
  // send a message while the rows are being read, so request all the rows if there are only a few.
  const ownIsKnown = sender.ref === 0 || sender.lastOwnSequence <= read;
  const isFar = read - member.readThrough > ROWS_ALWAYS_COUNTED;
  return { from: ownIsKnown && isFar ? read - 1 : member.readThrough, to: read };
}

/**
 * Counts the rows up to a marker in batches. The totals are absolute, so concurrent marker updates and new rows do not
 * affect them.
 */
export class MarkerTally {
  readonly #user: Uint8Array;
  /** The member's totals at the head, when the tally started. */
  readonly #sent: SentCounts;
  #point: MarkerPoint;
  /** Whether the tally accounts for every row, and therefore knows how many of them the member sent. */
  #isDense = true;

  constructor(user: Uint8Array, sent: SentCounts, start: MarkerPoint) {
    this.#sent = sent;
    this.#user = user;
    this.#point = start;
  }

  /** The totals up to and including the last row added. */
  get point(): MarkerPoint {
    return this.#point;
  }
  get isDense(): boolean {
    return this.#isDense;
  }

  /** Adds the next rows, oldest first. Only their fixed-size fields are needed. */
  add(rows: readonly Uint8Array[]): void {
    let { readThrough, ordinal, own, mentionAll, ownMentionAll } = this.#point;
    for (const bytes of rows) {
      const row = new RowView(bytes);
      if (row.sequence <= readThrough) continue;
      if (row.sequence !== readThrough + 1) this.#isDense = false;
      readThrough = row.sequence;
      ordinal = row.ordinal;
      mentionAll = row.mentionAllOrdinal;
      if (!this.#isOwn(row)) continue;
      own += 1;
      if (row.has(ROW_FLAG.mentionAll)) ownMentionAll += 1;
    }
    this.#point = { readThrough, ordinal, own, mentionAll, ownMentionAll };
  }

  skipTo(rows: readonly Uint8Array[]): void {
    this.add(rows);
    this.#point = { ...this.#point, ...this.#sent };
    this.#isDense = true;
  }

  subtract(rows: readonly Uint8Array[]): void {
    const sent = rows.map((bytes) => new RowView(bytes)).filter((row) => this.#isOwn(row));
    const toAll = sent.filter((row) => row.has(ROW_FLAG.mentionAll));
    const { own, ownMentionAll } = this.#point;
    this.#point = {
      ...this.#point,
      own: own - sent.length,
      ownMentionAll: ownMentionAll - toAll.length,
    };
  }

  #isOwn(row: RowView): boolean {
    return row.has(ROW_FLAG.countable) && isSameIdAt(row.bytes, ROW_AT.sender, this.#user, 0);
  }
}

/** Returns a tally that starts at the member's current marker, or undefined if the caller is not a member. */
export function startTally(live: LiveConversation, command: Uint8Array): MarkerTally | undefined {
  if (!seekReader(live, command)) return undefined;
  const { member } = live;
  return new MarkerTally(member.user.slice(), getSentCounts(live), {
    readThrough: member.readThrough,
    ordinal: member.ordinalAtRead,
    own: member.ownAtRead,
    mentionAll: member.mentionAllAtRead,
    ownMentionAll: member.ownMentionAllAtRead,
  });
}

/** Returns the command extended with the ordinals at its row, or the original command if it does not need to be completed. */
export function completeMarker(
  live: LiveConversation,
  command: Uint8Array,
  tally: MarkerTally | undefined,
): Uint8Array {
  if (!seekReader(live, command)) return command;
  const { read } = readRequestedMarkers(live, command);
  if (read <= live.member.readThrough) return command;
  const point = derivePoint(live, read) ?? computeTallyPoint(live, tally);
  // The state has changed since the rows were read. Leave the command incomplete; the client will resend the marker.
  if (point === undefined || point.readThrough > live.header.head) return command;
  const bytes = new Uint8Array(COMPLETED_BYTES);
  bytes.set(command.subarray(0, MARK_BYTES));
  const view = toDataView(bytes);
  writeU53(view, MARK_BYTES, point.readThrough);
  writeU53(view, MARK_BYTES + 8, point.ordinal);
  writeU53(view, MARK_BYTES + 16, point.own);
  writeU53(view, MARK_BYTES + 24, point.mentionAll);
  writeU53(view, MARK_BYTES + 32, point.ownMentionAll);
  return bytes;
}

function seekReader(live: LiveConversation, command: Uint8Array): boolean {
  if (!live.isCreated || !live.seekUser(command, COMMAND_OFFSET.caller) || !live.member.isPresent)
    return false;
  live.openSender(live.member.slot);
  return true;
}

/** Returns the requested markers, clamped to the current head or to the head at the time the command was completed. */
function readRequestedMarkers(
  live: LiveConversation,
  command: Uint8Array,
): { readonly delivered: number; readonly read: number } {
  const view = toDataView(command);
  const { head } = live.header;
  const limit = command.length === COMPLETED_BYTES ? readU53(view, MARK_BYTES) : head;
  const read = Math.min(readU53(view, COMMAND_HEADER_BYTES + 8), head, limit);
  const delivered = Math.min(readU53(view, COMMAND_HEADER_BYTES), head);
  return { read, delivered: Math.max(delivered, read) };
}

function readCompletedPoint(live: LiveConversation, command: Uint8Array): MarkerPoint | undefined {
  if (command.length !== COMPLETED_BYTES) return undefined;
  const view = toDataView(command);
  const readThrough = readU53(view, MARK_BYTES);
  const ordinal = readU53(view, MARK_BYTES + 8);
  invariant(
    readThrough <= live.header.head && ordinal <= live.header.ordinal,
    'marks.completed-by-what-exists',
    () => ({ readThrough, ordinal }),
  );
  return {
    readThrough,
    ordinal,
    own: readU53(view, MARK_BYTES + 16),
    mentionAll: readU53(view, MARK_BYTES + 24),
    ownMentionAll: readU53(view, MARK_BYTES + 32),
  };
}

/**
 * Derives the ordinals at a row without reading any rows. This works at the head, or when all rows since the read
 * marker are of the same kind.
 */
function derivePoint(live: LiveConversation, read: number): MarkerPoint | undefined {
  const { header, member, sender } = live;
  const { own, ownMentionAll } = getSentCounts(live);
  if (read === header.head)
    return {
      readThrough: read,
      ordinal: header.ordinal,
      own,
      mentionAll: header.mentionAllOrdinal,
      ownMentionAll,
    };
  const ownIsKnown =
    own === member.ownAtRead || (sender.ref !== 0 && sender.lastOwnSequence <= read);
  const mentionAllIsKnown = header.mentionAllOrdinal === member.mentionAllAtRead;
  if (!ownIsKnown || !mentionAllIsKnown) return undefined;
  const ordinal = deriveOrdinal(live, read);
  if (ordinal === undefined) return undefined;
  const mentionAll = header.mentionAllOrdinal;
  return { readThrough: read, ordinal, own, mentionAll, ownMentionAll };
}

/** Returns the ordinal at a row, provided that either all or none of the rows since the read marker are countable. */
function deriveOrdinal(live: LiveConversation, read: number): number | undefined {
  const { header, member } = live;
  const rows = header.head - member.readThrough;
  const counted = header.ordinal - member.ordinalAtRead;
  if (counted === rows) return member.ordinalAtRead + (read - member.readThrough);
  return counted === 0 ? header.ordinal : undefined;
}

/**
 * Returns the ordinals at a row, based on the tally. If the member has not sent anything after that row, the member's
 * own counts are taken from the current state.
 */
function computeTallyPoint(
  live: LiveConversation,
  tally: MarkerTally | undefined,
): MarkerPoint | undefined {
  if (tally === undefined) return undefined;
  const { point } = tally;
  // The tally is empty because the state has changed since the rows were read.
  if (point.readThrough <= live.member.readThrough) return undefined;
  const { sender } = live;
  const ownIsNow = sender.ref === 0 || sender.lastOwnSequence <= point.readThrough;
  if (ownIsNow) return { ...point, ...getSentCounts(live) };
  return tally.isDense ? point : undefined;
}

interface SentCounts {
  readonly own: number;
  readonly ownMentionAll: number;
}

function getSentCounts(live: LiveConversation): SentCounts {
  const { sender } = live;
  return sender.ref === 0
    ? { own: 0, ownMentionAll: 0 }
    : { own: sender.own, ownMentionAll: sender.ownMentionAll };
}

function advanceReadMarker(context: ApplyContext, point: MarkerPoint, isHidden: boolean): void {
  const { live } = context;
  const { member } = live;
  if (point.readThrough <= member.readThrough) return;
  live.mentions.drop(member.slot, point.readThrough);
  if (!isHidden) recordMove(context, MARKER.read, point.readThrough);
  member.readThrough = point.readThrough;
  member.readTimeMs = context.nowMs;
  member.ordinalAtRead = point.ordinal;
  member.ownAtRead = point.own;
  member.mentionAllAtRead = point.mentionAll;
  member.ownMentionAllAtRead = point.ownMentionAll;
  member.setFlag(MEMBER_FLAG.markedUnread, false);
}
