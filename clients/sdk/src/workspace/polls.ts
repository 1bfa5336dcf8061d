/** Polls. Votes are keycap reactions, so they work in encrypted conversations and from clients without polls. */
import { getVoteEmoji } from '../../../../core/portable/messages/poll-votes.ts';
import type { Conversation } from '../conversation-interface.ts';
import type { Content, MessageRow } from '../message-interface.ts';
import type { Reactor, UserId } from '../protocol/contract.ts';
import { findVotedOption, type Poll } from '../protocol/poll.ts';

/** Returns the content to send. Its text lists the numbered options. */
export function createPoll(poll: Poll): Content {
  const options = poll.options.map((option, index) => `${getVoteEmoji(index)} ${option}`);
  return { poll, text: { body: [`📊 ${poll.question}`, ...options].join('\n') } };
}

/** Adds or withdraws a vote. In a single-choice poll, this also withdraws the user's other votes. */
export function setVote(
  conversation: Conversation,
  row: MessageRow,
  index: number,
  isOn: boolean,
): void {
  const poll = row.content?.poll;
  for (const { emoji, me } of row.reactions) {
    const voted = findVotedOption(poll, emoji);
    const isWithdrawn = voted === index ? !isOn : voted >= 0 && poll?.multiple !== true;
    if (me === true && isWithdrawn) conversation.react(row.key, emoji, false);
  }
  if (isOn) conversation.react(row.key, getVoteEmoji(index), true);
}

/**
 * Returns each option's voters, given the result of `conversation.reactors`. In a single-choice poll, a user with
 * several vote reactions counts only for the lowest-numbered option.
 */
export function tallyVotes(poll: Poll, reactors: readonly Reactor[]): UserId[][] {
  const voters = poll.options.map((): UserId[] => []);
  for (const { userId, emojis } of reactors) {
    const votes = emojis.map((emoji) => findVotedOption(poll, emoji)).filter((index) => index >= 0);
    for (const index of poll.multiple === true ? new Set(votes) : [Math.min(...votes)])
      voters[index]?.push(userId);
  }
  return voters;
}
