/** Group creation and closing, and authorization of group changes. */
import { sameBytes, utf8 } from '../../core/bytes.ts';
import type { CloseConversationCommand, CreateGroupCommand } from '../../core/command.ts';
import { ROLE } from '../../core/facts.ts';
import { groupConversationRaw } from '../../core/ids.ts';
import {
  appendFacts,
  committed,
  refusal,
  refused,
  unchanged,
  unknownConversation,
  type Applying,
  type Refusal,
} from './applying.ts';
import type { Applied, MembershipChange } from './contract.ts';
import { FEATURE_LEVEL } from './features.ts';
import { HEADER_FLAG, HEADER_KIND, settingsByte } from './header.ts';
import { membersMaxOf, unfit } from './sealed-rows.ts';

/** Limits the header size. Gateways limit a name to 100 code points, which take at most this many bytes. */
export const NAME_BYTES_MAX = 400;

/** Repeating a create request has no effect, even much later, because the group ID identifies the creator and the request. */
export function applyCreateGroup(applying: Applying, command: CreateGroupCommand): Applied {
  const { live, nowMs, conversation } = applying;
  const { caller, requestId } = command;
  if (!sameBytes(groupConversationRaw(caller, requestId), conversation))
    return refused(applying, refusal('BAD_ID', 'the conversation ID does not match this request'));
  if (live.isKnown) {
    const timeMs = live.header.createTimeMs;
    return { conversation, answer: { is: 'commit', sequence: 1, timeMs, replayed: true } };
  }
  // The creator of an imported group may no longer be a member, so the first member becomes the owner.
  const users = distinct(applying.isImported ? command.members : [caller, ...command.members]);
  // An import starts with an empty group if the owner joined later (applyImportedJoin).
  if (users.length === 0 && applying.settings.featureLevel < FEATURE_LEVEL.hardening)
    return refused(
      applying,
      refusal('BAD_FIELD', 'a group needs at least one member', { field: 'members' }),
    );
  const isSealed =
    command.isSealed === true && applying.settings.featureLevel >= FEATURE_LEVEL.sealed;
  const membersMax = membersMaxOf(applying.settings, isSealed);
  if (users.length > membersMax) return refused(applying, groupFull(membersMax));
  const name = utf8(command.name);
  if (name.length > NAME_BYTES_MAX) return refused(applying, badText('name'));
  if (isSealed && name.length > 0) return refused(applying, unfit());
  live.create(HEADER_KIND.group, nowMs);
  live.header.creator = caller;
  live.header.settings = settingsByte(command.settings);
  live.header.slowModeMs = command.settings.slowModeMs;
  if (isSealed) live.seal();
  live.setName(name);
  const facts = { is: 'created', name: command.name, users } as const;
  const { row, sequence } = appendFacts(applying, caller, facts);
  const members = users.map((user, i): MembershipChange => {
    const role = i === 0 ? ROLE.owner : ROLE.member;
    const inviterSlot = i === 0 ? -1 : 0;
    live.join(live.addSlot(user), { sequence, timeMs: nowMs, role, inviterSlot, historyFrom: 1 });
    return { user: user.slice(), joined: true, sequence };
  });
  return { conversation, answer: committed(applying, sequence), row, members };
}

export function applyClose(applying: Applying, command: CloseConversationCommand): Applied {
  const { live, conversation } = applying;
  const forbidden = forbidsChange(applying, command.caller, true);
  if (forbidden !== undefined && forbidden.reason !== 'CONVERSATION_CLOSED')
    return refused(applying, forbidden);
  const stale = staleVersion(applying, command);
  if (stale !== undefined) return refused(applying, stale);
  if (live.header.isClosed) return unchanged(applying);
  live.header.flags |= HEADER_FLAG.closed;
  const facts = { is: 'update', fields: ['closed'], name: '', closed: true } as const;
  const { row, sequence } = appendFacts(applying, command.caller, facts);
  return { conversation, answer: committed(applying, sequence), row, resourceChanged: true };
}

/**
 * Moves the member cursor to the caller. Returns the reason the caller may not change the group, or undefined if the
 * change is allowed.
 */
export function forbidsChange(
  applying: Applying,
  caller: Uint8Array,
  ownersOnly: boolean,
): Refusal | undefined {
  const stranger = forbidsAsStranger(applying, caller);
  if (stranger !== undefined) return stranger;
  const { header, member } = applying.live;
  if (header.isDirect) return refusal('ROLE_REQUIRED', 'a direct conversation cannot be changed');
  const may = member.role === ROLE.owner || (!ownersOnly && member.role === ROLE.admin);
  if (!may)
    return refusal(
      'ROLE_REQUIRED',
      ownersOnly ? 'only owners can do this' : 'only owners and admins can do this',
    );
  return header.isClosed ? refusal('CONVERSATION_CLOSED', 'the conversation is closed') : undefined;
}

/** Moves the member cursor to the caller. Rejects a caller who is not currently a member. */
export function forbidsAsStranger(applying: Applying, caller: Uint8Array): Refusal | undefined {
  const { live } = applying;
  if (!live.isCreated || !live.aimAt(caller)) return unknownConversation();
  return live.member.isPresent ? undefined : refusal('NOT_A_MEMBER', 'you are no longer a member');
}

/**
 * Rejects a change with a stale etag. Call this after the membership check, because the etag must not be revealed to
 * non-members. Call it before all other checks, because a stale change is rejected even if it would be a no-op.
 */
export function staleVersion(
  applying: Applying,
  command: { readonly ifVersion?: number },
): Refusal | undefined {
  const { ifVersion = 0 } = command;
  const { etag } = applying.live.header;
  if (ifVersion === 0 || ifVersion === etag) return undefined;
  return refusal('VERSION_CONFLICT', 'the conversation changed since it was read', {
    version: etag,
  });
}

export function groupFull(membersMax: number): Refusal {
  return refusal('GROUP_FULL', 'the group would have too many members', { membersMax });
}

/** Removes duplicate users, preserving order. */
export function distinct(users: readonly Uint8Array[]): Uint8Array[] {
  const seen = new Set<string>();
  return users.filter((user) => {
    const key = user.join();
    if (seen.has(key)) return false;
    seen.add(key);
    return true;
  });
}

export function badText(field: string): Refusal {
  return refusal('BAD_TEXT', `${field} is too long`, { field });
}
