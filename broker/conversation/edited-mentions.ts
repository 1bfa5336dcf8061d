/**
 * Keeps mention counts equal to the current text of each message. A row holds the mentions that it was sent with, and its
 * overlay holds the current mentions if an edit changed them.
 */
import { sameBytes } from '../../core/bytes.ts';
import { SEND_FLAG, type SendView } from '../../core/commands/command.ts';
import { ROW_FLAG, type RowView } from '../../core/commands/row.ts';
import type { ApplyContext } from './apply-context.ts';
import { recordEditedMentionAll } from './deleted-unread.ts';
import { FEATURE_LEVEL } from './features.ts';
import { getMentions, type Mentions, type Overlay } from './overlay.ts';

export interface MentionChange {
  readonly before: Mentions;
  readonly after: Mentions;
}

/** Returns undefined if the edit keeps the mentions, or if it is replayed from a log in which edits could not change them. */
export function findMentionChange(
  { settings }: ApplyContext,
  edit: SendView,
  { row, overlay }: { readonly row: RowView; readonly overlay: Overlay },
): MentionChange | undefined {
  if (settings.featureLevel < FEATURE_LEVEL.notificationRule) return undefined;
  if (!edit.has(SEND_FLAG.replacesMentions)) return undefined;
  const before = getMentions(row, overlay);
  const after = {
    users: edit.mentions,
    all: row.has(ROW_FLAG.countable) && edit.has(SEND_FLAG.mentionAll),
  };
  const isSame = before.all === after.all && sameBytes(before.users, after.users);
  return isSame ? undefined : { before, after };
}

/** Updates the counts of the members who have not read the edited row. Moves the member cursor. */
export function recountMentions(
  context: ApplyContext,
  row: RowView,
  { before, after }: MentionChange,
): void {
  const { live } = context;
  const { sequence } = row;
  if (!row.has(ROW_FLAG.countable)) return;
  live.mentions.dropRow(before.users, sequence);
  if (before.all !== after.all) recordEditedMentionAll(context, row, after.all);
  // A message that mentions everyone already counts for each member.
  if (after.all) return;
  const seen = new Set([live.findSlot(row.sender, 0)]);
  for (let at = 0; at < after.users.length; at += 16) {
    if (!live.seekUser(after.users, at)) continue;
    const { slot, isPresent, readThrough } = live.member;
    if (seen.has(slot) || !isPresent || readThrough >= sequence) continue;
    seen.add(slot);
    if (live.mentions.listHidden(slot).every((hidden) => hidden.sequence !== sequence))
      live.mentions.add(slot, sequence);
  }
}
