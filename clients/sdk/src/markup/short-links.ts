/** Finds addresses without a scheme, such as www.example.org and mira@example.org. This file loads on demand. */
import { LinkifyIt } from 'linkify-it';
import { findLinkEnd, type LinkMatch } from '../../../../core/portable/markup/links.ts';

const SHORT = new LinkifyIt({ fuzzyLink: true, fuzzyEmail: true, maxLength: 2_048 });

export function findShortLinks(text: string): LinkMatch[] {
  if (!/[.@]/.test(text)) return [];
  return (SHORT.match(text) ?? [])
    .filter(
      ({ schema, index }) =>
        schema === '' || (schema === 'mailto:' && !text.startsWith(schema, index)),
    )
    .map(({ schema, index: from, raw, url }) => {
      if (schema !== '') return { from, to: from + raw.length, href: url };
      const address = raw.slice(0, findLinkEnd(raw, 0));
      return { from, to: from + address.length, href: `https://${address}` };
    });
}
