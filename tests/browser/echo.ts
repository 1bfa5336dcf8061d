/** Sends a message and observes its row inside the page. */
import type { Page } from 'playwright-core';
import { getComposer } from './user-actions.ts';

/** Measures, inside the page, the time from the key press until the row appears. Saves the row for later. */
export async function measureEcho(page: Page, text: string): Promise<number> {
  await getComposer(page).fill(text);
  await getComposer(page).focus();
  await page.evaluate((wanted) => {
    const notes = window as unknown as {
      noted?: { row: HTMLElement; height: number }[];
      took?: number;
    };
    notes.noted ??= [];
    delete notes.took;
    let pressed = 0;
    addEventListener('keydown', () => (pressed = performance.now()), { capture: true, once: true });
    const column = document.querySelector('.column');
    if (column === null) throw new Error('no column');
    new MutationObserver((_, observer) => {
      const row = [...document.querySelectorAll<HTMLElement>('.row.mine')].at(-1);
      if (row === undefined || !row.textContent?.includes(wanted)) return;
      observer.disconnect();
      notes.took = performance.now() - pressed;
      notes.noted?.push({ row, height: row.offsetHeight });
    }).observe(column, { childList: true, subtree: true });
  }, text);
  await page.keyboard.press('Enter');
  const took = await page.waitForFunction(() => (window as unknown as { took?: number }).took);
  return (await took.jsonValue()) ?? Number.POSITIVE_INFINITY;
}
