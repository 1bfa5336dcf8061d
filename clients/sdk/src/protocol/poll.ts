import { parseVote } from '../../../../core/portable/messages/poll-votes.ts';

/** A poll. Build the message with `createPoll`. */
export interface Poll {
  /** At most 300 characters. */
  readonly question: string;
  /** 2 to 10 options of at most 100 characters. */
  readonly options: readonly string[];
  readonly multiple?: boolean;
}

/** Returns the index of the option that a reaction votes for, or -1. */
export function findVotedOption(poll: Poll | undefined, emoji: string): number {
  const index = parseVote(emoji) - 1;
  return index < (poll?.options.length ?? 0) ? index : -1;
}
