/** Applies the notification rules to one message and one member of a notice. */
import { sameBytes } from '../../core/bytes.ts';
import { encodeId } from '../../core/ids.ts';
import {
  findMention,
  resolveNotifyLevel,
  shouldNotify,
  type NotifyLevel,
} from '../../core/notification-rules.ts';
import type { Plain } from '../../proto/codec.ts';
import type { Notice, NoticeMember } from '../../proto/gen/parley/broker/v1/link_pb.ts';
import type { Message } from '../../proto/gen/parley/v1/types_pb.ts';
import type { AccountSettings } from './account-settings.ts';

interface Audience {
  readonly member: Plain<NoticeMember>;
  readonly settings: AccountSettings;
  readonly isOnline: boolean;
}

interface Relevance {
  readonly isMention: boolean;
  /** The level and the read marker that apply to this message, which differ for a thread reply. */
  readonly level: NotifyLevel;
  readonly readThrough: number;
}

/** Whether the message is a reply that does not appear in the conversation's main timeline. */
export function isThreadOnly({ content }: Plain<Message>): boolean {
  const body = content?.message ?? content?.sealed;
  return body !== undefined && body.threadRoot > 0 && !body.threadBroadcast;
}

export function getRelevance(
  notice: Plain<Notice>,
  message: Plain<Message>,
  { member, settings, isOnline }: Audience,
  nowMs: number,
): Relevance {
  const { kind, groupDm } = notice;
  const thread = getThreadPosition(notice, message, member.user);
  const isInThread = isThreadOnly(message);
  const mention = findMention(
    message.content?.message?.text ?? {},
    encodeId('usr', member.user),
    settings.keywords,
    isInThread,
  );
  const level = resolveNotifyLevel({ ...member, kind, groupDm }, settings.level, nowMs);
  const needsNoMention = shouldNotify(level, {
    isAddressed: thread.isFollowing,
    isThreadOnly: isInThread,
  });
  // A thread reply ignores the conversation's read marker, but must not reveal history that the member cannot read.
  const floor = isInThread ? member.historyFrom - 1 : member.readThrough;
  return {
    isMention: mention === 'here' ? isOnline : mention !== undefined,
    level: needsNoMention ? 'all' : level === 'none' ? 'none' : 'mentions',
    readThrough: Math.max(floor, thread.readThrough),
  };
}

/** Returns the marker that dismisses the message's push. For a reply, reading the conversation past it also counts. */
export function getReadMarker(
  notice: Plain<Notice>,
  message: Plain<Message>,
  member: Plain<NoticeMember>,
): number {
  return Math.max(
    member.readThrough,
    member.historyFrom - 1,
    getThreadPosition(notice, message, member.user).readThrough,
  );
}

/** Counts the conversation's unread messages that notify the member. The counters omit thread replies, so the minimum is 1. */
export function countNotifyingMessages(
  { kind, groupDm }: Plain<Notice>,
  { member, settings }: Omit<Audience, 'isOnline'>,
  nowMs: number,
): number {
  const level = resolveNotifyLevel({ ...member, kind, groupDm }, settings.level, nowMs);
  return Math.max(1, level === 'all' ? member.unreadCount : member.mentionCount);
}

/** Returns the user's state in the thread that the message replies in, if any. */
export function getThreadPosition(
  { threads }: Plain<Notice>,
  { content }: Plain<Message>,
  user: Uint8Array,
): { readonly isFollowing: boolean; readonly readThrough: number } {
  const root = (content?.message ?? content?.sealed)?.threadRoot;
  const thread = threads.find(({ threadRoot }) => threadRoot === root);
  const follower = thread?.followers.find((one) => sameBytes(one.user, user));
  const reader = follower ?? thread?.readers.find((one) => sameBytes(one.user, user));
  return { isFollowing: follower !== undefined, readThrough: reader?.readThrough ?? 0 };
}
