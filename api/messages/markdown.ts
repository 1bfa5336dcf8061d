/** Converts the `markdown` of a send to formatted text. */
import { convertCommonMark } from '../../core/portable/markup/commonmark.ts';
import type { FormattedText } from '../../core/portable/markup/text-writer.ts';
import { isBlank } from '../../core/portable/text/text-cleanup.ts';
import { checkMarkdown } from '../validation/text-rules.ts';

export function toFormattedText(markdown: string): FormattedText {
  const source = checkMarkdown(markdown);
  const text = convertCommonMark(source);
  // An answer that was stopped early can consist of markup alone.
  return isBlank(text.body) ? { body: source, entities: [] } : text;
}
