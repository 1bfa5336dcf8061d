/** Finds addresses without a scheme, such as www.example.org and mira@example.org. This file loads on demand. */
import { LinkifyIt } from 'linkify-it';
import type { LinkMatch } from '../../../../core/portable/markup/links.ts';

const SHORT = new LinkifyIt({ fuzzyLink: true, fuzzyEmail: true, maxLength: 2_048 });

export function findShortLinks(text: string): LinkMatch[] {
  if (!/[.@]/.test(text)) return [];
  return (SHORT.match(text) ?? [])
    .filter(
      ({ schema, index }) =>
        schema === '' || (schema === 'mailto:' && !text.startsWith(schema, index)),
    )
    .map(({ index, lastIndex, url }) => ({
      from: index,
      to: lastIndex,
      href: url.replace(/^http:/, 'https:'),
    }));
}
