/**
 * A member's private registers for a conversation, visible only to that member. Each register is read as a whole, and
 * the last write wins.
 */
import type { SetMyStateCommand } from '../../core/commands/command.ts';
import { reject, registerResult, type ApplyContext } from './apply-context.ts';
import type { ApplyResult } from './contract.ts';
import { checkMembership } from './group.ts';
import { MEMBER_FLAG, type MemberCursor } from './member.ts';
import { U48_MAX } from './packed.ts';

export function applyMyState(context: ApplyContext, command: SetMyStateCommand): ApplyResult {
  const { live, conversation, index } = context;
  const stranger = checkMembership(context, command.caller);
  if (stranger !== undefined) return reject(context, stranger);
  const { member, header } = live;
  setFlags(member, command);
  if (command.notify !== undefined) member.notify = command.notify & 255;
  if (command.muteUntilMs !== undefined)
    member.muteUntilMs = Math.min(command.muteUntilMs, U48_MAX);
  if (command.clearedThrough !== undefined)
    member.clearedThrough = Math.max(
      member.clearedThrough,
      Math.min(command.clearedThrough, header.head),
    );
  const { slot } = member;
  if (command.clearedThrough !== undefined) live.mentions.dropHidden(slot, member.clearedThrough);
  live.seekMember(slot);
  member.ownChangeIndex = index;
  live.markMemberDirty(slot);
  return {
    conversation,
    answer: registerResult(context),
    registers: [{ user: member.user.slice(), what: 'settings' }],
  };
}

function setFlags(member: MemberCursor, command: SetMyStateCommand): void {
  const { archived, pinned, markedUnread } = command;
  if (archived !== undefined) member.setFlag(MEMBER_FLAG.archived, archived);
  if (pinned !== undefined) member.setFlag(MEMBER_FLAG.pinned, pinned);
  if (markedUnread !== undefined) member.setFlag(MEMBER_FLAG.markedUnread, markedUnread);
}
