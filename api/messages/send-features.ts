/** Rejects a send that uses a feature that the sender's application has turned off. */
import type { ChatFeature } from '../../core/rules/permissions.ts';
import { getOptionCount } from '../../core/commands/poll-shape.ts';
import { parseVote } from '../../core/portable/messages/poll-votes.ts';
import type { Caller } from '../methods/caller.ts';
import type { Content } from '../methods/contract.ts';
import { requireChatFeature } from '../policy/disabled-features.ts';
import { getFeatureRules, type PolicyContext } from '../roles/confinement.ts';
import { readConversation } from '../routines/read-conversation.ts';
import type { Routine } from '../routines/routine.ts';
import { readPollShape } from './poll.ts';
import type { PreparedSend } from './send.ts';

const IS_USED: Readonly<Record<ChatFeature, (content: Content) => boolean>> = {
  edit: ({ edit }) => edit !== undefined,
  delete: (content) => content.delete !== undefined || getExpiryMs(content) > 0,
  reactions: ({ reaction }) => reaction !== undefined,
  threads: ({ message, sealed }) => ((message ?? sealed)?.threadRoot ?? 0) > 0,
  polls: ({ message }) => message?.poll !== undefined,
  pins: ({ pin }) => pin !== undefined,
  voice: ({ message, edit }) =>
    (message ?? edit?.message)?.attachments.some(({ waveform }) => waveform.length > 0) === true,
};

export function needsFeatureCheck(
  { content }: PreparedSend,
  caller: Caller,
  context: PolicyContext,
): boolean {
  if (content === undefined) return false;
  for (const { features } of getFeatureRules(caller, context))
    for (const feature of features) if (IS_USED[feature](content)) return true;
  return false;
}

export function* authorizeFeatures(
  send: PreparedSend,
  caller: Caller,
  context: PolicyContext,
  isNewDirect: boolean,
): Routine<void> {
  const { content } = send;
  if (content === undefined || !needsFeatureCheck(send, caller, context)) return;
  // This read also rejects a non-member, who must not learn whether a message is a poll.
  const { type, kind, messageTimerMs } = isNewDirect
    ? { type: '', kind: 'direct', messageTimerMs: 0 }
    : yield* readConversation(send.conversation, caller);
  for (const feature of new Set(getFeatureRules(caller, context).flatMap((one) => one.features))) {
    if (!IS_USED[feature](content)) continue;
    if (feature === 'reactions' && (yield* isVote(send, caller))) continue;
    const isExpiry = feature === 'delete' && content.delete === undefined;
    if (isExpiry && followsTimer(content, messageTimerMs)) continue;
    const action = isExpiry ? 'sending a message with its own expiry' : undefined;
    yield* requireChatFeature({ feature, action }, type || kind, caller, context);
  }
}

function getExpiryMs({ message, sealed }: Content): number {
  return (message ?? sealed)?.expireAfterMs ?? 0;
}

/** Clients up to 0.7.0 copy the conversation's timer into each message. An encrypted edit has its message's remaining lifetime. */
function followsTimer(content: Content, timerMs: number): boolean {
  const mayBeEdit = content.sealed?.countable === false && content.sealed.threadRoot === 0;
  return timerMs > 0 && (mayBeEdit || getExpiryMs(content) >= timerMs);
}

function* isVote(send: PreparedSend, caller: Caller): Routine<boolean> {
  const option = parseVote(send.content?.reaction?.emoji ?? '');
  if (option === 0 || send.pollTarget === 0) return false;
  return option <= getOptionCount(yield* readPollShape(send, caller));
}
