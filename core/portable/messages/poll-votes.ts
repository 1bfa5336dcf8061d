/** A vote is a reaction with the keycap emoji of an option's number. */
const NUMBERED_LINE = /^[ \t]*([1-9]\ufe0f?\u20e3|🔟).*/gmu;

/** Returns the option number, from 1 to 10, that a keycap emoji votes for, or 0 for any other reaction. */
export function parseVote(emoji: string): number {
  return emoji === '🔟' ? 10 : Number(/^([1-9])\ufe0f?\u20e3$/.exec(emoji)?.[1] ?? 0);
}

/** Returns the reaction that votes for the option at this index. */
export function getVoteEmoji(index: number): string {
  return index === 9 ? '🔟' : `${index + 1}\ufe0f\u20e3`;
}

/** Users of clients without polls vote by the numbers in the text, so each numbered line must have its option. */
export function isNumberedInOrder(body: string, options: readonly string[]): boolean {
  return [...body.matchAll(NUMBERED_LINE)].every(([line, keycap = '']) => {
    const option = options[parseVote(keycap) - 1];
    return option !== undefined && line.includes(/.*/.exec(option)?.[0] ?? '');
  });
}
