/**
 * The `notification-events` topic. For each new message, it reports every user who has not read the message and has
 * notifications enabled for it.
 */
import { encodeId } from '../../../core/ids.ts';
import { hex } from '../../../core/bytes.ts';
import { BODY_KIND, type BodyKind } from '../../../core/row.ts';
import type { Plain } from '../../../proto/codec.ts';
import type { LoggedAnswer, Notice } from '../../../proto/gen/parley/broker/v1/link_pb.ts';
import type { ConversationIds } from '../../accounts/applications/id-resolver.ts';
import { DEFAULT_SETTINGS } from '../../push/account-settings.ts';
import { getRelevance } from '../../push/relevance.ts';
import type { SourceEvent } from './contract.ts';
import { deriveEventId } from './event-id.ts';
import { readRows } from './log-events.ts';
import type { Conversations, NoticeQuery } from '../../../platform/broker-client/broker-queries.ts';

export const NOTIFICATION_TOPIC = 'notification-events';
export const NOTIFYING_ROWS: { readonly kinds: readonly BodyKind[] } = {
  kinds: [BODY_KIND.message, BODY_KIND.sealed],
};
const QUESTIONS_AT_ONCE = 256;

interface WantedMessages {
  readonly conversation: ConversationIds;
  readonly sequences: Set<number>;
}

export async function buildNotifications(
  shard: number,
  answer: Plain<LoggedAnswer>,
  conversations: Pick<Conversations, 'queryNotices'>,
  nowMs: number,
): Promise<readonly SourceEvent[]> {
  /** The messages on this page, by conversation. */
  const wanted = new Map<string, WantedMessages>();
  const questions: NoticeQuery[] = [];
  for (const { raw, row, conversation } of readRows(answer)) {
    const key = hex(raw);
    const known = wanted.get(key);
    if (known !== undefined) known.sequences.add(row.sequence);
    else {
      wanted.set(key, { conversation, sequences: new Set([row.sequence]) });
      questions.push({ conversation: raw, after: row.sequence - 1, sinceIndex: 0 });
    }
  }
  const events: SourceEvent[] = [];
  for (let offset = 0; offset < questions.length; ) {
    const some = questions.slice(offset, offset + QUESTIONS_AT_ONCE);
    const { notices, answered } = await conversations.queryNotices(shard, some);
    for (const notice of notices)
      events.push(...noticeToEvents(notice, wanted.get(hex(notice.conversation)), nowMs));
    offset += Math.max(1, answered);
  }
  return events;
}

function noticeToEvents(
  notice: Plain<Notice>,
  wanted: WantedMessages | undefined,
  nowMs: number,
): SourceEvent[] {
  const conversationId = encodeId('cnv', notice.conversation);
  return notice.messages.flatMap((message) =>
    notice.members.flatMap((member) => {
      const userId = encodeId('usr', member.user);
      const { sequence, timeMs, senderUserId, messageId } = message;
      // Limitation: this topic ignores account-wide settings and presence.
      const audience = { member, settings: DEFAULT_SETTINGS, isOnline: false };
      const { isMention, level, readThrough } = getRelevance(notice, message, audience, nowMs);
      const isWanted = level === 'all' || (level === 'mentions' && isMention);
      if (wanted?.sequences.has(sequence) !== true || senderUserId === userId) return [];
      if (readThrough >= sequence || !isWanted) return [];
      return [
        {
          eventId: deriveEventId(NOTIFICATION_TOPIC, userId, messageId),
          topic: NOTIFICATION_TOPIC,
          type: isMention ? 'mention' : 'message',
          key: userId,
          timeMs,
          conversation: wanted.conversation,
          data: { userId, conversationId, sequence: String(sequence), messageId, senderUserId },
        },
      ];
    }),
  );
}
