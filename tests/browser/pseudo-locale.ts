/** A pseudo-locale, whose text is about a third longer than English and has no ASCII letters. */
import type { BrowserContext, Page } from 'playwright-core';

/** Rewrites the English catalogs as the browser loads them. */
export async function installPseudoLocale(context: BrowserContext): Promise<void> {
  await context.route(/\/assets\/language-en-[^?]+$/, (route) => {
    const original = JSON.stringify(`${route.request().url()}?original`);
    return route.fulfill({
      contentType: 'text/javascript',
      body: `import messages from ${original}; (${String(pseudolocalize)})(messages); export default messages;`,
    });
  });
}

export function pseudolocalize(group: Record<string, unknown>): void {
  const accent = (letter: string): string =>
    'áƀçðéƒĝĥíĵķĺɱñóþǫŕšţúṽŵẋýž'
      .charAt(parseInt(letter, 36) - 10)
      .repeat(/[aeiou]/i.test(letter) ? 2 : 1);
  for (const [key, value] of Object.entries(group)) {
    let depth = 0;
    if (typeof value !== 'string') pseudolocalize(value as Record<string, unknown>);
    else if (key === 'timerLocale') group[key] = 'el';
    else if (key !== 'emojiData')
      group[key] = value.replace(/[{}a-z]/gi, (char) => {
        if (char === '{' || char === '}') depth++;
        // Braces alternate between ICU syntax and text.
        else if (depth % 2 === 0) return accent(char);
        return char;
      });
  }
}

/** Returns the visible text and labels that contain an ASCII word. */
export function findUntranslated(page: Page): Promise<string[]> {
  return page.evaluate(() => {
    const labels = [...document.querySelectorAll('body *')].flatMap((element) =>
      ['aria-label', 'title', 'placeholder', 'alt'].map((name) => element.getAttribute(name) ?? ''),
    );
    return [...document.body.innerText.split('\n'), ...labels].filter((text) =>
      /[a-z]{2}/i.test(text),
    );
  });
}

/** Returns the text that is cut off or leaves its button or pane. Names, previews and a header's subtitle may end in an ellipsis. */
export function findClipped(page: Page): Promise<string[]> {
  return page.evaluate(() => {
    const isClipped = (node: Node): boolean => {
      const range = new Range();
      range.selectNode(node);
      const text = range.getBoundingClientRect();
      if (text.width === 0 || !node.parentElement?.checkVisibility({ checkOpacity: true }))
        return false;
      for (let box: Element | null = node.parentElement; box; box = box.parentElement) {
        const { overflowX, textOverflow, display, position } = getComputedStyle(box);
        const { left, right, width } = box.getBoundingClientRect();
        if (
          overflowX === 'visible' &&
          position !== 'fixed' &&
          !box.matches('button, .region, html')
        )
          continue;
        const isScrollingRow = overflowX === 'auto' && display === 'flex';
        // Text for screen readers is one pixel wide.
        if (width <= 1 || isScrollingRow) return false;
        if (textOverflow === 'ellipsis' && box.closest('.name, .preview, .head .under'))
          return false;
        if (text.left < left - 1 || text.right > right + 1) return true;
        if (position === 'fixed') break;
      }
      return false;
    };
    const walker = document.createTreeWalker(document.body, NodeFilter.SHOW_TEXT);
    const clipped: string[] = [];
    for (let node = walker.nextNode(); node; node = walker.nextNode())
      if (isClipped(node))
        clipped.push(
          `${node.textContent} in .${node.parentElement?.closest('[class]')?.className}`,
        );
    return clipped;
  });
}
