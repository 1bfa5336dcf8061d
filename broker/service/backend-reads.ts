/** Reads for the server-side API. They return data that clients must not see, such as a group's key. */
import { EMPTY } from '../../core/bytes.ts';
import { encodeId, splitRawIds } from '../../core/ids.ts';
import type { Fields, Plain } from '../../proto/codec.ts';
import type {
  DetailsAnswer,
  DetailsQuery,
  ThreadFollowers,
  UnreadAnswer,
  UnreadConversation,
  UnreadQuery,
} from '../../proto/gen/parley/broker/v1/link_pb.ts';
import type { ConversationView } from '../conversation/contract.ts';
import { decodeOverlay } from '../conversation/overlay.ts';
import { decodeThread, FOLLOW } from '../conversation/thread-state.ts';
import { unknownConversationError } from './access.ts';
import { PAGE_MAX, readRow } from './message-reads.ts';
import { requireServerCaller } from './mirror-reads.ts';
import type { ReadContext, ReadResult } from './read-context.ts';
import { toConversationFields } from './render.ts';

export async function readDetails(
  context: ReadContext,
  request: Plain<DetailsQuery>,
): Promise<ReadResult<DetailsAnswer>> {
  requireServerCaller(context);
  const { reads, caller } = context;
  const index = await reads.readIndex(reads.getShard(request.conversation));
  const threads: Plain<ThreadFollowers>[] = [];
  for (const root of request.threadRoots.slice(0, PAGE_MAX))
    threads.push(toFollowers((await readRow(reads, request.conversation, root))?.overlay));
  const view = await reads.loadConversation(request.conversation);
  if (view === undefined) throw unknownConversationError();
  const response = {
    conversation: toConversationFields(view, caller.user),
    key: view.application.key,
    restrictions: request.withRestrictions ? view.listRestrictions() : [],
    application: view.applicationId,
    founderUserIds: listFounders(view),
    deleted: view.isDeleted,
    removedUserIds: (request.withRemoved ? view.listRemoved() : []).map((user) =>
      encodeId('usr', user),
    ),
    threads,
  };
  return { response, index };
}

function toFollowers(overlay: Uint8Array = EMPTY): Plain<ThreadFollowers> {
  const members = [...decodeThread(decodeOverlay(overlay).thread).members.values()];
  const list = (state: number): string[] =>
    members.filter(({ follow }) => follow === state).map(({ user }) => encodeId('usr', user));
  return { followerUserIds: list(FOLLOW.on), unfollowerUserIds: list(FOLLOW.off) };
}

/** Returns the users of a direct conversation, or the creator of a group. */
export function listFounders(view: ConversationView): string[] {
  if (view.kind === 'group') return [encodeId('usr', view.creator)];
  const first = view.getUserAt(0);
  return [first, view.peer(first) ?? first].map((user) => encodeId('usr', user));
}

export async function readUnread(
  context: ReadContext,
  request: Plain<UnreadQuery>,
): Promise<ReadResult<UnreadAnswer>> {
  requireServerCaller(context);
  const index = await context.reads.readIndex(request.shard);
  const conversations: Fields<UnreadConversation>[] = [];
  await context.reads.loadConversations(splitRawIds(request.conversations), (_, view) => {
    const me = view?.me(request.user);
    if (view === undefined || me === undefined || me.unreadCount === 0) return;
    conversations.push({
      conversation: view.conversation.slice(),
      key: view.application.key,
      unreadCount: me.unreadCount,
      mentionCount: me.mentionCount,
      updateTimeMs: view.lastTimeMs,
    });
  });
  return { response: { conversations }, index };
}
