/** Chooses between the two forms of a Slack message. Its `blocks` are exact, and its `text` is a lossy copy or a summary. */
import { convertBlocks } from '../../../core/markup/attachments.ts';
import { convertMrkdwn, type NameResolver } from '../../../core/portable/markup/dialects.ts';
import type { FormattedText } from '../../../core/portable/markup/text-writer.ts';
import { getObjects, getString, type Json } from './json-fields.ts';

const LABELED = /<(?:[@#]|!subteam\^)(\w+)\|([^<>]+)>/g;
const KNOWN_ELEMENT = /^(?:rich_text\w*|text|user|channel|usergroup|broadcast|date|emoji)$/;
/** The levels below a block: a list, its items, and their elements. */
const RICH_TEXT_DEPTH = 3;

export function convertSlackText(
  text: string,
  blocks: readonly Json[],
  names: NameResolver,
): FormattedText {
  const isLossy =
    blocks.every((block) => block['type'] === 'rich_text') &&
    hasUnknownElement(blocks, RICH_TEXT_DEPTH);
  if (blocks.length === 0 || (isLossy && text !== '')) return convertMrkdwn(text, names);
  // Only `text` names the user groups, and the users and channels that the export lacks.
  const labels = new Map(Array.from(text.matchAll(LABELED), ([, key, label]) => [key, label]));
  const converted = convertBlocks({ blocks }, { ...names, getLabel: (key) => labels.get(key) });
  return converted.body.trim() === '' ? convertMrkdwn(text, names) : converted;
}

/** Finds an element that would be converted to nothing. */
function hasUnknownElement(elements: readonly Json[], depth: number): boolean {
  return elements.some((element) =>
    KNOWN_ELEMENT.test(getString(element, 'type'))
      ? depth > 0 && hasUnknownElement(getObjects(element, 'elements'), depth - 1)
      : ['text', 'url', 'value'].every((name) => getString(element, name) === ''),
  );
}
