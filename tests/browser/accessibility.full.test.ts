// @requires chromium
// @group browser-1
// @covers clients/web/src/styles clients/react/src/styles clients/web/src/keys
/** Cases 52 and 53: checks every screen in both themes, and completes the whole user journey using only the keyboard. */
import assert from 'node:assert/strict';
import { after, afterEach, before, describe, it } from 'mocha';
import type { Page } from 'playwright-core';
import { BrowserFixture } from './browser-fixture.ts';
import { checkAccessibility } from './accessibility-check.ts';
import {
  areSettled,
  goOnline,
  getComposer,
  find,
  uniqueUsername,
  openFromList,
  openSignUp,
  openDirect,
  PASSWORD,
  waitForReady,
  send,
  signUp,
  pageErrors,
  waitForRows,
} from './user-actions.ts';

describe('accessibility in a browser', () => {
  const fixture = new BrowserFixture();
  const boName = uniqueUsername('bo');
  let boPage: Page;

  before(async () => {
    await fixture.start();
    boPage = await signUp(await fixture.newDevice(), boName, 'Bo Lind');
  });

  after(() => fixture.stop());

  afterEach(() => assert.deepEqual(pageErrors, []));

  it('has no axe violations on any screen, light or dark (case 52)', async () => {
    const ana = await fixture.newDevice();
    const gate = await ana.context.newPage();
    await gate.goto('/');
    await gate.getByRole('heading').first().waitFor();
    await checkAccessibility(gate, 'sign-in');
    await openSignUp(gate);
    await gate.getByLabel('Password').press('Enter');
    await checkAccessibility(gate, 'sign-up with errors');
    await gate.close();
    const page = await signUp(ana, uniqueUsername('ana'), 'Ana Ruiz');
    await checkAccessibility(page, 'nothing yet');
    await openDirect(page, boName);
    await checkAccessibility(page, 'an empty 1:1');
    await send(page, `hello ${fixture.server.url}/x`);
    await send(page, '🙂');
    await waitForRows(page, (rows) => rows.length === 2 && areSettled(rows));
    await checkAccessibility(page, '1:1');
    await page.locator('.row.mine').last().click({ button: 'right' });
    await checkAccessibility(page, 'menu of a row');
    await page.keyboard.press('Escape');
    await page.getByRole('button', { name: 'Details' }).click();
    await checkAccessibility(page, 'details');
    await page.keyboard.press('Escape');
    await page.getByRole('button', { name: 'New conversation' }).first().click();
    await page.getByRole('searchbox', { name: 'People', exact: true }).fill(boName);
    await page.locator('.person.pick').first().click();
    await page.getByLabel(/^Group name/).fill('Crew');
    await checkAccessibility(page, 'new conversation');
    await page.getByRole('button', { name: /^Create group \(/ }).click();
    await page.getByRole('button', { name: 'Members and details' }).click();
    await page.locator('[data-member]').nth(1).waitFor();
    await checkAccessibility(page, 'group');
    await page.keyboard.press('Escape');
    await page.getByRole('button', { name: 'Settings' }).click();
    await checkAccessibility(page, 'settings');
    await page.getByRole('button', { name: 'Privacy' }).click();
    await checkAccessibility(page, 'privacy');
    await page.getByRole('button', { name: 'Back', exact: true }).click();
    await page.getByRole('button', { name: 'Change password' }).click();
    await checkAccessibility(page, 'password');
    await page.getByRole('button', { name: 'Back', exact: true }).click();
    await page.getByRole('button', { name: 'Signed-in devices' }).click();
    await page.locator('[data-session]').first().waitFor();
    await checkAccessibility(page, 'devices');
    await page.getByRole('button', { name: 'Back', exact: true }).click();
    await page.getByRole('button', { name: 'Keyboard' }).click();
    await checkAccessibility(page, 'keys');
    await page.keyboard.press('Escape');
    await page.keyboard.press('Escape');
    await find(page, 'bo');
    await page.locator('.list-title').first().waitFor();
    await checkAccessibility(page, 'find');
    await page.getByRole('button', { name: 'Exit search' }).click();
    ana.proxy.disconnect();
    await send(page, 'waiting for the network');
    await page.locator('[data-status="offline"]').waitFor();
    await checkAccessibility(page, 'offline');
    await goOnline(ana);
    await page.locator('[data-status="offline"]').waitFor({ state: 'detached' });
    await page.setViewportSize({ width: 390, height: 844 });
    await checkAccessibility(page, 'phone');
  });

  it('has 44 px touch targets at 390 px, except for those inline in text', async () => {
    const touch = { viewport: { width: 390, height: 844 }, hasTouch: true, isMobile: true };
    const made = await fixture.newDevice(touch);
    const gate = await made.context.newPage();
    await gate.goto('/');
    assert.deepEqual(await findSmallTargets(gate), [], 'sign-in');
    await gate.close();
    const page = await signUp(made, uniqueUsername('tia'), 'Tia Touch');
    assert.deepEqual(await findSmallTargets(page), [], 'nothing yet');
    await openDirect(page, boName);
    await getComposer(page).fill('by touch');
    await page.getByRole('button', { name: 'Send' }).click();
    await waitForRows(page, (rows) => rows.length === 1 && areSettled(rows));
    assert.deepEqual(await findSmallTargets(page), [], '1:1');
    await page.getByRole('button', { name: 'Back to conversations' }).click();
    assert.deepEqual(await findSmallTargets(page), [], 'list');
    await page.getByRole('button', { name: 'New conversation' }).first().click();
    await page.getByRole('searchbox', { name: 'People', exact: true }).fill(boName);
    await page.locator('.person.pick').first().click();
    assert.deepEqual(await findSmallTargets(page), [], 'new conversation');
    await page.getByLabel(/^Group name/).fill('Touched');
    await page.getByRole('button', { name: /^Create group \(/ }).click();
    await page.getByRole('button', { name: 'Members and details' }).click();
    await page.locator('[data-member]').nth(1).waitFor();
    assert.deepEqual(await findSmallTargets(page), [], 'group');
    await page.getByRole('button', { name: /^Actions for/ }).click();
    assert.deepEqual(await findSmallTargets(page, '.menu'), [], 'menu of a member');
    await page.keyboard.press('Escape');
    await page.keyboard.press('Escape');
    await page.getByRole('button', { name: 'Back to conversations' }).click();
    await page.getByRole('button', { name: 'Settings' }).click();
    assert.deepEqual(await findSmallTargets(page), [], 'settings');
    await page.getByRole('button', { name: 'Signed-in devices' }).click();
    await page.locator('[data-session]').first().waitFor();
    assert.deepEqual(await findSmallTargets(page), [], 'devices');
  });

  it('supports the whole journey by keyboard, with focus always visible and never on the body (case 53)', async () => {
    const ana = await fixture.newDevice();
    const page = await ana.context.newPage();
    const name = uniqueUsername('ana');
    const { press, type, tabTo } = createKeyboard(page);
    await page.goto('/');
    await page.getByRole('heading', { name: 'Sign in to Parley' }).waitFor();
    await tabTo(/Create an account/);
    await press('Enter');
    await type('Ana Keys');
    await press('Tab');
    await type(name);
    await press('Tab');
    await type(PASSWORD);
    await press('Enter');
    await waitForReady(page);

    await press('Control+k');
    await type(boName);
    await page.locator('.list-row').first().waitFor();
    await press('ArrowDown');
    await press('Enter');
    await getComposer(page).waitFor();
    await type('first words');
    await press('Enter');
    await waitForRows(page, (rows) => rows.length === 1 && areSettled(rows));
    await press('ArrowUp');
    assert.equal(await getComposer(page).inputValue(), 'first words');
    await type(', edited');
    await press('Enter');
    await waitForRows(
      page,
      (rows) => rows.at(-1)?.text === 'first words, edited' && areSettled(rows),
    );
    await type('second words');
    await press('Enter');
    await waitForRows(page, (rows) => rows.length === 2 && areSettled(rows));

    await press('Shift+Tab');
    await tabTo(/second words/, 'Shift+Tab');
    await press('ArrowUp');
    await press('ArrowDown');
    await press('Delete');
    await page.getByRole('heading', { name: 'Delete this message?' }).waitFor();
    await press('Enter');
    await waitForRows(page, (rows) => rows.at(-1)?.text === 'Message deleted');
    await press('Escape');
    assert.equal(
      await getComposer(page).evaluate((field) => field === document.activeElement),
      true,
    );

    await press('Escape');
    await tabTo(/^New conversation$/, 'Shift+Tab');
    await press('Enter');
    await type(boName);
    await page.locator('.person.pick').first().waitFor();
    await tabTo(/Bo Lind/);
    await press('Space');
    await tabTo(/Group name/);
    await type('Keys');
    await press('Enter');
    await type('a group by keyboard');
    await press('Enter');
    await waitForRows(page, (rows) => rows.length === 1 && areSettled(rows));
    await openFromList(boPage, 'Keys');
    await waitForRows(boPage, (rows) => rows.at(-1)?.text === 'a group by keyboard');

    await page.keyboard.press('Control+F6');
    await press('Control+/');
    await page.getByRole('heading', { name: 'Keyboard' }).waitFor();
    await press('Escape');
    await press('Alt+ArrowDown');
    await waitForRows(page, (rows) => rows.some((row) => row.text === 'first words, edited'));
    await press('Alt+ArrowUp');
    await waitForRows(page, (rows) => rows.at(-1)?.text === 'a group by keyboard');
    await tabTo(/^Members and details$/, 'Shift+Tab');
    await press('Enter');
    await page.locator('[data-member]').nth(1).waitFor();
    // The last owner cannot leave while other members remain.
    await tabTo(/^Actions for Bo Lind/);
    await press('Enter');
    assert.match(await getFocusedName(page), /^Make co-owner$/);
    await press('Enter');
    await page.locator('[data-member] .role', { hasText: 'owner' }).nth(1).waitFor();
    await tabTo(/^Leave group$/);
    await press('Enter');
    await tabTo(/^Leave$/);
    await press('Enter');
    await page.getByText('You are no longer in this conversation.').waitFor();
    await press('Escape');
    await boPage.locator('[data-member], .service', { hasText: 'Ana Keys' }).last().waitFor();
    // Tab backward, because tabbing forward would move focus out of the page and into the browser's own controls.
    await tabTo(/^Settings/, 'Shift+Tab');
    await press('Enter');
    await tabTo(/^Sign out of this device$/);
    await press('Enter');
    await tabTo(/^Sign out$/);
    await press('Enter');
    await page.getByRole('heading', { name: 'Sign in to Parley' }).waitFor();
  });

  it('focuses the search field before the next key can arrive', async () => {
    const focused = await boPage.evaluate(() => {
      dispatchEvent(new KeyboardEvent('keydown', { key: 'k', ctrlKey: true }));
      return document.activeElement?.getAttribute('type');
    });
    assert.equal(focused, 'search');
  });
});

const TARGET_PX = 44;

/** Finds tap targets that are too small, using the page's own hit testing. Points 21 px from the center must still hit the target. */
/** `within` restricts the check to part of the page, so that elements that are half covered by an open menu are skipped. */
function findSmallTargets(page: Page, within = 'body'): Promise<string[]> {
  return page.evaluate(
    async ({ px, box }) => {
      // Use allSettled, because `finished` rejects if an animation is canceled, for example when its element is
      // removed.
      await Promise.allSettled(document.getAnimations().map((each) => each.finished));
      const small: string[] = [];
      for (const node of document.querySelectorAll<HTMLElement>(
        `${box} :is(button, input, textarea, select)`,
      )) {
        const isHere = (dx: number, dy: number): boolean => {
          const { left, top, width, height } = node.getBoundingClientRect();
          const at = document.elementFromPoint(left + width / 2 + dx, top + height / 2 + dy);
          return at !== null && (node.contains(at) || at.closest('label')?.control === node);
        };
        const { width } = node.getBoundingClientRect();
        if (width <= 1 || !isHere(0, 0)) continue;
        // Scroll the target into view, because it may be partly hidden at the edge of a scroll container.
        node.scrollIntoView({ block: 'nearest' });
        const reach = px / 2 - 1;
        const isWide = isHere(-reach, 0) && isHere(reach, 0);
        if (isWide && isHere(0, -reach) && isHere(0, reach)) continue;
        const { left, top, height } = node.getBoundingClientRect();
        small.push(
          `${node.getAttribute('aria-label')} ${node.className} ${node.textContent} ${left},${top} ${width} × ${height}`,
        );
      }
      return small;
    },
    { px: TARGET_PX, box: within },
  );
}

interface Keyboard {
  readonly press: (key: string) => Promise<void>;
  readonly type: (text: string) => Promise<void>;
  readonly tabTo: (name: RegExp, key?: string) => Promise<void>;
}

const TABS_MAX = 40;

function createKeyboard(page: Page): Keyboard {
  const press = async (key: string): Promise<void> => {
    await page.keyboard.press(key);
    // Keys other than Tab can change the page, so wait for it to update before checking the focus.
    if (!key.endsWith('Tab')) await page.waitForTimeout(60);
    await checkFocus(page, key);
  };
  const tabTo = async (name: RegExp, key = 'Tab'): Promise<void> => {
    for (let i = 0; i < TABS_MAX; i++) {
      if (name.test(await getFocusedName(page))) return;
      await press(key);
    }
    assert.fail(`no ${name} within ${TABS_MAX} ${key}`);
  };
  const type = async (text: string): Promise<void> => {
    await page.keyboard.type(text);
    await checkFocus(page, text);
  };
  return { press, type, tabTo };
}

function getFocusedName(page: Page): Promise<string> {
  return page.evaluate(() => {
    const node = document.activeElement;
    const label =
      node instanceof HTMLInputElement ? node.labels?.[0]?.textContent : node?.textContent;
    return (node?.getAttribute('aria-label') ?? label ?? '').trim();
  });
}

async function checkFocus(page: Page, after: string): Promise<void> {
  const fault = await page.evaluate(() => {
    const node = document.activeElement;
    if (node === null || node === document.body) return 'on the body';
    // The splash screen fills the page during loading, so a focus ring around it would only flash.
    if (node.matches('.splash')) return '';
    // The focus ring is drawn on the message bubble and on the box around the text field.
    const ringed = node.matches('.composer textarea')
      ? node.parentElement
      : node.querySelector(':scope > .bubble');
    const { outlineStyle, outlineWidth } = getComputedStyle(ringed ?? node);
    const ring = node instanceof HTMLInputElement && node.type === 'radio' ? true : undefined;
    const isVisible = ring ?? (outlineStyle !== 'none' && outlineWidth !== '0px');
    return isVisible ? '' : `not visible on ${node.outerHTML.slice(0, 120)}`;
  });
  assert.equal(fault, '', `after ${after} the focus is`);
}
