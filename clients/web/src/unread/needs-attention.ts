import { type ConversationSummary, notifyLevel } from '@parley/sdk';

/** In a muted conversation, only a mention or the user's own mark needs attention. */
export function needsAttention(
  summary: Pick<
    ConversationSummary,
    'hasUnread' | 'hasMentions' | 'markedUnread' | 'notify' | 'muteUntilMs'
  >,
  nowMs: number,
): boolean {
  const { hasUnread, hasMentions, markedUnread } = summary;
  return hasMentions || markedUnread || (hasUnread && notifyLevel(summary, nowMs) === 'all');
}
