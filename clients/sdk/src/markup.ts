/** Parses what users type, and lays out formatted text for display. It needs no DOM. */
export { type Block, type FormattedText, isListItem, toBlocks } from './markup/blocks.ts';
export { EMOJI_NAME, EMOJI_RUN, type EmojiResolver } from './markup/emoji-syntax.ts';
export { toInlineSegments, toPlainLine } from './markup/inline.ts';
export { findLinks, type LinkFinder, toSafeHref } from '../../../core/portable/markup/links.ts';
export { divideClusters } from '../../../core/portable/text/long-clusters.ts';
export { foldMention as foldName } from '../../../core/portable/messages/mention-names.ts';
export { MENTION_START, parseMarkup, toMarkup } from './markup/markup.ts';
export type { MentionResolver, ParsedMarkup } from './markup/markup.ts';
export { LINE_MARKERS } from '../../../core/portable/markup/parser.ts';
export { type DirectedBlock, splitByDirection } from './markup/paragraphs.ts';
export type { Segment } from './markup/segments.ts';
