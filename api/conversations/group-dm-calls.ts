/** Opens the group DM of a set of users. broker/conversation/group-dm.ts enforces its rules. */
import { EMPTY, sameBytes } from '../../core/bytes.ts';
import { COMMAND_KIND, type OpenGroupDmCommand } from '../../core/commands/command.ts';
import { encodeCommand } from '../../core/commands/command-codec.ts';
import { ParleyError } from '../../core/errors.ts';
import {
  deriveGroupDm,
  GROUP_DM_MEMBERS_MAX,
  GROUP_DM_MEMBERS_MIN,
  isGroupDmSize,
} from '../../core/rules/group-dm.ts';
import { encodeId, parseId } from '../../core/ids.ts';
import { truncateLine } from '../../core/truncate-line.ts';
import type { Plain } from '../../proto/codec.ts';
import type { OpenGroupDmRequest } from '../../proto/gen/parley/client/v1/conversations_pb.ts';
import type { Caller } from '../methods/caller.ts';
import { badField } from '../validation/field-errors.ts';
import type { Handlers, Reply } from '../routines/handler.ts';
import { NAME_CODE_POINTS_MAX } from '../validation/limits.ts';
import { callIdentity, perform, runCommand, type Routine } from '../routines/routine.ts';
import { requireKeys } from '../encryption/encryption-rules.ts';
import { getConversation, requireUsersExist } from './conversation-calls.ts';
import { countGroup, type SpamContext } from '../spam/outreach.ts';
import { parseUsers, unknownUserError } from '../methods/address.ts';

export const GROUP_DM_HANDLERS = {
  'Conversations.OpenGroupDm': openGroupDm,
} satisfies Partial<Handlers>;

type OpenReply = Reply<'Conversations.OpenGroupDm'>;

function* openGroupDm(
  request: Plain<OpenGroupDmRequest>,
  caller: Caller,
  context: SpamContext,
): Routine<OpenReply> {
  const others = parseUsers(request.userIds, 'userIds').filter(
    (user) => !sameBytes(user, caller.user),
  );
  const users = [caller.user, ...others];
  if (!isGroupDmSize(users.length))
    throw badField(
      'userIds',
      `must list ${GROUP_DM_MEMBERS_MIN - 1} to ${GROUP_DM_MEMBERS_MAX - 1} other users: use a direct conversation for fewer, or a group for more`,
    );
  const key = deriveGroupDm(users);
  yield* requireUsersExist(others, caller);
  const name = yield* joinNames(users, caller);
  const [blocked] = yield* perform({ ask: 'blocked', users: others, caller });
  let limited: ParleyError | undefined;
  try {
    if (blocked === undefined) yield* countGroup(key, others, caller, context);
  } catch (error) {
    if (!hasReason(error, 'MESSAGE_REFUSED')) throw error;
    // As with a block, the log still opens a group DM that was imported under another ID.
    limited = error;
  }
  const command: OpenGroupDmCommand = {
    ...{ kind: COMMAND_KIND.openGroupDm, timeMs: 0, key, caller: caller.user, users, name },
    ...{ isBlocked: (blocked ?? limited) !== undefined, hasKeys: false, alias: EMPTY },
  };
  try {
    return yield* openOrFollowAlias(command, caller);
  } catch (error) {
    if (limited !== undefined && hasReason(error, 'BLOCKED')) throw limited;
    if (blocked === undefined || !hasReason(error, 'BLOCKED')) throw error;
    throw new ParleyError('BLOCKED', error.message, { userId: encodeId('usr', blocked) });
  }
}

/** The name that the log stores. A client that does not list the members shows it. */
function* joinNames(users: readonly Uint8Array[], caller: Caller): Routine<string> {
  const ids = users.map((user) => encodeId('usr', user));
  const found = yield* callIdentity('Users.Search', { query: '', ids, pageSize: 0 }, caller);
  const names = ids.map((id) => {
    const user = found.users?.find(({ userId }) => userId === id);
    if (user === undefined || user.kind === 'deleted') throw unknownUserError(id);
    if (user.kind !== 'person' && user.kind !== 'bot')
      throw badField('userIds', `contains the ${user.kind} ${id}: list only users and bots`);
    return user.displayName || user.username;
  });
  return truncateLine(names.sort().join(', '), NAME_CODE_POINTS_MAX);
}

function* openOrFollowAlias(command: OpenGroupDmCommand, caller: Caller): Routine<OpenReply> {
  let alias: Uint8Array;
  try {
    return yield* open(command, caller);
  } catch (error) {
    if (!hasReason(error, 'CONVERSATION_UNKNOWN') || !('alias' in error.details)) throw error;
    alias = parseId('cnv', String(error.details['alias']), 'alias');
  }
  try {
    return yield* open({ ...command, key: alias }, caller);
  } catch (error) {
    if (!hasReason(error, 'CONVERSATION_UNKNOWN')) throw error;
  }
  // The imported conversation was deleted, or has other members.
  return yield* open({ ...command, alias }, caller);
}

function* open(command: OpenGroupDmCommand, caller: Caller): Routine<OpenReply> {
  try {
    const { replayed } = yield* runCommand(encodeCommand(command));
    return { response: yield* getConversation(command.key, caller), replayed };
  } catch (error) {
    if (command.hasKeys || !hasReason(error, 'ENCRYPTION_MISMATCH')) throw error;
  }
  yield* requireKeys(command.users, caller);
  return yield* open({ ...command, hasKeys: true }, caller);
}

function hasReason(error: unknown, reason: string): error is ParleyError {
  return error instanceof ParleyError && error.reason === reason;
}
