/** Applies the notification rules to one message and one member of a notice. */
import { sameBytes } from '../../core/bytes.ts';
import { encodeId } from '../../core/ids.ts';
import { getMentionText } from '../../core/portable/messages/mention-entities.ts';
import {
  findMention,
  isReadOnScreen,
  resolveNotifyLevel,
  shouldNotify,
  type NotifyLevel,
} from '../../core/portable/messages/notification-rules.ts';
import { isThreadOnly } from '../../core/portable/messages/thread-only.ts';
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
  /** Whether the message is a mention, or a reply in a thread that the member follows. */
  readonly isAddressed: boolean;
  /** Whether the conversation's mention count includes the message. */
  readonly isCountedMention: boolean;
  /** The level that applies to this message, which differs for a thread reply. */
  readonly level: NotifyLevel;
  readonly notifies: boolean;
}

export function hasMentionEntity({ content }: Plain<Message>): boolean {
  return getMentionText(content).entities?.some(({ type }) => type?.startsWith('mention')) === true;
}

export function getRelevance(
  notice: Plain<Notice>,
  message: Plain<Message>,
  { member, settings, isOnline }: Audience,
  nowMs: number,
): Relevance {
  const { kind, groupDm } = notice;
  const thread = getThreadPosition(notice, getThreadRoot(message), member.user);
  const isInThread = isThreadOnly(message.content);
  const mention = findMention(
    getMentionText(message.content),
    encodeId('usr', member.user),
    settings.keywords,
    isInThread,
  );
  const level = resolveNotifyLevel({ ...member, kind, groupDm }, settings.level, nowMs);
  const needsNoMention = shouldNotify(level, {
    isAddressed: thread.isFollowing,
    isThreadOnly: isInThread,
  });
  const isMention = mention === 'here' ? isOnline : mention !== undefined;
  const isAddressed = isMention || thread.isFollowing;
  return {
    isMention,
    isAddressed,
    isCountedMention: mention === 'mention' && !isInThread,
    level: needsNoMention ? 'all' : level === 'none' ? 'none' : 'mentions',
    notifies: shouldNotify(level, { isAddressed, isThreadOnly: isInThread }),
  };
}

export function isReadable(member: Plain<NoticeMember> | undefined, sequence: number): boolean {
  return (
    member !== undefined && sequence >= member.historyFrom && !member.hidden.includes(sequence)
  );
}

/** Push, email and notification events all use this test. The timeline's marker covers a thread that the member cannot open. */
export function isUnread(
  notice: Plain<Notice>,
  message: Plain<Message>,
  member: Plain<NoticeMember>,
): boolean {
  const root = getThreadRoot(message);
  const thread = getThreadPosition(notice, root, member.user).readThrough;
  const markers = { timeline: member.readThrough, thread };
  return (
    isReadable(member, message.sequence) &&
    !isReadOnScreen(
      message.sequence,
      isThreadOnly(message.content) && isReadable(member, root),
      markers,
    )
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

/** Returns 0 unless the message is a reply. */
export function getThreadRoot({ content }: Plain<Message>): number {
  return (content?.message ?? content?.sealed)?.threadRoot ?? 0;
}

export function getThreadPosition(
  { threads }: Plain<Notice>,
  root: number,
  user: Uint8Array,
): { readonly isFollowing: boolean; readonly readThrough: number } {
  const thread = threads.find(({ threadRoot }) => threadRoot === root);
  const follower = thread?.followers.find((one) => sameBytes(one.user, user));
  const reader = follower ?? thread?.readers.find((one) => sameBytes(one.user, user));
  return { isFollowing: follower !== undefined, readThrough: reader?.readThrough ?? 0 };
}
