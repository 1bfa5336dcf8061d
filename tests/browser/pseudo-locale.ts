/**
 * Checks the screens of an English test in a pseudo-locale, whose text is about a third longer.
 *
 * Each word of the catalogs gets an invisible marker. The page removes these as it renders, so that the test's selectors
 * still match, and remembers where they were. A check replaces the marked text, measures it and restores it. Every
 * unmarked word must be content, which came from the server or the keyboard, or part of a date or a unit.
 */
import assert from 'node:assert/strict';
import type { BrowserContext, Page } from 'playwright-core';
import { LANGUAGES } from '../../core/portable/i18n/languages.ts';
import { findClipped } from './clipped-text.ts';

interface Inspection {
  readonly markedCount: number;
  readonly unmarked: string[];
  readonly clipped: string[];
}

declare function reportTyped(text: string): void;

const WORD = /\p{Script=Latin}+\p{Ll}/gu;
/** The product and the output of `Intl`. */
const NOT_IN_CATALOGS =
  /^(Parley|[ap]m|at|[Tt]oday|[Yy]esterday|[Tt]omorrow|(second|minute|hour|day|week|month|year)s?)$/;
const DATE_WORDS = Array.from({ length: 12 }, (_, month) =>
  (['long', 'short'] as const).map((style) =>
    new Date(2024, month).toLocaleDateString('en-GB', { month: style, weekday: style }),
  ),
).join();
const LANGUAGE_NAMES = Object.values(LANGUAGES).map(({ name }) => name);

const installed = new WeakMap<BrowserContext, PseudoLocale>();

/** Checks the page if its context has a pseudo-locale. */
export async function checkPseudoLocale(page: Page, screen: string): Promise<void> {
  await installed.get(page.context())?.check(screen, [page]);
}

export class PseudoLocale {
  readonly #contexts: BrowserContext[] = [];
  readonly #content = new Set<string>(`${DATE_WORDS} Sep ${LANGUAGE_NAMES.join()}`.match(WORD));
  /** These map each text to a screen that shows it. */
  readonly #unmarked = new Map<string, string>();
  readonly #clipped = new Map<string, string>();
  #screenCount = 0;

  /** Call this before the context opens a page. */
  async install(context: BrowserContext): Promise<void> {
    installed.set(context, this);
    this.#contexts.push(context);
    const addText = (text: string): void => {
      for (const word of text.match(WORD) ?? []) this.#content.add(word);
    };
    const addValues = (json: string): void => addText(json.replace(/"\w+":|\\n/g, ' '));
    context.on('page', (page) =>
      page.on('websocket', (socket) =>
        socket.on('framereceived', ({ payload }) => addValues(String(payload))),
      ),
    );
    context.on('response', (response) => {
      // A navigation discards the response.
      if (/[/.]v1[/.]/.test(response.url()) && response.headers()['content-type']?.includes('json'))
        response.text().then(addValues, () => undefined);
    });
    await context.exposeFunction('reportTyped', addText);
    await context.addInitScript(`window.inspect = (${String(watchText)})(${String(findClipped)})`);
    await context.route(/\/assets\/(admin-)?language-en-/, async (route) => {
      const code = await (await fetch(route.request().url())).text();
      const url = `data:text/javascript,${encodeURIComponent(code)}`;
      const catalog = (await import(url)) as { default: object };
      const body = `export default ${JSON.stringify(catalog.default, markMessage)}`;
      await route.fulfill({ contentType: 'text/javascript', body });
    });
  }

  async check(
    screen: string,
    pages: Page[] = this.#contexts.flatMap((each) => each.pages()),
  ): Promise<void> {
    for (const page of pages) {
      // The console may stay in English, and pages that the server renders have no markers.
      if (page.url().includes('#/admin')) continue;
      const { markedCount, unmarked, clipped } =
        await page.evaluate<Inspection>('window.inspect()');
      if (markedCount === 0) continue;
      this.#screenCount++;
      const place = `${screen} at ${page.viewportSize()?.width} px`;
      for (const text of unmarked) this.#unmarked.set(text, place);
      for (const text of clipped) this.#clipped.set(text, place);
    }
  }

  listProblems(): string[] {
    assert.ok(this.#screenCount > 0, 'no screen had text from a catalog');
    const isUnknown = (word: string): boolean =>
      !this.#content.has(word) && !NOT_IN_CATALOGS.test(word);
    return [
      ...[...this.#unmarked]
        .filter(([text]) => text.match(WORD)?.some(isUnknown))
        .map(([text, place]) => `${place}: untranslated: ${text}`),
      ...[...this.#clipped].map(([text, place]) => `${place}: clipped: ${text}`),
    ];
  }
}

function markMessage(this: { readonly type?: unknown }, _key: string, value: unknown): unknown {
  // Some entries are language tags.
  if (typeof value !== 'string' || value === 'en') return value;
  // In a parsed message, only the elements of type 0 are text.
  const isSyntax = typeof this.type === 'number' && this.type !== 0;
  return isSyntax ? value : value.replace(/[a-z]+/gi, '$&\u2063');
}

/** Runs in the page. */
function watchText(listClipped: () => string[]): () => Inspection {
  const MARKED = /([a-z]+)\u2063/gi;
  /** The browser names the call devices. */
  const IGNORED = 'script, style, noscript, .call-devices option';
  const LABELS = ['aria-label', 'title', 'placeholder', 'alt'];
  const originals = new WeakMap<Node, string>();
  const strip = (text: string): string => text.replaceAll('\u2063', '');
  const accent = (letter: string): string =>
    'áƀçðéƒĝĥíĵķĺɱñóþǫŕšţúṽŵẋýž'
      .charAt(parseInt(letter, 36) - 10)
      .repeat(/[aeiou]/i.test(letter) ? 2 : 1);
  const listTexts = (node: Node): Node[] =>
    node instanceof Element
      ? [
          ...LABELS.flatMap((name) => node.getAttributeNode(name) ?? []),
          ...(node.matches(IGNORED) ? [] : [...node.childNodes].flatMap(listTexts)),
        ]
      : node instanceof Text
        ? [node]
        : [];
  new MutationObserver(() => {
    for (const node of listTexts(document.documentElement))
      if (node.nodeValue?.includes('\u2063')) {
        originals.set(node, node.nodeValue);
        node.nodeValue = strip(node.nodeValue);
      }
  }).observe(document, {
    subtree: true,
    childList: true,
    characterData: true,
    attributeFilter: LABELS,
  });
  const onInput = ({ target }: Event): void => {
    const { value, files } = target as HTMLInputElement;
    reportTyped([value, ...Array.from(files ?? [], ({ name }) => name)].join());
  };
  addEventListener('input', onInput, true);

  return () => {
    const texts = listTexts(document.body).map((node) => {
      const shown = node.nodeValue ?? '';
      const original = originals.get(node) ?? '';
      return { node, shown, text: strip(original) === shown ? original : shown };
    });
    const marked = texts.filter(({ shown, text }) => shown !== text);
    for (const { node, text } of marked)
      node.nodeValue = text.replace(MARKED, (_, word: string) => word.replace(/./g, accent));
    // Content, such as a file name, may be cut short.
    const clipped = listClipped().filter((text) =>
      marked.some(({ node }) => text.startsWith(`${node.nodeValue} in .`)),
    );
    for (const { node, shown } of marked) node.nodeValue = shown;
    const unmarked = texts.map(({ text }) => text.replace(MARKED, '…'));
    return { markedCount: marked.length, unmarked, clipped };
  };
}
