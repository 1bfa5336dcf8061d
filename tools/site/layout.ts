/** The layout around every page: search, the menu, and the page's table of contents. */
import { posix } from 'node:path';
import { marked } from 'marked';
import {
  escapeHtml,
  HOME,
  isHeading,
  isLink,
  toSitePath,
  getRelativeLink,
  type Page,
} from './page.ts';

export interface MenuGroup {
  readonly title: string;
  readonly entries: { readonly title: string; readonly source: string }[];
}

interface Layout {
  readonly menu: readonly MenuGroup[];
  readonly version: string;
}

/** Builds the menu from the home page's headings and the links under each. */
export function buildMenu(home: string): MenuGroup[] {
  const menu: MenuGroup[] = [];
  void marked.walkTokens(marked.lexer(home), (token) => {
    if (isHeading(token) && token.depth === 2) menu.push({ title: token.text, entries: [] });
    if (isLink(token))
      menu
        .at(-1)
        ?.entries.push({ title: token.text, source: posix.join(posix.dirname(HOME), token.href) });
  });
  return menu;
}

export function renderLayout(page: Page, { menu, version }: Layout): string {
  const to = (place: string): string => getRelativeLink(page.source, place);
  const isHome = page.source === HOME;
  return `<!doctype html>
<html lang="en">
<head>
<meta charset="utf-8">
<meta name="viewport" content="width=device-width, initial-scale=1">
<title>${escapeHtml(page.title)}${isHome ? '' : ' · Parley'}</title>
<link rel="icon" href="${to('assets/icon.svg')}">
<link rel="stylesheet" href="${to('assets/site.css')}">
<script defer src="${to('assets/search.js')}"></script>
</head>
<body>
<a class="skip" href="#page-text">Skip to content</a>
<header>
<a class="brand" href="${to('index.html')}"><img src="${to('assets/icon.svg')}" alt="" width="30" height="30"><b>Parley</b><span>${version}</span></a>
<form role="search" hidden>
<input type="search" placeholder="Search" aria-label="Search the documentation" autocomplete="off" autocapitalize="off" spellcheck="false"><kbd aria-hidden="true">/</kbd>
<div class="found" hidden><p role="status"></p><ol></ol></div>
</form>
<button type="button" popovertarget="page-menu">Menu</button>
</header>
<div class="panes">
<nav id="page-menu" popover aria-label="Pages">${menu.map((group) => renderMenuGroup(group, page)).join('')}</nav>
<main id="page-text"${isHome ? ' class="home"' : ''}>
${page.html}</main>
${isHome ? '' : renderSections(page)}
</div>
</body>
</html>
`;
}

function renderMenuGroup({ title, entries }: MenuGroup, page: Page): string {
  const items = entries.map(({ title: name, source }) => {
    const current = source === page.source ? ' aria-current="page"' : '';
    return `<li><a href="${getRelativeLink(page.source, toSitePath(source))}"${current}>${escapeHtml(name)}</a></li>`;
  });
  return `<p>${escapeHtml(title)}</p><ul>${items.join('')}</ul>\n`;
}

function renderSections({ sections }: Page): string {
  if (sections.length < 2) return '';
  const items = sections.map(
    ({ anchor, heading }) => `<li><a href="#${anchor}">${escapeHtml(heading)}</a></li>`,
  );
  return `<nav class="sections" aria-label="On this page"><p>On this page</p><ul>${items.join('')}</ul></nav>`;
}
