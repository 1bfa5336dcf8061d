/** The handlers for a user's unread counts and read markers. */
import { BUILT_IN } from '../../../core/rules/application.ts';
import { ParleyError, toParleyError } from '../../../core/errors.ts';
import { encodeId } from '../../../core/ids.ts';
import { checkCount } from '../../../api/validation/field-errors.ts';
import { encodeMarkerCommand } from '../../../api/conversations/mark-command.ts';
import { UNREADABLE } from '../../../api/routines/read-message.ts';
import type { Plain } from '../../../proto/codec.ts';
import type { UnreadConversation } from '../../../proto/gen/parley/broker/v1/link_pb.ts';
import { splitIntoChunks } from '../../../core/collections/chunks.ts';
import type { ServerCallContext, ServerHandlers } from './contract.ts';
import type { ConversationAccess } from './conversation-access.ts';
import type { ConversationStore } from './conversation-store.ts';
import { selectUnreadPage } from './pages.ts';
import { formatConversation, loadUser, type TargetUser } from './request-targets.ts';
import type { UserDirectory } from './user-directory.ts';

interface UnreadDependencies {
  readonly store: ConversationStore;
  readonly access: ConversationAccess;
  readonly users: UserDirectory;
}

const CHECKS_AT_ONCE = 32;

export function createUnreadHandlers(
  deps: UnreadDependencies,
): Pick<ServerHandlers, 'getUnreadCounts' | 'markRead'> {
  const { store, access, users } = deps;
  return {
    async getUnreadCounts(request, call) {
      const user = await loadUser(users, request.user, call);
      const unread = await listReachableUnread(deps, user, call);
      const { page, nextPageToken } = selectUnreadPage(unread, user.raw, request);
      return {
        nextPageToken,
        total: unread.reduce((sum, { unreadCount }) => sum + unreadCount, 0),
        conversations: page.map(({ conversation: raw, key, unreadCount, mentionCount }) => {
          const conversationId = encodeId('cnv', raw);
          const conversation = formatConversation({ key, conversationId });
          return { conversation, conversationId, unreadCount, mentionCount };
        }),
      };
    },
    async markRead(request, call) {
      call.requireScope('act_as');
      checkCount(request.sequence ?? 0, 'sequence');
      const { raw, details } = await access.open(request.conversation, call);
      const user = await loadUser(users, request.user, call);
      const through = Math.min(request.sequence ?? Infinity, details.conversation?.head ?? 0);
      await store
        .propose(encodeMarkerCommand(user.raw, raw, 0, through))
        .catch((thrown: unknown) => {
          if (!UNREADABLE.has(toParleyError(thrown).reason)) throw thrown;
          throw new ParleyError(
            'NOT_A_MEMBER',
            'the user is not a member of this conversation: add them with UpsertMembers',
          );
        });
      return {};
    },
  };
}

async function listReachableUnread(
  { store, access }: UnreadDependencies,
  user: TargetUser,
  { application }: ServerCallContext,
): Promise<Plain<UnreadConversation>[]> {
  const unread = await store.listUnread(user.raw);
  // Only staff, and the users of the tightened built-in application, can be members outside the token's reach.
  if (user.isAppUser && (application.id !== BUILT_IN || !application.isConfined)) return unread;
  const reachable: Plain<UnreadConversation>[] = [];
  for (const chunk of splitIntoChunks(unread, CHECKS_AT_ONCE)) {
    const found = await Promise.all(
      chunk.map(({ conversation }) => access.find(conversation, application)),
    );
    reachable.push(...chunk.filter((_, i) => found[i] !== undefined));
  }
  return reachable;
}
