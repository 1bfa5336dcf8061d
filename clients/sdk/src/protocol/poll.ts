/** A poll. Build the message with `createPoll`. */
export interface Poll {
  /** At most 300 characters. */
  readonly question: string;
  /** 2 to 10 options of at most 100 characters. */
  readonly options: readonly string[];
  readonly multiple?: boolean;
}

/** Returns the reaction that votes for the option at this index. */
export function getVoteEmoji(index: number): string {
  return index === 9 ? '🔟' : `${index + 1}\ufe0f\u20e3`;
}

/** Returns the option index that a keycap emoji stands for, or -1. The variation selector is optional. */
export function parseVote(emoji: string): number {
  return emoji === '🔟' ? 9 : Number(/^(\d)\ufe0f?\u20e3$/.exec(emoji)?.[1] ?? 0) - 1;
}

/** Returns the index of the option that a reaction votes for, or -1. */
export function findVotedOption(poll: Poll | undefined, emoji: string): number {
  const index = parseVote(emoji);
  return index < (poll?.options.length ?? 0) ? index : -1;
}
