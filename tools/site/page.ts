/** Renders one document as HTML, and collects its link targets and searchable passages. */
import { posix } from 'node:path';
import { Parser } from 'htmlparser2';
import { Marked, type Token, type Tokens } from 'marked';

export interface Passage {
  /** Empty for the top of the page. */
  readonly anchor: string;
  readonly heading: string;
  readonly text: string;
}

export interface Page {
  /** The document's path in the repository. */
  readonly source: string;
  readonly title: string;
  readonly html: string;
  /** The second-level sections. */
  readonly sections: readonly Omit<Passage, 'text'>[];
  readonly passages: readonly Passage[];
  /** The repository paths that the document links to. */
  readonly targets: readonly string[];
}

export const HOME = 'docs/README.md';
const ELSEWHERE = /^([a-z]+:|#)/;
/** A table with rows longer than this does not fit on a phone, so it is shown as a list on small screens. */
const ROW_CHARS_MAX = 70;

/** Returns the site path of a repository file. */
export function toSitePath(source: string): string {
  if (source === HOME) return 'index.html';
  if (source.startsWith('docs/')) return `${source.slice(5).replace(/\.md$/, '')}.html`;
  return `source/${source.replace(/\.md$/, '')}.html`;
}

/** Returns the relative link from the page for `source` to a site path. */
export function getRelativeLink(source: string, place: string): string {
  return posix.relative(`/${posix.dirname(toSitePath(source))}`, `/${place}`);
}

export function escapeHtml(text: string): string {
  return text.replaceAll(/[&<>"]/g, (mark) => `&#${mark.charCodeAt(0)};`);
}

export function renderPage(source: string, markdown: string): Page {
  return new PageRenderer(source).render(markdown);
}

class PageRenderer {
  readonly #source: string;
  readonly #targets: string[] = [];
  readonly #sections: Omit<Passage, 'text'>[] = [];
  readonly #passages: { anchor: string; heading: string; text: string }[] = [];
  readonly #anchors = new Map<string, number>();
  /** Anything that looks like a tag in a document, such as <user>, is treated as text. */
  readonly #marked: Marked = new Marked({
    renderer: {
      html: ({ text }) => (text.startsWith('<!--') ? '' : escapeHtml(text)),
      table: (token): string => this.#renderTable(token),
    },
  });
  #section = { anchor: '', heading: '', text: '' };
  #title = '';

  constructor(source: string) {
    this.#source = source;
  }

  render(markdown: string): Page {
    const tokens = this.#marked.lexer(markdown);
    void this.#marked.walkTokens(tokens, (token) => {
      if (isLink(token)) token.href = this.#resolveLink(token.href);
      if (token.type === 'image')
        token.href = getRelativeLink(this.#source, `images/${posix.basename(String(token.href))}`);
    });
    const html = tokens.map((token) => this.#renderBlock(token)).join('');
    return {
      source: this.#source,
      title: this.#title || this.#source,
      html,
      sections: this.#sections,
      passages: this.#passages,
      targets: this.#targets,
    };
  }

  #resolveLink(href: string): string {
    if (ELSEWHERE.test(href)) return href;
    const [file = '', anchor] = href.split('#');
    const target = posix.join(posix.dirname(this.#source), file).replace(/\/$/, '');
    this.#targets.push(target);
    return `${getRelativeLink(this.#source, toSitePath(target))}${anchor === undefined ? '' : `#${anchor}`}`;
  }

  #renderBlock(token: Token): string {
    if (isHeading(token)) return this.#renderHeading(token);
    if (isTable(token)) return this.#renderTable(token);
    const html = this.#marked.parser([token]);
    this.#section.text = `${this.#section.text} ${extractText(html)}`.trim();
    // Horizontally scrolling blocks must be reachable by keyboard.
    return html.replaceAll('<pre>', '<pre tabindex="0">');
  }

  #renderHeading({ depth, tokens }: Tokens.Heading): string {
    const html = this.#renderInline(tokens);
    const heading = extractText(html);
    // Generate anchors as GitHub does, so that links work in both places.
    const anchor = this.#dedupeAnchor(
      heading
        .toLowerCase()
        .replaceAll(/[^\p{L}\p{N}\s_-]/gu, '')
        .replaceAll(' ', '-'),
    );
    if (depth === 1) this.#title ||= heading;
    if (depth === 2) this.#sections.push({ anchor, heading });
    this.#section = { anchor: depth === 1 ? '' : anchor, heading, text: '' };
    this.#passages.push(this.#section);
    return `<h${depth} id="${anchor}">${html}</h${depth}>\n`;
  }

  /** Indexes each row as its own passage, so that a search for a log line finds the exact row. */
  #renderTable({ header, rows }: Tokens.Table): string {
    const heads = header.map(({ tokens }) => this.#renderInline(tokens));
    let longest = 0;
    const body = rows.map((row) => {
      const cells = row.map(({ tokens }) => this.#renderInline(tokens));
      const text = cells.map(extractText).filter(Boolean).join(' · ');
      const anchor = this.#dedupeAnchor(`${this.#section.anchor}--row`);
      this.#passages.push({ anchor, heading: this.#section.heading, text });
      longest = Math.max(longest, text.length);
      const labelled = cells.map(
        (cell, i) => `<td data-label="${escapeHtml(extractText(heads[i] ?? ''))}">${cell}</td>`,
      );
      return `<tr id="${anchor}">${labelled.join('')}</tr>\n`;
    });
    const head = `<thead><tr>${heads.map((cell) => (cell === '' ? '<td></td>' : `<th>${cell}</th>`)).join('')}</tr></thead>`;
    const kind = longest > ROW_CHARS_MAX ? 'table wide' : 'table';
    return `<div class="${kind}" tabindex="0"><table>${heads.join('') === '' ? '' : head}<tbody>${body.join('')}</tbody></table></div>\n`;
  }

  #renderInline(tokens: Token[]): string {
    return this.#marked.Parser.parseInline(tokens, this.#marked.defaults);
  }

  #dedupeAnchor(name: string): string {
    const count = this.#anchors.get(name) ?? 0;
    this.#anchors.set(name, count + 1);
    return count === 0 ? name : `${name}-${count}`;
  }
}

function extractText(html: string): string {
  let text = '';
  new Parser({ ontext: (piece) => (text += piece) }).end(html);
  return text.replaceAll(/\s+/g, ' ').trim();
}

export function isLink(token: Token): token is Tokens.Link {
  return token.type === 'link';
}

export function isHeading(token: Token): token is Tokens.Heading {
  return token.type === 'heading';
}

function isTable(token: Token): token is Tokens.Table {
  return token.type === 'table';
}
