/** Finds the members whom a thread reply notifies without a mention, by the rules of broker/conversation/threads.ts. */
import { ParleyError } from '../../core/errors.ts';
import { NO_ID } from '../../core/commands/command.ts';
import type { Caller } from '../methods/caller.ts';
import { readMessageAt } from '../routines/read-message.ts';
import { query, type Routine } from '../routines/routine.ts';

/** Omits the users who are already counted. */
export function* listThreadAudience(
  { conversation: key, conversationId }: { conversation: Uint8Array; conversationId: string },
  threadRoot: number,
  caller: Caller,
  isCounted: (userId: string) => boolean,
): Routine<string[]> {
  const root = yield* readMessageAt(key, threadRoot, caller);
  if (root === undefined) {
    // The log may not reject this reply, because the caller can hide the root, or join before the reply is applied.
    yield* query({ method: 'Conversations.Get', key, caller, request: { conversationId } });
    throw new ParleyError('MESSAGE_UNKNOWN', 'threadRoot is not a message that you can read');
  }
  const { threads } = yield* query({
    method: 'Link.Details',
    key,
    caller: { ...caller, user: NO_ID, device: NO_ID },
    request: { conversation: key, threadRoots: [threadRoot] },
  });
  const { followerUserIds = [], unfollowerUserIds = [] } = threads[0] ?? {};
  // The root's author and the users whom it mentions start to follow with the first reply.
  const entities = root.content?.message?.text?.entities ?? [];
  const mentioned = entities.flatMap(({ userId, userIds }) => [userId, ...userIds]);
  const audience = new Set([root.senderUserId, ...mentioned, ...followerUserIds]);
  for (const id of ['', ...unfollowerUserIds]) audience.delete(id);
  const userIds = [...audience].filter((id) => !isCounted(id));
  if (userIds.length === 0) return [];
  const request = { conversationId, userIds };
  const { members } = yield* query({ method: 'Link.Members', key, caller, request });
  return members.map(({ userId }) => userId);
}
