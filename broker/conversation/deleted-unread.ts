/**
 * Tracks messages that were deleted before all members had read them, so that the messages and their mentions no longer
 * count as unread. An unread count is the difference between two ordinals, and a delete does not change ordinals. The
 * header therefore lists the deleted messages, and the count excludes the ones after the member's read marker.
 *
 * The count of messages that mention everyone works the same way, so the list also holds the messages in which an edit
 * added or removed such a mention.
 *
 * A message stays in the list until all members have read past it. Limitation: the list holds only the latest 256 messages.
 * If a member has more unread deleted messages than that, the older ones still count as unread.
 */
import { ROW_FLAG, type RowView } from '../../core/commands/row.ts';
import type { ApplyContext } from './apply-context.ts';
import { DELETED_BYTES, type HeaderCursor } from './header.ts';
import type { MemberCursor } from './member.ts';
import { getMentions, type Overlay } from './overlay.ts';
import { readU48, writeU48 } from './packed.ts';

export const DELETED_UNREAD_MAX = 256;

/** These numbers are stored on disk. The last two require feature level `notificationRule`. */
const ENTRY = { deleted: 0, deletedMentionAll: 1, lostMentionAll: 2, gainedMentionAll: 3 } as const;

/** Records that the row's message was just deleted. `overlay` precedes the deletion. Moves the conversation's cursors. */
export function recordDeleted(context: ApplyContext, row: RowView, overlay: Overlay): void {
  const { mentions } = context.live;
  if (!row.has(ROW_FLAG.countable)) return;
  mentions.dropRow(getMentions(row, overlay).users, row.sequence);
  mentions.uncountHidden(row.sequence);
  if (overlay.mentions !== undefined) removeRowEntry(context, row);
  addEntry(context, row, row.has(ROW_FLAG.mentionAll) ? ENTRY.deletedMentionAll : ENTRY.deleted);
}

/** Records that an edit added or removed a countable row's mention of everyone. Moves the conversation's cursors. */
export function recordEditedMentionAll(
  context: ApplyContext,
  row: RowView,
  mentionsAll: boolean,
): void {
  context.live.mentions.setHiddenMentionAll(row.sequence, mentionsAll);
  if (mentionsAll === row.has(ROW_FLAG.mentionAll)) removeRowEntry(context, row);
  else addEntry(context, row, mentionsAll ? ENTRY.gainedMentionAll : ENTRY.lostMentionAll);
}

function addEntry(context: ApplyContext, row: RowView, kind: number): void {
  const { live } = context;
  const readers = findSlowestReaders(context);
  const sender = live.findSlot(row.sender, 0);
  pruneRead(context, readers);
  if (row.ordinal <= getOthersReadOrdinal(readers, sender)) return;
  const { header } = live;
  if (header.deletedCount === DELETED_UNREAD_MAX) removeEntry(context, 0);
  // Keep the list sorted by ordinal, because messages can be deleted in any order.
  let place = header.deletedCount;
  while (place > 0 && readOrdinal(header, place - 1) > row.ordinal) place--;
  live.spliceHeader(header.deletedOffset + place * DELETED_BYTES, 0, DELETED_BYTES);
  header.deletedCount += 1;
  const at = getEntryOffset(header, place);
  writeU48(header.view, at, row.ordinal);
  header.view.setUint32(at + 6, sender, true);
  header.view.setUint16(at + 10, kind, true);
}

/**
 * Returns the amounts to subtract from a member's counts of unread messages and of unread mentions of everyone. Edits can
 * make the second amount negative.
 */
export function countDeletedUnread(
  header: HeaderCursor,
  member: MemberCursor,
): { readonly messages: number; readonly mentionAlls: number } {
  let messages = 0;
  let mentionAlls = 0;
  for (let i = header.deletedCount - 1; i >= 0; i--) {
    if (readOrdinal(header, i) <= member.ordinalAtRead) break;
    const at = getEntryOffset(header, i);
    if (header.view.getUint32(at + 6, true) === member.slot) continue;
    const kind = header.view.getUint16(at + 10, true);
    if (kind === ENTRY.deleted || kind === ENTRY.deletedMentionAll) messages += 1;
    if (kind !== ENTRY.deleted) mentionAlls += kind === ENTRY.gainedMentionAll ? -1 : 1;
  }
  return { messages, mentionAlls };
}

interface SlowestReaders {
  /**
   * `slot` is the member whose read marker is furthest behind, and `ordinal` is the ordinal at that marker. `others` is
   * the ordinal for the next slowest reader.
   */
  readonly slot: number;
  readonly ordinal: number;
  readonly others: number;
}

function findSlowestReaders({ live }: ApplyContext): SlowestReaders {
  const { header, member } = live;
  const slots = header.slotCount;
  let slowest: SlowestReaders = { slot: -1, ordinal: header.ordinal, others: header.ordinal };
  for (let slot = 0; slot < slots; slot++) {
    live.seekMember(slot);
    const { isPresent, ordinalAtRead: ordinal } = member;
    if (!isPresent) continue;
    if (ordinal < slowest.ordinal) slowest = { slot, ordinal, others: slowest.ordinal };
    else if (ordinal < slowest.others) slowest = { ...slowest, others: ordinal };
  }
  return slowest;
}

/** Returns the highest ordinal that every member except the sender has read. */
function getOthersReadOrdinal({ slot, ordinal, others }: SlowestReaders, sender: number): number {
  return sender === slot ? others : ordinal;
}

/** Drops messages from the list once every member except the sender has read them. */
function pruneRead(context: ApplyContext, readers: SlowestReaders): void {
  const { header } = context.live;
  for (let i = header.deletedCount - 1; i >= 0; i--) {
    const sender = header.view.getUint32(getEntryOffset(header, i) + 6, true);
    if (readOrdinal(header, i) <= getOthersReadOrdinal(readers, sender)) removeEntry(context, i);
  }
}

function removeRowEntry(context: ApplyContext, row: RowView): void {
  const { header } = context.live;
  for (let i = header.deletedCount - 1; i >= 0; i--)
    if (readOrdinal(header, i) === row.ordinal) removeEntry(context, i);
}

function removeEntry({ live }: ApplyContext, i: number): void {
  const { header } = live;
  const offset = header.deletedOffset + i * DELETED_BYTES;
  live.spliceHeader(offset, DELETED_BYTES, 0);
  header.deletedCount -= 1;
}

function readOrdinal(header: HeaderCursor, i: number): number {
  return readU48(header.view, getEntryOffset(header, i));
}

function getEntryOffset(header: HeaderCursor, i: number): number {
  return header.at + header.deletedOffset + i * DELETED_BYTES;
}
