/** Converts the `markdown` of a send to formatted text. */
import { convertMarkdown, type NameResolver } from '../../core/markup/dialects.ts';
import type { FormattedText } from '../../core/markup/text-writer.ts';
import { isBlank } from '../../core/text-cleanup.ts';
import { checkMarkdown } from '../validation/text-rules.ts';

/** The text often comes from a language model, which must not be able to notify people by writing their names. */
const NO_NAMES: NameResolver = {
  getUserName: () => undefined,
  emoji: { resolve: () => undefined },
};

export function toFormattedText(markdown: string): FormattedText {
  const source = checkMarkdown(markdown);
  const text = convertMarkdown(source, NO_NAMES);
  // An answer that was stopped early can consist of markup alone.
  return isBlank(text.body) ? { body: source, entities: [] } : text;
}
