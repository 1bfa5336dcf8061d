/** Lets a user join a channel without an invitation. A user who left can join again, but a removed or banned user cannot. */
import type { JoinChannelCommand } from '../../core/commands/command.ts';
import { ROLE } from '../../core/commands/facts.ts';
import {
  commitResult,
  createRejection,
  noopResult,
  reject,
  unknownConversationError,
  type ApplyContext,
  type Rejection,
} from './apply-context.ts';
import type { ApplyResult } from './contract.ts';
import { groupFullError } from './group.ts';
import { MEMBER_FLAG } from './member.ts';
import { appendMemberFact } from './membership.ts';
import { checkWritable } from './properties.ts';
import { isBanned } from './restrictions.ts';
import { getMembersMax } from './encrypted-rows.ts';

export function applyJoinChannel(
  context: ApplyContext,
  { caller, isAutomatic }: JoinChannelCommand,
): ApplyResult {
  const { live, conversation, nowMs: timeMs, settings } = context;
  const { header } = live;
  if (!live.isCreated || !header.isChannel || header.isClosed)
    return reject(context, unknownConversationError());
  const wasMember = live.seekUser(caller);
  if (wasMember && (live.member.isPresent || isAutomatic)) return noopResult(context);
  const forbidden = authorizeJoin(context, caller, wasMember);
  if (forbidden !== undefined) return reject(context, forbidden);
  const membersMax = getMembersMax(settings, header);
  if (header.memberCount >= membersMax) return reject(context, groupFullError(membersMax));
  // Only a former owner can reclaim a channel. Anyone else could take it over, hide it and delete its history.
  const reclaims = header.ownerCount === 0 && wasMember && live.member.role === ROLE.owner;
  const role = reclaims ? ROLE.owner : ROLE.member;
  const { row, sequence } = appendMemberFact(context, 'joined', {
    by: caller,
    role,
    users: [caller],
  });
  const known = live.findSlot(caller, 0);
  const joining = { sequence, timeMs, role, inviterSlot: -1, historyFrom: 1 };
  live.join(known < 0 ? live.addSlot(caller) : known, joining);
  const members = [{ user: caller.slice(), joined: true, sequence }];
  return { conversation, answer: commitResult(context, sequence), row, members };
}

function authorizeJoin(
  { live: { header, member }, isServerAdmin }: ApplyContext,
  caller: Uint8Array,
  wasMember: boolean,
): Rejection | undefined {
  if (isBanned(header, caller))
    return createRejection(
      'NOT_A_MEMBER',
      'you are banned from this channel: a moderator must lift the ban first',
    );
  // A server admin manages a channel as a member, and must be able to unarchive it.
  if (isServerAdmin) return undefined;
  if (wasMember && member.has(MEMBER_FLAG.removed))
    return createRejection(
      'NOT_A_MEMBER',
      'you were removed from this channel: a member must add or invite you',
    );
  // Only a member can become the owner who unarchives an abandoned channel.
  return header.ownerCount === 0 ? undefined : checkWritable(header);
}
