// @requires chromium
// @covers core/portable/i18n clients/i18n clients/react/src/i18n clients/web/src/i18n clients/web/src/worker
/**
 * Visits the screens of a day's chat in other languages. If SCREENSHOTS names a folder, it receives every screen.
 * SCREEN_LANGUAGES replaces the default languages, as in `fr,hi`.
 */
import assert from 'node:assert/strict';
import { createChannel } from '@parley/sdk';
import { createAuth } from '@parley/sdk/auth';
import { after, afterEach, before, describe, it } from 'mocha';
import type { Page } from 'playwright-core';
import { readMessages } from '../../clients/i18n/read-messages.ts';
import { call, logIn, signUpClient, type SignedUpClient } from './api.ts';
import { BrowserFixture } from './browser-fixture.ts';
import { recordConnections } from './call-actions.ts';
import { findClipped } from './clipped-text.ts';
import { PseudoLocale } from './pseudo-locale.ts';
import { chooseFiles, createPhoto, createVideo, sendStaged, waitForImages } from './test-files.ts';
import { openDirect, pageErrors, PASSWORD, send, uniqueUsername } from './user-actions.ts';

const SCREENSHOTS = process.env['SCREENSHOTS'];
const LANGUAGES = process.env['SCREEN_LANGUAGES']?.split(',');
const PHONE = { width: 390, height: 800 };
const DESKTOP = { width: 1100, height: 800 };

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

  for (const language of LANGUAGES ?? ['ar', 'pseudo', 'ja'])
    for (const layout of ['workspace', 'messenger'])
      it(`shows the ${layout} layout in ${language} without clipped or untranslated text`, async () => {
        const { url } = fixture.server;
        await call(
          `POST ${url}/v1/notification-settings`,
          { layout },
          (await logIn(url, layla.username)).token,
        );
        await checkScreens(language, layout, (page, labels) => visitScreens(page, labels, layout));
      });

  for (const language of LANGUAGES ?? ['ar', 'pseudo'])
    it(`shows media, calls and encryption in ${language} without clipped or untranslated text`, () =>
      checkScreens(language, 'features', visitFeatures));

  it('reports hard-coded text, and a label that only fits in English', async () => {
    const { context } = await fixture.newDevice();
    const pseudoLocale = new PseudoLocale();
    await pseudoLocale.install(context);
    const page = await context.newPage();
    await page.goto('/');
    await page.getByRole('button', { name: 'Sign in', exact: true }).evaluate((button) => {
      button.after('Sign in');
      button.style.cssText = 'padding: 0; width: max-content; white-space: nowrap';
      button.style.width = `${button.getBoundingClientRect().width}px`;
    });
    await pseudoLocale.check('sign-in');
    assert.match(pseudoLocale.listProblems().join(), /untranslated: Sign in.*clipped: šííĝñ ííñ/);
  });

  async function checkScreens(
    language: string,
    name: string,
    visit: (page: Page, labels: Record<string, unknown>) => AsyncGenerator<string>,
  ): Promise<void> {
    const pseudoLocale = language === 'pseudo' ? new PseudoLocale() : undefined;
    const { context } = await fixture.newDevice({
      locale: pseudoLocale ? 'en-GB' : language,
      viewport: DESKTOP,
      permissions: ['camera', 'microphone'],
    });
    await pseudoLocale?.install(context);
    await context.addInitScript(recordConnections);
    const page = await context.newPage();
    const problems = new Set<string>();
    // Resizing closes a menu.
    for await (const screen of visit(page, readLabels(language)))
      for (const size of screen.endsWith('menu') ? [DESKTOP] : [PHONE, DESKTOP]) {
        await page.setViewportSize(size);
        await page.evaluate(() => new Promise(requestAnimationFrame));
        if (SCREENSHOTS !== undefined && !pseudoLocale)
          await page.screenshot({
            path: `${SCREENSHOTS}/${language}-${name}-${size.width}-${screen}.png`,
          });
        await pseudoLocale?.check(screen);
        for (const text of await page.evaluate(findClipped))
          problems.add(`clipped at ${size.width}: ${text}`);
      }
    assert.equal(await page.getAttribute('html', 'dir'), language === 'ar' ? 'rtl' : 'ltr');
    assert.deepEqual([...problems, ...(pseudoLocale?.listProblems() ?? [])], []);
  }

  async function* visitFeatures(
    page: Page,
    labels: Record<string, unknown>,
  ): AsyncGenerator<string> {
    const callLabels = labels['call'] as Record<string, unknown>;
    const click = (label: unknown): Promise<void> =>
      page
        .getByRole('button', { name: String(label), exact: true })
        .last()
        .click();
    const peer = await fixture.createUser('omar', 'عمر الخطيب');
    const username = uniqueUsername('nour');
    await createAuth({ url: fixture.server.url }).signUp({
      username,
      password: PASSWORD,
      displayName: 'نور',
    });
    await page.goto('/');
    await page.locator('input').first().fill(username);
    await page.locator('[type=password]').fill(PASSWORD);
    await page.locator('[type=submit]').click();
    await openDirect(peer.page, username);
    await send(peer.page, 'مرحبًا');
    await page.locator('[data-conversation]', { hasText: peer.name }).click();
    const notes = { name: 'خطة.txt', mimeType: 'text/plain', buffer: Buffer.from('الخطة') };
    await chooseFiles(page, await createPhoto(page, '1.jpg'), await createVideo(page), notes);
    await page.locator('.composer .send:enabled').waitFor();
    yield 'staged';
    await sendStaged(page);
    await waitForImages(peer.page, 1);
    await page.locator('.document', { hasText: 'sails.' }).waitFor();
    yield 'media';
    await page.locator('.row button.picture').click();
    await page.locator('dialog[open] img').first().waitFor();
    yield 'viewer';
    await page.keyboard.press('Escape');
    await page.setViewportSize(PHONE);
    await page.locator('[data-call=video]').click();
    await click(callLabels['devices']);
    yield 'call';
    await click(callLabels['minimize']);
    yield 'call-bar';
    await click(callLabels['hangUp']);
    await peer.page.locator('[data-call=voice]').click();
    await page.getByRole('button', { name: String(callLabels['decline']) }).waitFor();
    yield 'incoming-call';
    await click(callLabels['decline']);
    await click(labels['details']);
    await click(labels['turnOnEncryption']);
    await page.getByText(String(labels['askEncrypt'])).waitFor();
    yield 'encrypt';
    await click(labels['turnOn']);
    await page.locator('.grouped').waitFor();
    yield 'safety-number';
    await page.keyboard.press('Escape');
    await click(labels['settings']);
    await click(labels['encryption']);
    await click(labels['makeRecoveryCode']);
    await page.locator('dialog .grouped span').first().waitFor();
    yield 'recovery-key';
  }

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
  const id = language.replace('pseudo', 'en');
  return { ...readMessages('components', id), ...readMessages('web', id) };
}
