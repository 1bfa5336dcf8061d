/**
 * The boundary between applications. A conversation belongs to its creator's application. Only that application's users
 * can join it, except that its backend can also add workspace accounts. Anything else appears not to exist.
 */
import { BUILT_IN, getApplication } from '../../core/rules/application.ts';
import { isZero } from '../../core/bytes.ts';
import { COMMAND_KIND, type Command } from '../../core/commands/command.ts';
import { encodeId } from '../../core/ids.ts';
import {
  createRejection,
  supportsApplications,
  unknownConversationError,
  type ApplyContext,
  type Rejection,
} from './apply-context.ts';
import { checkMembership } from './group.ts';
import { unknownInviteError } from './invite-commands.ts';

/** Checks any command except a send or a marker update. Moves the member cursor. */
export function checkBoundary(context: ApplyContext, command: Command): Rejection | undefined {
  if (!supportsApplications(context)) return undefined;
  const { live } = context;
  const { caller } = command;
  switch (command.kind) {
    // Erasure and blocking must also work in a deleted conversation.
    case COMMAND_KIND.trim:
    case COMMAND_KIND.forgetMember:
    case COMMAND_KIND.setBlock:
      return undefined;
    case COMMAND_KIND.createGroup:
      if (command.properties?.channel === true && getApplication(caller) !== BUILT_IN)
        return createRejection('ROLE_REQUIRED', 'an application has no channels: create a group');
      return checkCaller(context, caller) ?? checkUsers(caller, command.members);
    case COMMAND_KIND.openGroupDm:
      return checkCaller(context, caller) ?? checkUsers(caller, command.users);
    case COMMAND_KIND.addMembers:
      return checkCaller(context, caller) ?? checkNewMembers(context, caller, command.users);
    case COMMAND_KIND.createInvite:
      return isZero(command.target)
        ? undefined
        : checkNewMembers(context, caller, [command.target]);
    case COMMAND_KIND.acceptInvite: {
      const application = command.isGuest ? BUILT_IN : getApplication(caller);
      return live.isCreated && application !== getApplication(live.header.creator)
        ? unknownInviteError()
        : undefined;
    }
    case COMMAND_KIND.updateConversation:
      return live.isCreated || command.peer === undefined
        ? checkCaller(context, caller)
        : checkUsers(caller, [command.peer]);
    case COMMAND_KIND.upsertGroup:
      return checkBackend(context, caller, command.members);
    case COMMAND_KIND.manageMembers:
      return checkBackend(context, caller, command.change === 'added' ? command.users : []);
    case COMMAND_KIND.createDirect:
      // The direct conversation of two staff members belongs to the workspace.
      return command.users.some((user) => isSameApplication(caller, user))
        ? checkBackend(context, caller, command.users)
        : checkUsers(caller, command.users);
    case COMMAND_KIND.setLifecycle:
      return checkBackend(context, caller, []);
    default:
      return checkCaller(context, caller);
  }
}

/** Rejects a caller who needs no membership, such as a backend or an importer, in a foreign or deleted conversation. */
export function checkCaller(context: ApplyContext, caller: Uint8Array): Rejection | undefined {
  const { live, isImported } = context;
  if (!live.isCreated || !supportsApplications(context)) return undefined;
  const { isDeleted, creator } = live.header;
  const isAllowed = isDeleted
    ? !isImported && live.seekUser(caller)
    : isZero(caller) || isSameApplication(caller, creator) || live.seekUser(caller);
  return isAllowed ? undefined : unknownConversationError();
}

/** Checks the recipient of the first message in a direct conversation. */
export function checkPeer(
  context: ApplyContext,
  caller: Uint8Array,
  peer: Uint8Array,
): Rejection | undefined {
  return supportsApplications(context) && !isSameApplication(caller, peer)
    ? createRejection('USER_UNKNOWN', 'user not found')
    : undefined;
}

/** The server-side API checks that the workspace accounts among `added` are admitted staff. */
function checkBackend(
  { live }: ApplyContext,
  caller: Uint8Array,
  added: readonly Uint8Array[],
): Rejection | undefined {
  if (live.isCreated && !isSameApplication(caller, live.header.creator))
    return unknownConversationError();
  return checkUsers(
    caller,
    added.filter((user) => getApplication(user) !== BUILT_IN),
  );
}

function checkNewMembers(
  context: ApplyContext,
  caller: Uint8Array,
  users: readonly Uint8Array[],
): Rejection | undefined {
  const { live } = context;
  if (!live.isCreated) return undefined;
  const stranger = context.isImported ? undefined : checkMembership(context, caller);
  const absent = users.filter((user) => !(live.seekUser(user) && live.member.isPresent));
  return stranger ?? checkUsers(live.header.creator, absent);
}

function checkUsers(insider: Uint8Array, users: readonly Uint8Array[]): Rejection | undefined {
  const outsider = users.find((user) => !isSameApplication(insider, user));
  if (outsider === undefined) return undefined;
  const userId = encodeId('usr', outsider);
  return createRejection('USER_UNKNOWN', `user ${userId} not found`, { userId });
}

function isSameApplication(a: Uint8Array, b: Uint8Array): boolean {
  return getApplication(a) === getApplication(b);
}
