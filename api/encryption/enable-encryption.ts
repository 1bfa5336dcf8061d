/** Enables end-to-end encryption in an existing conversation, after running the checks that the log cannot perform. */
import { COMMAND_KIND } from '../../core/commands/command.ts';
import { encodeCommand } from '../../core/commands/command-codec.ts';
import { ParleyError } from '../../core/errors.ts';
import { encodeId, parseId } from '../../core/ids.ts';
import type { Plain } from '../../proto/codec.ts';
import type {
  ListMembersResponse,
  UpdateConversationRequest,
} from '../../proto/gen/parley/client/v1/conversations_pb.ts';
import type { Conversation } from '../../proto/gen/parley/v1/types_pb.ts';
import type { Caller, Commit } from '../methods/caller.ts';
import { requireKeys, findNonRegularUsers } from './encryption-rules.ts';
import { badField } from '../validation/field-errors.ts';
import { runCommand, query, type Routine } from '../routines/routine.ts';
import { readConversation } from '../routines/read-conversation.ts';

/** The limit from broker/conversation/encrypted-rows.ts. The log rejects larger groups. */
const ENCRYPTED_MEMBERS_MAX = 350;
const PAGE_SIZE = 200;

export function* enableEncryption(
  request: Plain<UpdateConversationRequest>,
  { key, ifVersion }: { readonly key: Uint8Array; readonly ifVersion: number },
  caller: Caller,
): Routine<Commit> {
  if (request.updateMask.some((field) => field !== 'encryption'))
    throw badField('updateMask', 'contains encryption and other fields: change them separately');
  if (request.conversation?.encryption !== 'mls')
    throw badField('conversation.encryption', 'must be mls: encryption cannot be turned off');
  const conversation = yield* readConversation(key, caller);
  if (conversation.encryption !== 'mls') yield* checkMembers(key, conversation, caller);
  const kind = COMMAND_KIND.updateConversation;
  return yield* runCommand(
    encodeCommand({ kind, timeMs: 0, key, caller: caller.user, ifVersion, encrypt: true }),
  );
}

/**
 * If even one member has no keys, nobody can send messages, because it would be impossible to create a commit that adds
 * that member.
 */
function* checkMembers(
  key: Uint8Array,
  { kind, groupDm, peerUserId, memberCount, me }: Plain<Conversation>,
  caller: Caller,
): Routine<void> {
  if (kind === 'direct') {
    const users = [caller.user, parseId('usr', peerUserId, 'peerUserId')];
    const [bot] = yield* findNonRegularUsers(users, caller);
    if (bot !== undefined)
      throw new ParleyError(
        'ENCRYPTION_MISMATCH',
        'a direct conversation with a bot cannot be encrypted',
        { userId: bot.userId },
      );
    return yield* requireKeys(users, caller);
  }
  // In these two cases, the log rejects the command with the appropriate reason.
  const isAdmin = me?.role === 'owner' || me?.role === 'admin';
  if (!(isAdmin || groupDm) || memberCount > ENCRYPTED_MEMBERS_MAX) return;
  yield* requireKeys(yield* listMembers(key, caller), caller);
}

function* listMembers(key: Uint8Array, caller: Caller): Routine<Uint8Array[]> {
  const users: Uint8Array[] = [];
  let pageToken = '';
  do {
    const request = { conversationId: encodeId('cnv', key), pageSize: PAGE_SIZE, pageToken };
    const page: Plain<ListMembersResponse> = yield* query({
      method: 'Conversations.ListMembers',
      key,
      caller,
      request,
    });
    for (const { userId } of page.members) users.push(parseId('usr', userId, 'userId'));
    pageToken = page.nextPageToken;
  } while (pageToken !== '' && users.length <= ENCRYPTED_MEMBERS_MAX);
  return users;
}
