/** Gives each paragraph of a message its own direction. */
import {
  findMajorityDirection,
  type TextDirection,
} from '../../../../core/portable/text/text-direction.ts';
import { type Block, isListItem } from './blocks.ts';
import type { Segment } from './segments.ts';

export interface DirectedBlock extends Block {
  readonly direction: TextDirection;
}

/** Each change of direction adds an element. Later paragraphs keep the last direction. */
const CHANGES_MAX = 100;
/** A line, with the line breaks before it. */
const PARAGRAPH = /\n*[^\n]+|\n+/g;
/** Latin words without punctuation read the same in both directions. */
const PLAIN_NAME = /^[a-z][\w ]*$/i;

/**
 * Splits text and quotes where their direction changes. `start` is the direction of the whole message. A paragraph
 * without words, and a list item that is only a name such as "Docker", continue the direction before them.
 */
export function splitByDirection(blocks: readonly Block[], start: TextDirection): DirectedBlock[] {
  if (start === 'auto') return blocks.map((block) => ({ ...block, direction: start }));
  let direction: TextDirection = start;
  let changes = 0;
  const read = (words: string): TextDirection => {
    const own = findMajorityDirection(words, direction);
    if (own !== direction && changes++ < CHANGES_MAX) direction = own;
    return direction;
  };
  return blocks.flatMap((block) => {
    const words = block.pieces.map(maskIsolated).join('');
    if (block.is === 'pre' || (isListItem(block) && PLAIN_NAME.test(words)))
      return { ...block, direction };
    if (block.is !== 'text' && block.is !== 'quote') return { ...block, direction: read(words) };
    const runs: { from: number; direction: TextDirection }[] = [];
    for (const { 0: paragraph, index } of words.matchAll(PARAGRAPH))
      if (read(paragraph) !== runs.at(-1)?.direction) runs.push({ from: index, direction });
    // A new block starts a line, so it drops one line break.
    return runs.map((run, i) => ({
      ...block,
      direction: run.direction,
      pieces: slicePieces(block.pieces, i && run.from + 1, runs[i + 1]?.from),
    }));
  });
}

/** Links, mentions and code have their own direction, and are not words of the sentence. */
function maskIsolated({ text, href, mentions, channel, styles }: Segment): string {
  const isIsolated = (href ?? mentions ?? channel) !== undefined || styles.includes('code');
  return isIsolated ? '.'.repeat(text.length) : text;
}

function slicePieces(pieces: readonly Segment[], from: number, to = Infinity): Segment[] {
  let end = 0;
  return pieces.flatMap((piece) => {
    const start = end;
    end += piece.text.length;
    const text = piece.text.slice(Math.max(0, from - start), Math.max(0, to - start));
    return text === '' ? [] : { ...piece, text };
  });
}
