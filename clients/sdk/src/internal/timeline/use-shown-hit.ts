/** Corrects the search result for the user's own unanswered call, whose stored text is written for the callee. */
import { parseCallMessage } from '../../../../../core/portable/messages/call-record.ts';
import type { FoundMessage } from '../../client-interface.ts';
import { useClient, useMe, useStore } from '../../react.ts';

/** A hit has only text. The message is loaded only if that text can belong to a missed call. */
const MISSED_TEXT = /^Missed (voice|video) call$/;

export function useShownHit(
  hit: FoundMessage,
  unanswered: (video: boolean) => string,
): FoundMessage {
  const client = useClient();
  const { conversationId, sequence, senderUserId, snippet, channelName } = hit;
  const isCandidate = useMe().userId === senderUserId && !channelName && MISSED_TEXT.test(snippet);
  const quote = useStore(
    isCandidate ? client.conversation(conversationId).quote(sequence) : undefined,
  );
  const call = quote && parseCallMessage(quote);
  return call?.event === 'missed'
    ? { ...hit, snippet: unanswered(call.video), highlights: [] }
    : hit;
}
