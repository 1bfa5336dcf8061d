/**
 * Any member of the workspace can join a channel, so membership must not be enough to open it to an application's users.
 * The log enforces the same rule for guests, but it does not know which users belong to an application.
 */
import { sameBytes } from '../../core/bytes.ts';
import { ParleyError } from '../../core/errors.ts';
import { encodeId } from '../../core/ids.ts';
import type { Plain } from '../../proto/codec.ts';
import type { Conversation } from '../../proto/gen/parley/v1/types_pb.ts';
import type { Caller } from '../methods/caller.ts';
import { isAppUser, perform, type Routine } from '../routines/routine.ts';
import { isInGroup, readAsMember } from './delegated-access.ts';
import type { AddMembersCommand } from '../../core/commands/command.ts';
import { ROLE } from '../../core/commands/facts.ts';
import { isManager, managesAsServerAdmin, overrideRole } from '../roles/server-admins.ts';

/** `conversation` is the caller's view of it. Returns true if the caller acts as a server admin. */
export function* authorizeChannelAdd(
  conversation: Plain<Conversation>,
  { users, role }: Pick<AddMembersCommand, 'users' | 'role'>,
  caller: Caller,
): Routine<boolean> {
  if (!conversation.channel || !conversation.me?.role) return false;
  const appUsers = yield* perform({ ask: 'app-users', users: [caller.user, ...users] });
  if (appUsers.some((user) => sameBytes(user, caller.user)))
    throw new ParleyError(
      'SCOPE_REQUIRED',
      'an application manages this account, so it cannot add members to a channel: contact an owner or admin of the channel',
    );
  const mayAdd = conversation.settings?.add === 'all' && conversation.me.role === 'member';
  if (mayAdd && role === ROLE.member && appUsers.length === 0) return false;
  const userIds = users.map((user) => encodeId('usr', user));
  if (yield* overrideRole(conversation, caller, 'add-members', userIds)) return true;
  if (appUsers.length > 0 && !isManager(conversation))
    throw new ParleyError(
      'ROLE_REQUIRED',
      "only owners and admins can add an application's users to a channel",
    );
  return false;
}

export function* authorizeChannelInvite(
  key: Uint8Array,
  creator: Uint8Array,
  caller: Caller,
): Routine<void> {
  if (!(yield* isAppUser(caller))) return;
  const conversationId = encodeId('cnv', key);
  const conversation = yield* readAsMember(encodeId('usr', creator), conversationId, caller);
  // The log rejects the invitation of a former member.
  if (conversation?.channel !== true || isManager(conversation)) return;
  if (yield* managesAsServerAdmin(conversation, encodeId('usr', creator))) return;
  if (yield* isInGroup(caller.userId, conversationId, caller)) return;
  throw new ParleyError(
    'ROLE_REQUIRED',
    "this link does not admit an application's users: request a link from an owner or admin of the channel",
  );
}
