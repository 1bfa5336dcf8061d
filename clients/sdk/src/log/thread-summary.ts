/**
 * Pure functions that keep a root message's thread summary current. The summary has its own version, `threadAsOf`,
 * because the `changeSequence` of an encrypted message is local to the device.
 */
import type { LogRow, Message, UserId } from '../protocol/contract.ts';
import { mentionsByName } from '../../../../core/portable/messages/mention-entities.ts';
import type { ThreadFields, ThreadUpdate } from '../protocol/thread-contract.ts';

const PARTICIPANTS_MAX = 5;

export function pickThreadFields({ threadRoot, threadBroadcast }: ThreadFields = {}): ThreadFields {
  return threadRoot ? { threadRoot, ...(threadBroadcast === true && { threadBroadcast }) } : {};
}

/** Also works for a reply that is deleted or not decrypted yet. */
export function getThreadFields(message: Message): ThreadFields {
  const { content } = message;
  return pickThreadFields(content === undefined ? message : (content.message ?? content.sealed));
}

/** Whether the main timeline hides this reply. It shows a reply whose root precedes the first readable row. */
export function isHiddenReply(
  { threadRoot = 0, threadBroadcast }: ThreadFields,
  first: number,
): boolean {
  return !threadBroadcast && threadRoot >= first;
}

/** Ignores an update that is older than the root's summary. */
export function withSummary(
  root: Message,
  { thread = {}, head }: Omit<ThreadUpdate, 'root'>,
): Message {
  const { threadAsOf = 0 } = root;
  const isOlder =
    head === undefined
      ? (thread.lastSequence ?? 0) < (root.thread?.lastSequence ?? 0)
      : head < threadAsOf;
  return isOlder ? root : { ...root, thread, threadAsOf: head ?? threadAsOf };
}

/** Counts a live reply. If the user follows the thread, the server's exact state arrives after the row. */
export function applyReply(
  root: Message,
  row: LogRow,
  me: UserId,
  isSenderBlocked = false,
): Message {
  const { sequence, senderUserId = '', timeMs = 0 } = row;
  const { thread = {}, threadAsOf = 0 } = root;
  const { replyCount = 0, unreadCount = 0, lastSequence = 0, participantUserIds = [] } = thread;
  if (sequence <= Math.max(threadAsOf, lastSequence)) return root;
  const isMine = senderUserId === me;
  const following =
    thread.following === true ||
    isMine ||
    (lastSequence === 0 && root.senderUserId === me) ||
    (!isSenderBlocked && mentionsByName(row.body?.message?.text, me));
  return {
    ...root,
    threadAsOf: sequence,
    thread: {
      ...thread,
      replyCount: replyCount + 1,
      lastSequence: sequence,
      lastTimeMs: timeMs,
      participantUserIds: [...new Set([senderUserId, ...participantUserIds])].slice(
        0,
        PARTICIPANTS_MAX,
      ),
      following,
      unreadCount: unreadCount + Number(following && !isMine),
    },
  };
}
