/**
 * The `notification-events` topic. For each new message, it reports every user who has not read the message and has
 * notifications enabled for it.
 */
import { encodeId, encodeUuid } from '../../../core/ids.ts';
import { BODY_KIND, type BodyKind } from '../../../core/commands/row.ts';
import type { Plain } from '../../../proto/codec.ts';
import type { LoggedAnswer, NoticeMember } from '../../../proto/gen/parley/broker/v1/link_pb.ts';
import type { ConversationIds } from '../../accounts/applications/id-resolver.ts';
import { DEFAULT_SETTINGS } from '../../push/account-settings.ts';
import { findListed, type FetchedMessage, type NoticeFetcher } from '../../push/notice-fetcher.ts';
import { getRelevance, isUnread } from '../../push/relevance.ts';
import type { SourceEvent } from './contract.ts';
import { deriveEventId } from './event-id.ts';
import { readRows } from './log-events.ts';
import type { NoticeQuery } from '../../../platform/broker-client/broker-queries.ts';

export const NOTIFICATION_TOPIC = 'notification-events';
export const NOTIFYING_ROWS: { readonly kinds: readonly BodyKind[] } = {
  kinds: [BODY_KIND.message, BODY_KIND.sealed],
};

interface WantedMessages {
  readonly conversation: ConversationIds;
  readonly sequences: number[];
  readonly flushTimesMs: number[];
}

export async function buildNotifications(
  shard: number,
  answer: Plain<LoggedAnswer>,
  notices: NoticeFetcher,
  nowMs: number,
): Promise<readonly SourceEvent[]> {
  /** The messages on this page, by conversation. */
  const wanted = new Map<string, WantedMessages>();
  const questions: NoticeQuery[] = [];
  for (const { raw, row, conversation, flushTimeMs } of readRows(answer)) {
    const key = encodeUuid(raw);
    const known = wanted.get(key);
    if (known !== undefined) {
      known.sequences.push(row.sequence);
      known.flushTimesMs.push(flushTimeMs);
    } else {
      wanted.set(key, { conversation, sequences: [row.sequence], flushTimesMs: [flushTimeMs] });
      questions.push({ conversation: raw, after: row.sequence - 1, sinceIndex: 0 });
    }
  }
  const events: SourceEvent[][] = [];
  for (const found of await notices.query(shard, questions)) {
    const own = wanted.get(found.conversation);
    if (own === undefined) continue;
    const omitted = await notices.fetchOmitted(found, own.sequences);
    for (const [i, sequence] of own.sequences.entries()) {
      const fetched = findListed(found, sequence) ?? omitted.get(sequence);
      const source = { conversation: own.conversation, flushTimeMs: own.flushTimesMs[i] ?? 0 };
      if (fetched) events.push(toEvents(fetched, found.notice.members, source, nowMs));
    }
  }
  return events.flat();
}

function toEvents(
  { found: { notice }, message }: FetchedMessage,
  members: readonly Plain<NoticeMember>[],
  source: Pick<SourceEvent, 'conversation' | 'flushTimeMs'>,
  nowMs: number,
): SourceEvent[] {
  const conversationId = encodeId('cnv', notice.conversation);
  const { sequence, timeMs, senderUserId, messageId } = message;
  return members.flatMap((member) => {
    const userId = encodeId('usr', member.user);
    if (senderUserId === userId || !isUnread(notice, message, member)) return [];
    // Limitation: this topic ignores account-wide settings and presence.
    const audience = { member, settings: DEFAULT_SETTINGS, isOnline: false };
    const { isMention, notifies } = getRelevance(notice, message, audience, nowMs);
    if (!notifies) return [];
    return {
      eventId: deriveEventId(NOTIFICATION_TOPIC, userId, messageId),
      topic: NOTIFICATION_TOPIC,
      type: isMention ? 'mention' : 'message',
      key: userId,
      timeMs,
      ...source,
      data: { userId, conversationId, sequence: String(sequence), messageId, senderUserId },
    };
  });
}
