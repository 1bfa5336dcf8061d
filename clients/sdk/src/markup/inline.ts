/** Renders formatted text on one line without line prefixes, for screen readers. */
import { divideClusters } from '../../../../core/portable/text/long-clusters.ts';
import { type Block, toBlocks, type FormattedText } from './blocks.ts';

export interface InlineSegment {
  readonly text: string;
  /** The mentioned user, or 'all' for everyone. */
  readonly mentions?: string;
}

/** A row needs its segments on every render, for its label. */
const cache = new WeakMap<FormattedText, readonly InlineSegment[]>();

/** Returns the whole text. */
export function toInlineSegments(text: FormattedText): readonly InlineSegment[] {
  const segments = cache.get(text) ?? flattenBlocks(text);
  cache.set(text, segments);
  return segments;
}

function flattenBlocks(text: FormattedText): readonly InlineSegment[] {
  if (text.entities === undefined || text.entities.length === 0)
    return [{ text: divideClusters(text.body) }];
  return toBlocks(text).flatMap((block, i) => [
    { text: (i > 0 ? ' ' : '') + getListPrefix(block) },
    ...block.pieces,
  ]);
}

/** `nameOf` returns a user's current name, or '' if it is not known locally. */
export function toPlainLine(text: FormattedText, nameOf: (userId: string) => string): string {
  const formatSegment = ({ text: written, mentions = 'all' }: InlineSegment): string => {
    const name = mentions === 'all' ? '' : nameOf(mentions);
    return name === '' ? written : `@${name}`;
  };
  return toInlineSegments(text).map(formatSegment).join('');
}

function getListPrefix({ is, mark = '' }: Block): string {
  if (is === 'bullet') return '• ';
  return is === 'number' ? `${mark} ` : '';
}
