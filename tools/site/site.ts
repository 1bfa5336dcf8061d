/**
 * Builds the site from all documents in docs/ and every repository file that they link to, so that all links work
 * offline. It uses classic scripts, including for the search index, because a page opened from disk cannot use `import`
 * or `fetch`.
 */
import {
  cpSync,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { dirname, join, posix } from 'node:path';
import { fileURLToPath } from 'node:url';
import { readProgramVersion } from '../../platform/system/version.ts';
import { renderLayout, buildMenu } from './layout.ts';
import { HOME, renderPage, toSitePath, type Page } from './page.ts';

export interface SitePaths {
  /** The repository root. */
  readonly root: string;
  readonly folder: string;
}

export interface BuiltSite {
  readonly pages: number;
  readonly deadLinks: readonly string[];
}

const HERE = fileURLToPath(new URL('.', import.meta.url));
const FONT = /url\("(@fontsource[^"]+)"\)/;
const UNLISTED = /^(\.|node_modules$|dist$)/;
/** In search results, the manual ranks above documents about server internals. */
const MANUAL =
  /^(docs\/(use|concepts|install|operate|administer|build|reference)\/.+|README|CHANGELOG)\.md$/;

export function buildSite({ root, folder }: SitePaths): BuiltSite {
  const { pages, deadLinks } = collectPages(root);
  const write = (place: string, text: string): void => {
    mkdirSync(dirname(join(folder, place)), { recursive: true });
    writeFileSync(join(folder, place), text);
  };
  const menu = buildMenu(readFileSync(join(root, HOME), 'utf8'));
  const version = readProgramVersion();
  for (const page of pages) write(toSitePath(page.source), renderLayout(page, { menu, version }));
  write('assets/site.css', buildStyles(root));
  write('assets/search.js', readFileSync(join(HERE, 'search.js'), 'utf8'));
  write(
    'assets/passages.js',
    `${loadSearchLibrary()}\n;window.passages = ${JSON.stringify(collectPassages(pages))};\n`,
  );
  cpSync(join(root, 'clients/web/public/icon.svg'), join(folder, 'assets/icon.svg'));
  cpSync(join(root, 'docs/images'), join(folder, 'images'), { recursive: true });
  return { pages: pages.length, deadLinks };
}

function collectPages(root: string): { readonly pages: Page[]; readonly deadLinks: string[] } {
  const documents = readdirSync(join(root, 'docs'), { recursive: true, encoding: 'utf8' });
  // Iterating over a set also visits items that are added during the iteration.
  const sources = new Set(
    documents.filter((name) => name.endsWith('.md')).map((name) => `docs/${name}`),
  );
  const pages: Page[] = [];
  const deadLinks: string[] = [];
  for (const source of sources) {
    const page = renderPage(source, loadMarkdown(root, source));
    pages.push(page);
    for (const target of page.targets)
      if (!target.startsWith('..') && existsSync(join(root, target))) sources.add(target);
      else deadLinks.push(`${source}: ${target}`);
  }
  return { pages, deadLinks };
}

/** Renders a directory as a listing, and any file other than a document as a code block. */
function loadMarkdown(root: string, source: string): string {
  const path = join(root, source);
  if (statSync(path).isDirectory()) {
    const names = readdirSync(path).filter((name) => !UNLISTED.test(name));
    const lines = names.map((name) => `- [${name}](${posix.basename(source)}/${name})`);
    return `# ${source}\n\n${lines.join('\n')}\n`;
  }
  const text = readFileSync(path, 'utf8');
  const fence = '~'.repeat(20);
  return source.endsWith('.md') ? text : `# ${source}\n\n${fence}\n${text.trimEnd()}\n${fence}\n`;
}

function collectPassages(pages: readonly Page[]): object[] {
  return pages
    .filter(({ source }) => source.endsWith('.md') && source !== HOME)
    .flatMap(({ source, title, passages }) =>
      passages.map(({ anchor, heading, text }) => ({
        url: anchor === '' ? toSitePath(source) : `${toSitePath(source)}#${anchor}`,
        page: title,
        heading,
        text,
        weight: MANUAL.test(source) ? 1 : 0.15,
      })),
    );
}

/** Uses the web client's colors and font. The font is inlined, because browsers may refuse to load one from disk. */
function buildStyles(root: string): string {
  const tokens = ['clients/web/src/styles/font.css', 'clients/react/src/styles/tokens.css']
    .map((path) => readFileSync(join(root, path), 'utf8'))
    .join('\n');
  const withFont = tokens.replace(FONT, (_, name: string) => {
    const file = new URL(import.meta.resolve(name));
    const license = readFileSync(new URL('../LICENSE', file), 'utf8');
    return `/* ${license}*/ url("data:font/woff2;base64,${readFileSync(file).toString('base64')}")`;
  });
  // It's fine if the font loads a little late, since that barely shifts the layout here.
  const own = readFileSync(join(HERE, 'site.css'), 'utf8');
  return `${withFont.replace('font-display: optional', 'font-display: block')}\n${own}`;
}

function loadSearchLibrary(): string {
  const entry = import.meta.resolve('minisearch');
  const license = readFileSync(new URL('../../LICENSE.txt', entry), 'utf8');
  const code = readFileSync(new URL('../umd/index.js', entry), 'utf8');
  return `/* MiniSearch\n${license}*/\n${code.replace(/^\/\/# sourceMappingURL.*$/m, '')}`;
}
