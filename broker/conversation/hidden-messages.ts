/**
 * Messages that a member has hidden from their own view. They are stored in a per-member list (mentions.ts) rather than
 * as rows, so other members cannot see what is hidden. A hidden message no longer counts as unread.
 */
import type { HideMessageCommand } from '../../core/commands/command.ts';
import { isMessage, ROW_FLAG, RowView } from '../../core/commands/row.ts';
import {
  createRejection,
  reject,
  registerResult,
  type ApplyContext,
  type Rejection,
} from './apply-context.ts';
import type { ApplyResult } from './contract.ts';
import { checkMembership } from './group.ts';
import { decodeOverlay, getMentions, NO_OVERLAY } from './overlay.ts';

/**
 * Limitation: to hide more messages than this, a user can clear the history up to a given message, which works for any
 * number of messages.
 */
export const HIDDEN_MAX = 1000;

export function applyHide(
  context: ApplyContext,
  { caller, sequence }: HideMessageCommand,
): ApplyResult {
  const { live, conversation, index } = context;
  const row = checkMembership(context, caller) ?? resolveMessage(context, sequence);
  if ('is' in row) return reject(context, row);
  const { member, mentions } = live;
  const { slot } = member;
  const user = member.user.slice();
  const hidden = mentions.listHidden(slot);
  if (sequence > member.clearedThrough && !hidden.some((each) => each.sequence === sequence)) {
    if (hidden.length >= HIDDEN_MAX)
      return reject(
        context,
        createRejection(
          'QUOTA_EXCEEDED',
          `the limit of ${HIDDEN_MAX} hidden messages has been reached: clear the history instead`,
          {
            hiddenMax: HIDDEN_MAX,
          },
        ),
      );
    mentions.dropOne(slot, sequence);
    mentions.hide(slot, sequence, getRowCounts(context, row));
    live.seekMember(slot);
  }
  live.member.ownChangeIndex = index;
  live.markMemberDirty(slot);
  return {
    conversation,
    answer: registerResult(context),
    registers: [{ user, what: 'settings' }],
  };
}

function resolveMessage({ live, targets }: ApplyContext, sequence: number): RowView | Rejection {
  const isReadable = sequence >= live.firstReadable && sequence <= live.header.head;
  const target = isReadable ? targets.get(live.resident, sequence) : undefined;
  const row = target && new RowView(target.row);
  return row !== undefined && isMessage(row)
    ? row
    : createRejection('MESSAGE_UNKNOWN', 'message not found');
}

/** Returns the row's contribution to the member's counts, excluding anything that the deleted-message list already subtracts. */
function getRowCounts(
  { live, targets }: ApplyContext,
  row: RowView,
): { readonly message: boolean; readonly mentionAll: boolean } {
  const target = targets.get(live.resident, row.sequence);
  const overlay = target === undefined ? NO_OVERLAY : decodeOverlay(target.overlay);
  const message =
    row.has(ROW_FLAG.countable) &&
    !overlay.deleted &&
    live.findSlot(row.sender, 0) !== live.member.slot;
  return { message, mentionAll: message && getMentions(row, overlay).all };
}
