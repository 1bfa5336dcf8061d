// @requires chromium
// @group browser-2
// @covers clients/react/src/composer clients/sdk/src/markup clients/react/src/markup
/** The composer, the message menu and code blocks. */
import assert from 'node:assert/strict';
import { after, before, describe, it } from 'mocha';
import type { Page } from 'playwright-core';
import { BrowserFixture } from './browser-fixture.ts';
import { chooseFiles } from './test-files.ts';
import { areSettled, getComposer, openDirect, send, waitForRows } from './user-actions.ts';

describe('the composer and the message menu', () => {
  const fixture = new BrowserFixture();
  let page: Page;

  before(async () => {
    await fixture.start();
    const [ana, bo] = await Promise.all([
      fixture.createUser('ana', 'Ana Ruiz'),
      fixture.createUser('bo', 'Bo Lind'),
    ]);
    page = ana.page;
    await openDirect(page, bo.username);
  });

  after(() => fixture.stop());

  it('sends a message if Enter is pressed while its files are being prepared', async () => {
    const script = /\/prepare-[^/]*\.js/;
    const held = new Promise<() => Promise<void>>((resolve) => {
      void page.route(script, (route) => resolve(() => route.continue()));
    });
    await chooseFiles(page, { name: 'a.txt', mimeType: 'text/plain', buffer: Buffer.from('a') });
    const release = await held;
    await send(page, 'caption');
    await release();
    await waitForRows(page, (rows) => rows.length === 1 && areSettled(rows));
    await page.locator('.row', { hasText: 'caption' }).getByText('a.txt').first().waitFor();
  });

  it('keeps a growing menu on the screen, and copies a link to the message', async () => {
    await page.context().grantPermissions(['clipboard-read', 'clipboard-write']);
    await page.locator('.row .text').last().click({ button: 'right' });
    const menu = await page.locator('.menu:popover-open').evaluateHandle((node) => {
      node.style.minHeight = '90vh';
      node.style.minWidth = '60vw';
      return node;
    });
    await page.waitForFunction((node) => {
      const { right, bottom } = node.getBoundingClientRect();
      return right <= innerWidth && bottom <= innerHeight;
    }, menu);
    await page.getByRole('menuitem', { name: 'Copy link' }).click();
    await page.getByText('Copied.').first().waitFor();
    const sequence = await page.locator('.row').last().getAttribute('data-sequence');
    assert.equal(
      await page.evaluate(() => navigator.clipboard.readText()),
      `${page.url()}/${sequence}`,
    );
  });

  it('toggles formatting with shortcuts and preserves undo', async () => {
    const field = getComposer(page);
    await field.fill('word ');
    await field.selectText();
    for (const [key, text] of [
      ['b', '**word** '],
      ['i', '**_word_** '],
      ['b', '_word_ '],
      ['i', 'word '],
      ['Shift+X', '~~word~~ '],
      ['z', 'word '],
    ]) {
      await field.press(`ControlOrMeta+${key}`);
      assert.equal(await field.inputValue(), text);
    }
  });

  it('warns before forwarding a disappearing message', async () => {
    await page.getByRole('button', { name: 'Details', exact: true }).click();
    await page.getByRole('combobox', { name: 'Disappearing messages' }).selectOption('1 hour');
    await page.keyboard.press('Escape');
    await page.getByPlaceholder('Disappearing message').waitFor();
    await send(page, 'temporary');
    await waitForRows(page, (rows) => rows.at(-1)?.text === 'temporary' && areSettled(rows));
    await page.locator('.row .text').last().click({ button: 'right' });
    await page.getByRole('menuitem', { name: 'Forward' }).click();
    await page.getByText('The forwarded copy won’t disappear').waitFor();
    await page.keyboard.press('Escape');
    await page.getByRole('dialog').waitFor({ state: 'hidden' });
  });

  it('wraps long lines of code', async () => {
    await send(page, ['```', 'x'.repeat(300), '```'].join('\n'));
    assert.ok(
      await page.locator('.code pre').evaluate((pre) => pre.scrollWidth <= pre.clientWidth),
    );
  });
});
