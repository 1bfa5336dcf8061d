/**
 * Messages that are hidden for a single member. They are stored in a per-member list (mentions.ts) rather than as rows,
 * so other members cannot see what is hidden. A hidden message no longer counts as unread.
 */
import type { HideMessageCommand } from '../../core/command.ts';
import { isMessage, ROW_FLAG, RowView } from '../../core/row.ts';
import { refusal, refused, registered, type Applying, type Refusal } from './applying.ts';
import type { Applied } from './contract.ts';
import { forbidsAsStranger } from './group.ts';
import { decodeOverlay } from './overlay.ts';

/** LIMIT: to hide more messages, a user can clear the history up to a given message, which hides any number of messages at once. */
export const HIDDEN_MAX = 1000;

export function applyHide(applying: Applying, { caller, sequence }: HideMessageCommand): Applied {
  const { live, conversation, index } = applying;
  const row = forbidsAsStranger(applying, caller) ?? messageAt(applying, sequence);
  if ('is' in row) return refused(applying, row);
  const { member, mentions } = live;
  const { slot } = member;
  const user = member.user.slice();
  const hidden = mentions.hidden(slot);
  if (sequence > member.clearedThrough && !hidden.some((each) => each.sequence === sequence)) {
    if (hidden.length >= HIDDEN_MAX)
      return refused(
        applying,
        refusal(
          'QUOTA_EXCEEDED',
          'the limit of hidden messages has been reached: clear the history instead',
          {
            hiddenMax: HIDDEN_MAX,
          },
        ),
      );
    mentions.dropOne(slot, sequence);
    mentions.hide(slot, sequence, countsOf(applying, row));
    live.aimMember(slot);
  }
  live.member.ownChangeIndex = index;
  live.memberChanged(slot);
  return {
    conversation,
    answer: registered(applying),
    registers: [{ user, what: 'settings' }],
  };
}

function messageAt({ live, targets }: Applying, sequence: number): RowView | Refusal {
  const isReadable = sequence >= live.firstReadable && sequence <= live.header.head;
  const target = isReadable ? targets.get(live.resident, sequence) : undefined;
  const row = target && new RowView(target.row);
  return row !== undefined && isMessage(row)
    ? row
    : refusal('MESSAGE_UNKNOWN', 'message not found');
}

/** Returns the row's contribution to the member's counts, excluding anything that the deleted-message list already subtracts. */
function countsOf(
  { live, targets }: Applying,
  row: RowView,
): { readonly message: boolean; readonly mentionAll: boolean } {
  const target = targets.get(live.resident, row.sequence);
  const isDeleted = target !== undefined && decodeOverlay(target.overlay).deleted;
  const message =
    row.has(ROW_FLAG.countable) && !isDeleted && live.slotOf(row.sender, 0) !== live.member.slot;
  return { message, mentionAll: message && row.has(ROW_FLAG.mentionAll) };
}
