/** Converts the members' history limits from sequences to the times that an export uses. */
import { encodeId } from '../../../core/ids.ts';
import type { ConversationPages } from '../../../platform/broker-client/broker-queries.ts';

interface LimitedMember {
  readonly historyFrom: number;
  readonly joinTimeMs: number;
}

const PAGE = 200;

/**
 * Returns a function that gives the time after which a member may read. That is the join time, unless a clock that was
 * ahead gave later times to earlier messages, which an import would then show to the member.
 */
export async function readHistoryLimits(
  pages: Pick<ConversationPages, 'messages'>,
  { raw, reader }: { readonly raw: Uint8Array; readonly reader: Uint8Array | undefined },
  members: readonly LimitedMember[],
): Promise<(member: LimitedMember) => number> {
  const conversationId = encodeId('cnv', raw);
  const through = members.reduce((most, { historyFrom }) => Math.max(most, historyFrom), 0);
  let last = { sequence: 0, timeMs: 0 };
  /** The last message before each correction of the clock. */
  const peaks: (typeof last)[] = [];
  while (last.sequence < through) {
    const request = { conversationId, after: last.sequence, limit: PAGE };
    const { messages } = await pages.messages(raw, request, reader);
    if (messages.length === 0) break;
    for (const { sequence, timeMs } of messages) {
      if (timeMs < last.timeMs) peaks.push(last);
      last = { sequence, timeMs };
    }
  }
  return ({ historyFrom, joinTimeMs }) =>
    peaks
      .filter(({ sequence }) => sequence < historyFrom)
      .reduce((latestMs, { timeMs }) => Math.max(latestMs, timeMs), joinTimeMs);
}
