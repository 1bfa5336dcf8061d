// @requires chromium
// @covers core/i18n clients/react/src/i18n clients/web/src/i18n clients/web/src/worker
/** Visits the screens of a day's chat in other languages. If SCREENSHOTS names a folder, it receives every screen. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { createChannel } from '@parley/sdk';
import { after, afterEach, before, describe, it } from 'mocha';
import type { Page } from 'playwright-core';
import { call, logIn, signUpClient, type SignedUpClient } from './api.ts';
import { BrowserFixture } from './browser-fixture.ts';
import {
  findClipped,
  findUntranslated,
  installPseudoLocale,
  pseudolocalize,
} from './pseudo-locale.ts';
import { pageErrors, PASSWORD } from './user-actions.ts';

const SCREENSHOTS = process.env['SCREENSHOTS'];
const PHONE = { width: 390, height: 800 };
const DESKTOP = { width: 1100, height: 800 };
/** The product's name, the time zone and the usernames. All other content has no ASCII letters. */
const NAMES = /Parley|UTC|\b(?:layla|yuki)\.[\d.]+/g;

describe('languages', () => {
  const fixture = new BrowserFixture();
  let layla: SignedUpClient;
  let yuki: SignedUpClient;
  let channelId: string;

  before(async () => {
    await fixture.start();
    layla = await signUpClient(fixture.server.url, 'layla', 'ليلى حداد');
    yuki = await signUpClient(fixture.server.url, 'yuki', '佐藤 ゆき');
    const channel = await createChannel(yuki.client, { name: 'التصميم', members: [layla.userId] });
    channelId = channel.id;
    for (const [user, body] of [
      [yuki, '新しいデザインを共有しました。金曜日までに確認してもらえますか？'],
      [yuki, 'هل الموعد مناسب؟'],
      [layla, 'شكرًا! سأراجع التصميم اليوم وأرسل ملاحظاتي قبل اجتماع الفريق.'],
      [layla, 'ありがとう！'],
    ] as const)
      await user.client.conversation(channelId).send({ text: { body } }).accepted;
    await yuki.client.direct(layla.userId).send({ text: { body: 'こんにちは' } }).accepted;
  });
  afterEach(async () => {
    await fixture.closeDevices();
    assert.deepEqual(pageErrors.splice(0), []);
  });
  after(async () => {
    await Promise.all([layla, yuki].map((user) => user?.client.stop()));
    await fixture.stop();
  });

  it('downloads only the user’s language, and starts offline in it', async () => {
    const { context } = await fixture.newDevice({ locale: 'es-MX', serviceWorkers: 'allow' });
    const page = await context.newPage();
    await page.goto('/');
    const urls = await page.evaluate(async () => {
      await navigator.serviceWorker.ready;
      const cached = await (await caches.open('parley')).keys();
      return [
        performance.getEntriesByType('resource').map(({ name }) => name),
        cached.map(({ url }) => url),
      ];
    });
    for (const list of urls)
      assert.deepEqual(list.join().match(/language-\w+/g), ['language-es', 'language-es']);
    await context.setOffline(true);
    await page.reload();
    await page.getByRole('button', { name: 'Iniciar sesión', exact: true }).waitFor();
  });

  for (const language of ['ar', 'pseudo', 'ja'])
    for (const layout of ['workspace', 'messenger'])
      it(`shows the ${layout} layout in ${language} without clipped or untranslated text`, async () => {
        const { url } = fixture.server;
        await call(
          `POST ${url}/v1/notification-settings`,
          { layout },
          (await logIn(url, layla.username)).token,
        );
        const isPseudo = language === 'pseudo';
        // Greek falls back to English, and its dates have no ASCII letters.
        const { context } = await fixture.newDevice({
          locale: isPseudo ? 'el' : language,
          viewport: DESKTOP,
        });
        if (isPseudo) await installPseudoLocale(context);
        const page = await context.newPage();
        const problems = new Set<string>();
        // Resizing closes a menu.
        for await (const screen of visitScreens(page, readLabels(language), layout))
          for (const size of screen.endsWith('menu') ? [DESKTOP] : [PHONE, DESKTOP]) {
            await page.setViewportSize(size);
            await page.evaluate(() => new Promise(requestAnimationFrame));
            if (SCREENSHOTS !== undefined)
              await page.screenshot({
                path: `${SCREENSHOTS}/${language}-${layout}-${size.width}-${screen}.png`,
              });
            for (const text of await findClipped(page))
              problems.add(`clipped at ${size.width}: ${text}`);
            for (const text of isPseudo ? await findUntranslated(page) : [])
              if (
                /[a-z]{2}/i.test(text.replace(NAMES, '')) &&
                !/^(English|Deutsch|Español)/.test(text)
              )
                problems.add(`untranslated: ${text}`);
          }
        assert.equal(await page.getAttribute('html', 'dir'), language === 'ar' ? 'rtl' : 'ltr');
        assert.deepEqual([...problems], []);
      });

  async function* visitScreens(
    page: Page,
    labels: Record<string, unknown>,
    layout: string,
  ): AsyncGenerator<string> {
    const click = (key: string, role: 'button' | 'menuitem' = 'button'): Promise<void> =>
      page
        .getByRole(role, { name: String(labels[key]) })
        .last()
        .click();
    const dialog = page.locator('dialog[open]');
    await page.goto('/');
    await page.locator('input').first().fill(layla.username);
    await page.locator('[type=password]').fill(PASSWORD);
    yield 'sign-in';
    await page.locator('[type=submit]').click();
    const row = page.locator(`.shell[data-layout="${layout}"] [data-conversation="${channelId}"]`);
    await row.waitFor();
    yield 'list';
    await row.click();
    const message = page.locator('.region-main .row .text', { hasText: 'هل الموعد' });
    await message.waitFor();
    yield 'chat';
    await click('composerMenu');
    await page.getByRole('menu').waitFor();
    yield 'composer-menu';
    await page.keyboard.press('Escape');
    await click('membersAndDetails');
    await page.locator('.member-list').waitFor();
    yield 'details';
    await ((await dialog.isVisible()) ? page.keyboard.press('Escape') : click('closeDetails'));
    await message.click({ button: 'right' });
    await page.getByRole('menu').waitFor();
    yield 'message-menu';
    await click('replyInThread', 'menuitem');
    await page.locator('.region-thread .composer').waitFor();
    yield 'thread';
    await click('closeThread');
    await click('newConversation');
    await dialog.waitFor();
    yield 'new-conversation';
    await page.keyboard.press('Escape');
    if (layout === 'workspace')
      await page.locator('.region-list [aria-haspopup="menu"]').first().click();
    await click('settings', layout === 'workspace' ? 'menuitem' : 'button');
    await page.locator('#language').waitFor();
    yield 'settings';
    await dialog
      .getByRole('button', { name: String(labels['notifications']) })
      .first()
      .click();
    await dialog.getByText(String(labels['quietHours'])).first().waitFor();
    yield 'notifications';
    await dialog.getByRole('button', { name: String(labels['close']), exact: true }).click();
    if (layout === 'messenger') await page.locator('[data-view=more]').click();
    for (const view of ['threads', 'activity', 'later']) {
      await page.locator(`[data-view="${view}"]:visible`).click();
      await page.getByText(String(labels['loading'])).first().waitFor({ state: 'hidden' });
      yield view;
    }
  }
});

function readLabels(language: string): Record<string, unknown> {
  const labels = {};
  for (const client of ['react', 'web']) {
    const path = `../../clients/${client}/src/i18n/messages/${language.replace('pseudo', 'en')}.json`;
    Object.assign(labels, JSON.parse(readFileSync(new URL(path, import.meta.url), 'utf8')));
  }
  if (language === 'pseudo') pseudolocalize(labels);
  return labels;
}
