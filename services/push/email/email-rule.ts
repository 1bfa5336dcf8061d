/** The Email column of the notification rules (docs/concepts/notifications.md). */
import { isDirectMessage } from '../../../core/portable/messages/notification-rules.ts';
import type { Plain } from '../../../proto/codec.ts';
import type { Notice, NoticeMember } from '../../../proto/gen/parley/broker/v1/link_pb.ts';
import type { Message } from '../../../proto/gen/parley/v1/types_pb.ts';
import type { AccountSettings } from '../account-settings.ts';
import { getRelevance, isUnread } from '../relevance.ts';

/** Whether a message from another user is an unread DM or mention that notifies the member. */
export function isMissed(
  notice: Plain<Notice>,
  message: Plain<Message>,
  member: Plain<NoticeMember>,
  settings: AccountSettings,
): boolean {
  if (!isUnread(notice, message, member)) return false;
  const audience = { member, settings: { ...settings, keywords: [] }, isOnline: false };
  // A timed mute still covers the messages that arrived before it ended.
  const { level, isMention } = getRelevance(notice, message, audience, message.timeMs);
  return isMention ? level !== 'none' : level === 'all' && isDirectMessage(notice);
}
