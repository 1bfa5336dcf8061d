/** Renders formatted text on one line without line prefixes, for previews, quotes and screen readers. */
import { divideClusters } from '../text/long-clusters.ts';
import { truncate } from '../text/text-cleanup.ts';
import { type Block, toBlocks, type FormattedText } from './blocks.ts';

export interface InlineSegment {
  readonly text: string;
  /** The mentioned user, or 'all' for everyone. */
  readonly mentions?: string;
}

const PREVIEW_CODE_POINTS_MAX = 500;
/** A list shows many previews at once, so each has a fraction of a message's budget. */
const PREVIEW_BUDGET = 150;

/** A row needs its segments on every render, for its label. */
const cache = new WeakMap<FormattedText, readonly InlineSegment[]>();

/** Returns the whole text. */
export function toInlineSegments(text: FormattedText): readonly InlineSegment[] {
  const segments = cache.get(text) ?? flattenBlocks(text);
  cache.set(text, segments);
  return segments;
}

/** Returns the start of the text, without parsing the rest. */
export function toPreviewSegments(text: FormattedText): readonly InlineSegment[] {
  const body = truncate(text.body, PREVIEW_CODE_POINTS_MAX, '…');
  return flattenBlocks({ ...text, body }, PREVIEW_BUDGET);
}

function flattenBlocks(text: FormattedText, budget?: number): readonly InlineSegment[] {
  if (text.entities === undefined || text.entities.length === 0)
    return [{ text: divideClusters(text.body) }];
  return toBlocks(text, budget).flatMap((block, i) => [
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
