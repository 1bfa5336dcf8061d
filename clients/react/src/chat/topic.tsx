/** A conversation's topic, which is plain text whose URLs are links. */
import { Fragment, type ReactNode } from 'react';
import { findLinks } from '@parley/sdk/markup';
import { TextLink } from '../markup/text-link.tsx';
import { useShortLinks } from '../markup/use-short-links.ts';

export function Topic({ text }: { readonly text: string }): ReactNode {
  const links = findLinks(text, useShortLinks(text));
  return (
    <bdi title={text}>
      {text.slice(0, links[0]?.from)}
      {links.map(({ from, to, href }, i) => (
        <Fragment key={from}>
          <TextLink href={href} dir="auto">
            {text.slice(from, to)}
          </TextLink>
          {text.slice(to, links[i + 1]?.from)}
        </Fragment>
      ))}
    </bdi>
  );
}
