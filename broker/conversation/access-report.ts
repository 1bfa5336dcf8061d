/**
 * Reports how a command changed access, for the revocation log. It compares the state before and after the command, so
 * the commands themselves report nothing. A report does not change the state or the effects checksum.
 */
import { hex, sameBytes } from '../../core/bytes.ts';
import type { AccessChange, AccessKind, AccessRules } from '../../core/commands/access-changes.ts';
import { COMMAND_KIND, type Command } from '../../core/commands/command.ts';
import { ROLE } from '../../core/commands/facts.ts';
import { RowView } from '../../core/commands/row.ts';
import { encodeId } from '../../core/ids.ts';
import {
  isLowerRole,
  LOOSEST_RULES,
  pickChanged,
  pickStricter,
  readRules,
} from './access-rules.ts';
import { readApplicationData } from './application-data.ts';
import type { ApplyContext } from './apply-context.ts';
import type { ApplyResult, Restriction } from './contract.ts';
import { isExpiredOrUsedUp, readInvitations } from './invitations.ts';
import type { FormerMember } from './live-conversation.ts';
import { MEMBER_FLAG } from './member.ts';
import { findRestriction } from './restrictions.ts';

/** True if the kind can end access or give it back. Otherwise, the reason why a restore needs no report of it. */
type Decision = true | string;

const PRIVATE = "it changes only the caller's own view";
const INTERNAL = 'it does not change a conversation';

export const ACCESS_BY_COMMAND: Readonly<Record<keyof typeof COMMAND_KIND, Decision>> = {
  send: 'its body kind decides',
  mark: PRIVATE,
  createGroup: 'it adds only users who were never members',
  addMembers: true,
  removeMember: true,
  setRole: true,
  updateConversation: true,
  closeConversation: true,
  setMyState: PRIVATE,
  setBlock: 'the accounts database logs the block',
  trim: 'expiry and erasure run again after a restore, and other trims request a report',
  hideMessage: PRIVATE,
  createInvite: 'it replaces only an invitation that has ended',
  revokeInvite: true,
  acceptInvite: true,
  forgetMember: 'the accounts database logs the erasure',
  upsertGroup: true,
  manageMembers: true,
  restrictUser: true,
  createDirect: true,
  setLifecycle: true,
  joinChannel: true,
  updateThread: PRIVATE,
  openGroupDm: true,
  reapplyAccess: 'a second entry would defeat the undoing of the first',
  accountMembership: INTERNAL,
  accountSessionRevoked: 'the accounts database logs the revocation',
  accountForgotten: 'the accounts database logs the erasure',
  shardSettings: INTERNAL,
  consumed: INTERNAL,
  holds: 'the accounts database logs the hold',
  clusterMap: INTERNAL,
  split: INTERNAL,
  quarantine: 'a command that it retries is reported as usual',
};

const REPORTED: ReadonlySet<number> = new Set(
  Object.entries(ACCESS_BY_COMMAND).flatMap(([name, decision]) =>
    // oxlint-disable-next-line typescript/no-unsafe-type-assertion
    decision === true ? COMMAND_KIND[name as keyof typeof COMMAND_KIND] : [],
  ),
);

interface InviteState {
  readonly inviteId: string;
  readonly isUsable: boolean;
  readonly makerSlot: number;
  readonly target: Uint8Array;
}

interface StateBefore {
  readonly rules: AccessRules;
  readonly invites: readonly InviteState[];
  readonly restriction: Restriction | undefined;
}

/** Adds the report to the result of a send or trim that deleted a message. */
export function reportDeletion(context: ApplyContext, applied: ApplyResult): ApplyResult {
  const target = context.targets.get(context.live.resident, applied.overlay?.sequence ?? 0);
  if (target === undefined) return applied;
  const { sequence, timeMs, clientMessageId, sender } = new RowView(target.row);
  const message = { sequence, timeMs, clientMessageId: hex(clientMessageId) };
  return {
    ...applied,
    access: [{ kind: 'message.deleted', userId: encodeId('usr', sender), message }],
  };
}

/** Runs any command except a send or a marker update, and adds the report to its result. */
export function reportAccess(
  context: ApplyContext,
  command: Command,
  apply: () => ApplyResult,
): ApplyResult {
  const { live } = context;
  if (!REPORTED.has(command.kind) || !live.isCreated || live.header.isDeleted) return apply();
  const before = {
    rules: readRules(live.header),
    invites: listInvites(context),
    restriction:
      command.kind === COMMAND_KIND.restrictUser
        ? findRestriction(live.header, command.user)
        : undefined,
  };
  const formerMembers = live.watchMembers();
  const applied = apply();
  if (applied.answer.is === 'refused') return applied;
  const access = listChanges(context, command, before, formerMembers);
  return access.length === 0 ? applied : { ...applied, access };
}

function listChanges(
  context: ApplyContext,
  command: Command,
  before: StateBefore,
  formerMembers: readonly FormerMember[],
): readonly AccessChange[] {
  const { header } = context.live;
  if (header.isDeleted) return [{ kind: 'conversation.deleted' }];
  const invites = listInvites(context);
  // The step that revokes an invitation also removes its guests.
  if (command.kind === COMMAND_KIND.revokeInvite)
    return invites.length < before.invites.length
      ? [{ kind: 'invite.revoked', inviteId: encodeId('inv', command.invite) }]
      : [];
  const ended = before.invites.filter(
    ({ inviteId, isUsable }) =>
      isUsable && !invites.some((one) => one.inviteId === inviteId && one.isUsable),
  );
  const members = formerMembers.map((former) => describeMember(context, former, ended));
  if (command.kind === COMMAND_KIND.restrictUser)
    return describeRestriction(context, command.user, before.restriction, members[0]);
  if (command.kind === COMMAND_KIND.acceptInvite)
    return [
      ...members,
      ...ended.map(({ inviteId }) => ({ kind: 'invite.used_up', inviteId }) as const),
    ];
  // The step that removes a user from a direct conversation also closes it.
  if (header.isDirect && header.isClosed && members.length > 0) return members;
  return [...members, ...describeRules(pickChanged(readRules(header), before.rules))];
}

function listInvites({ live, clockMs }: ApplyContext): readonly InviteState[] {
  return readInvitations(live.header).map((invitation) => ({
    inviteId: encodeId('inv', invitation.id),
    isUsable: !isExpiredOrUsedUp(invitation, clockMs),
    makerSlot: invitation.makerSlot,
    target: invitation.target,
  }));
}

function describeMember(
  { live }: ApplyContext,
  former: FormerMember,
  ended: readonly InviteState[],
): AccessChange {
  live.seekMember(former.slot);
  const { user, role, isPresent, historyFrom } = live.member;
  const userId = encodeId('usr', user);
  if (!former.isPresent)
    return {
      kind: 'member.returned',
      ...{ userId, membership: 'returned', role, readsAll: historyFrom <= 1 },
    };
  const endedInviteIds = ended
    .filter(({ makerSlot, target }) => makerSlot === former.slot || sameBytes(target, user))
    .map(({ inviteId }) => inviteId);
  const shared = {
    userId,
    ...(former.role === ROLE.owner && { wasOwner: true as const }),
    ...(endedInviteIds.length > 0 && { endedInviteIds }),
  };
  if (isPresent) {
    const kind = isLowerRole(role, former.role) ? 'member.demoted' : 'member.promoted';
    return { kind, ...shared, role };
  }
  const membership = live.member.has(MEMBER_FLAG.removed) ? 'removed' : 'left';
  return { kind: `member.${membership}`, ...shared, membership };
}

/** A ban and its removal are one change, so that they are undone together. */
function describeRestriction(
  { live, clockMs }: ApplyContext,
  user: Uint8Array,
  before: Restriction | undefined,
  removal: AccessChange | undefined,
): readonly AccessChange[] {
  const { isBanned = false, mutedUntilMs = 0 } = findRestriction(live.header, user) ?? {};
  const changesBan = isBanned !== (before?.isBanned ?? false);
  const changesMute =
    Math.max(mutedUntilMs, clockMs) !== Math.max(before?.mutedUntilMs ?? 0, clockMs);
  if (!changesBan && !changesMute) return removal === undefined ? [] : [removal];
  let kind: AccessKind = 'member.unrestricted';
  if (changesMute && mutedUntilMs > clockMs) kind = 'member.muted';
  if (changesBan && isBanned) kind = 'member.banned';
  const changed = { ...(changesBan && { isBanned }), ...(changesMute && { mutedUntilMs }) };
  return [{ ...removal, kind, userId: encodeId('usr', user), ...changed, ...describeOrigin(live) }];
}

/** Only a conversation with a derived ID can be created again after a restore has lost it. */
function describeOrigin(live: ApplyContext['live']): Pick<AccessChange, 'origin'> {
  const { header } = live;
  if (!header.isDirect) return readApplicationData(header).key === '' ? {} : { origin: 'key' };
  // A third slot belongs to the system user.
  const userIds = Array.from({ length: Math.min(header.slotCount, 2) }, (_, slot) => {
    live.seekMember(slot);
    return encodeId('usr', live.member.user);
  });
  return { origin: userIds };
}

function describeRules(rules: Partial<AccessRules>): readonly AccessChange[] {
  if (Object.keys(rules).length === 0) return [];
  if (rules.closed === true) return [{ kind: 'conversation.closed', rules }];
  if (rules.channel === false) return [{ kind: 'conversation.made_private', rules }];
  const restricts = Object.keys(pickStricter(rules, LOOSEST_RULES)).length > 0;
  return [{ kind: restricts ? 'conversation.restricted' : 'conversation.unrestricted', rules }];
}
