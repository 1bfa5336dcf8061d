/** Navigation that uses the mouse on a desktop and touch on a phone. */
import type { Locator, Page } from 'playwright-core';

const PHONE_WIDTH_MAX = 500;

function isPhone(page: Page): boolean {
  return (page.viewportSize()?.width ?? Infinity) <= PHONE_WIDTH_MAX;
}

export function getChat(page: Page): Locator {
  return page.locator('.region-main');
}

export function getThread(page: Page): Locator {
  return page.locator('.region-thread');
}

export function getMessage(region: Locator, hasText: string): Locator {
  return region.locator('.row[data-sequence] .text', { hasText });
}

export function getListRow(page: Page, hasText: string): Locator {
  return page.locator('.list-row:visible', { hasText });
}

export function activate(target: Locator): Promise<void> {
  return isPhone(target.page()) ? target.tap() : target.click();
}

/** A button's name can end with a count after a comma, which `name` omits. */
export function press(page: Page, name: string): Promise<void> {
  const counted = page.locator(`button:visible[aria-label^=${JSON.stringify(`${name}, `)}]`);
  return activate(page.getByRole('button', { name, exact: true }).or(counted).last());
}

export function choose(page: Page, name: string): Promise<void> {
  return activate(page.getByRole('menuitem', { name, exact: true }));
}

/** Right-clicks, or presses and holds until the menu opens. */
export async function openMenu(target: Locator): Promise<void> {
  const page = target.page();
  if (!isPhone(page)) {
    await target.click({ button: 'right' });
    return page.getByRole('menu').waitFor();
  }
  await page.getByRole('menu').waitFor({ state: 'hidden' });
  const { x = 0, y = 0, width = 0 } = (await target.boundingBox()) ?? {};
  const session = await page.context().newCDPSession(page);
  const touchPoints = [{ x: x + width * 0.7, y: y + 8 }];
  await session.send('Input.dispatchTouchEvent', { type: 'touchStart', touchPoints });
  await page.getByRole('menu').waitFor();
  await session.send('Input.dispatchTouchEvent', { type: 'touchEnd', touchPoints: [] });
}

/** On a phone, first leaves the open thread and chat with their on-screen buttons. */
export async function openTab(page: Page, view: string): Promise<void> {
  if (isPhone(page)) {
    if (await getThread(page).isVisible()) {
      await press(page, 'Close thread');
      await getChat(page).waitFor();
    }
    if (await getChat(page).isVisible()) await press(page, 'Back to conversations');
  }
  const tab = page.locator(`.sidebar-tabs:visible [data-view=${view}]`);
  const more = page.locator('[data-view=more]');
  await tab.or(more).first().waitFor();
  if (!(await tab.isVisible())) await activate(more);
  await activate(tab);
}

export async function openChat(page: Page, hasText: string): Promise<void> {
  await openTab(page, 'chats');
  await activate(page.locator('[data-conversation] .name', { hasText }));
  await getChat(page).locator('.head h1', { hasText }).waitFor();
}

export async function post(region: Locator, text: string): Promise<void> {
  await region.locator('.composer textarea').fill(text);
  await activate(region.getByRole('button', { name: 'Send', exact: true }));
}
