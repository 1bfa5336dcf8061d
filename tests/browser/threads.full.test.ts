// @no-rerun
// @requires chromium
// @group browser-2
// @covers clients/web/src/threads clients/react/src/threads clients/react/src/timeline clients/react/src/chat/thread-panel
/** Tests threads in plaintext and encrypted groups, and repeated jumps to replies, pins and links. */
import assert from 'node:assert/strict';
import { type Client, type Conversation, createClient, openThread } from '@parley/sdk';
import { nodeWebSocket } from '@parley/sdk/node';
import { after, before, describe, it } from 'mocha';
import type { Locator, Page } from 'playwright-core';
import { checkAccessibility } from './accessibility-check.ts';
import { logIn } from './api.ts';
import { BrowserFixture, type TestUser } from './browser-fixture.ts';
import { find, goOnline, openFromList, pageErrors, send, waitForDraft } from './user-actions.ts';

const DESKTOP = { width: 1280, height: 800 };
const PHONE = { width: 390, height: 844 };

const panel = (page: Page): Locator => page.locator('.region-thread');
const main = (page: Page): Locator => page.locator('.region-main');
const badge = (page: Page): Locator => page.locator('[data-view="threads"] .badge');
const button = (page: Page, name: string): Locator =>
  page.getByRole('button', { name, exact: true });
const row = (region: Locator, hasText: string): Locator =>
  region.locator('.row[data-sequence]', { has: region.page().locator('.text', { hasText }) });

async function reply(page: Page, text: string): Promise<void> {
  await panel(page).locator('textarea').fill(text);
  await page.keyboard.press('Enter');
}

async function post(to: Conversation, body: string): Promise<number> {
  return (await to.send({ text: { body } }).accepted).sequence;
}

async function waitForJump(page: Page, region: 'thread' | 'main', sequence: number): Promise<void> {
  await page.waitForFunction((selector) => {
    const box = document.querySelector(selector)?.getBoundingClientRect();
    return box !== undefined && box.top > 60 && box.bottom < innerHeight;
  }, `.region-${region} .column[aria-busy="false"] [data-sequence="${sequence}"]:focus`);
}

describe('threads in a browser', () => {
  const fixture = new BrowserFixture();
  let ana: TestUser;
  let bo: TestUser;
  let page: Page;
  /** Bo's second device. */
  let client: Client;
  let group: Conversation;
  let members: string[];
  let root: number;

  before(async () => {
    await fixture.start();
    ana = await fixture.createUser('ana', 'Ana Ruiz');
    bo = await fixture.createUser('bo', 'Bo Lind');
    page = ana.page;
    await page.setViewportSize(DESKTOP);
    const { url } = fixture.server;
    const caller = await logIn(url, bo.username);
    client = createClient({
      url,
      credential: async () => caller,
      transports: [await nodeWebSocket()],
    });
    await client.start();
    members = [(await logIn(url, ana.username)).userId];
    group = client.createGroup({ name: 'Launch', members });
    root = await post(group, 'Which day do we ship?');
  });

  after(async () => {
    await client.stop();
    await fixture.stop();
  });

  it('keeps replies out of the chat and counts unread replies on every device', async () => {
    await openFromList(page, 'Launch');
    await row(main(page), 'Which day').press('t');
    await panel(page).getByText('No replies').waitFor();
    await reply(page, 'Tuesday works');
    await main(page).getByText('1 reply').waitFor();
    await badge(bo.page).getByText('1').waitFor();
    await page.keyboard.press('Escape');
    await row(main(page), 'Which day').and(page.locator(':focus')).waitFor();
    for (const text of ['Too early', 'Thursday?']) await post(openThread(group, root), text);
    await client.call('Threads.Update', { conversationId: group.id, root, readThrough: root + 1 });
    await badge(bo.page).waitFor({ state: 'detached' });
    await main(page).getByText('2 new').waitFor();
    assert.equal(await main(page).locator('.row').count(), 1);
    await page.locator('[data-conversation]:not(:has(.badge))', { hasText: 'Which day' }).waitFor();
    await badge(page).click();
    await page.locator('[data-thread]', { hasText: '2 new' }).getByText('Thursday?').click();
    await panel(page).locator('.mark-new', { hasText: '2' }).waitFor();
    await badge(page).waitFor({ state: 'detached' });
    await main(page).getByText('2 new').waitFor({ state: 'detached' });
    await checkAccessibility(page, 'a thread and the Threads tab');
  });

  it('edits, reacts, deletes, attaches files and broadcasts', async () => {
    await row(panel(page), 'Tuesday').press('e');
    await reply(page, 'Monday works');
    await row(panel(page), 'Thursday').press('Enter');
    await page.getByRole('menuitemcheckbox', { name: '🎉' }).click();
    await row(panel(page), 'Thursday').locator('.reactions').waitFor();
    await row(panel(page), 'Monday').press('Delete');
    await page.getByRole('button', { name: /for everyone/i }).click();
    await main(page).getByText('2 replies').waitFor();
    const file = { name: 'plan.txt', mimeType: 'text/plain', buffer: Buffer.from('plan') };
    await panel(page).locator('input[type="file"]').setInputFiles(file);
    await panel(page).getByText('plan.txt').waitFor();
    assert.equal(await main(page).getByText('plan.txt').count(), 0);
    await page.getByLabel('Also send to Launch').check();
    await reply(page, 'Agreed');
    await row(main(page), 'Agreed').getByText('plan.txt').waitFor();
    assert.equal(await page.getByLabel('Also send to Launch').isChecked(), false);
    await main(page).getByText('3 replies').waitFor();
    await button(page, 'Close thread').click();
    await button(page, 'View thread').click();
    await panel(page).locator('.row:focus', { hasText: 'Agreed' }).waitFor();
    await button(page, 'Unfollow').click();
    await page.getByText('No threads yet').waitFor();
    await button(page, 'Follow').click();
    await page.locator('[data-thread]').waitFor();
    await page.locator('[data-view="chats"]').click();
  });

  it('fills a phone screen, survives a reload, closes with Back and works offline', async () => {
    await page.setViewportSize(PHONE);
    await panel(page).locator('textarea').fill('Unfinished');
    await waitForDraft(page, 'Unfinished');
    await page.reload();
    await row(panel(page), 'Agreed').waitFor();
    assert.equal(await panel(page).locator('textarea').inputValue(), 'Unfinished');
    await checkAccessibility(page, 'a thread on a phone');
    await page.evaluate(() => history.back());
    await panel(page).waitFor({ state: 'detached' });
    assert.equal(await main(page).locator('textarea').inputValue(), '');
    ana.device.proxy.disconnect();
    await main(page).getByText('3 replies').click();
    await row(panel(page), 'Too early').waitFor();
    await reply(page, 'From the tunnel');
    await panel(page).locator('[data-unsent]').waitFor();
    await post(openThread(group, root), 'Meanwhile');
    await goOnline(ana.device);
    for (const text of ['From the tunnel', 'Meanwhile']) await row(panel(page), text).waitFor();
    await panel(page).getByText('5 replies').waitFor();
    await page.setViewportSize(DESKTOP);
  });

  it('works in an encrypted group, where a mention follows the thread', async () => {
    await button(page, 'New conversation').first().click();
    await page.getByRole('searchbox', { name: 'People', exact: true }).fill(bo.username);
    await page.locator('.person.pick', { hasText: bo.username }).click();
    await page.getByLabel(/^Group name/).fill('Vault');
    await page.getByRole('switch', { name: 'End-to-end encrypted' }).click();
    await page.getByRole('button', { name: /^Create group \(/ }).click();
    await main(page).locator('.head .lock-mark').waitFor();
    await send(page, 'Secret plan');
    await row(main(page), 'Secret plan').press('Enter');
    await page.getByRole('menuitem', { name: 'Reply in thread' }).click();
    await reply(page, `@${bo.username} please review`);
    await bo.page.locator('[data-view="threads"]').click();
    await bo.page.locator('[data-thread]', { hasText: 'Secret plan' }).getByText('1 new').click();
    await row(panel(bo.page), 'please review').waitFor();
    await reply(bo.page, 'Looks god');
    await row(panel(bo.page), 'Looks god').press('e');
    await reply(bo.page, 'Looks good');
    await row(panel(page), 'Looks good').waitFor();
    await page.reload();
    await row(panel(page), 'Looks good').waitFor();
    await main(page).getByText('2 replies').waitFor();
    assert.equal(await main(page).locator('.row').count(), 1);
    await bo.page.close();
  });

  it('lands on a reply, a pin and a link twenty times each from different states', async () => {
    const { origin } = new URL(page.url());
    await page.goto('about:blank');
    const chat = client.createGroup({ name: 'Archive', members });
    const postMany = (to: Conversation, stem: string) =>
      Promise.all(
        Array.from({ length: 130 }, (_, i) => post(to, `${i % 60 === 5 ? stem : 'filler'} ${i}`)),
      );
    const [first = 0, second = 0] = await postMany(chat, 'message');
    const thread = openThread(chat, first);
    const pins = [chat, thread].map((to) =>
      to.send({ text: { body: `pin ${to.threadRoot ? 'thread' : 'main'}` } }),
    );
    const replies = await postMany(thread, 'needle');
    for (const { key } of pins) await chat.pin(key, true).accepted;
    const deleted = thread.send({ text: { body: 'mistake' } });
    await chat.remove(deleted.key, 'all').accepted;

    const hash = `#/c/${chat.id}`;
    await page.goto(`${origin}/${hash}/${replies[40]}`);
    await waitForJump(page, 'thread', replies[40] ?? 0);
    const starts = [
      hash,
      `${hash}/t/${first}`,
      `${hash}/t/${second}`,
      '#/',
      `#/c/${group.id}/t/${root}`,
    ];
    const go = (to = '') => page.evaluate((url) => location.replace(url), to);
    await find(page, 'needle');
    for (let i = 0; i < 20; i++) {
      await go(starts[i % 5]);
      const sequence = replies[5 + (i % 3) * 60] ?? 0;
      await page.locator(`[data-found="${chat.id}/${sequence}"]`).click();
      await waitForJump(page, 'thread', sequence);
    }
    for (let i = 0; i < 20; i++) {
      if (i % 5 === 0) await go('#/');
      await go(starts[i % 3]);
      const bar = page.locator('.pins', { hasText: /pin (thread|main)/ });
      const isReply = (await bar.innerText()).includes('pin thread');
      await bar.click();
      await waitForJump(
        page,
        isReply ? 'thread' : 'main',
        (await pins[Number(isReply)]?.accepted)?.sequence ?? 0,
      );
    }
    for (let i = 0; i < 20; i++) {
      if (i === 10) await page.setViewportSize(PHONE);
      await go(starts[i % 5]);
      const offset = (i * 47) % 130;
      const sequence = i % 2 === 0 ? (replies[offset] ?? 0) : first + offset;
      await go(`${hash}/${sequence}`);
      await waitForJump(page, i % 2 === 0 ? 'thread' : 'main', sequence);
    }
    await send(page, 'The end');
    await row(main(page), 'The end').waitFor();
    await row(main(page), 'pin main').waitFor();
    assert.equal(await main(page).locator('.gone').count(), 0, 'a deleted reply stays hidden');
    assert.deepEqual(pageErrors, []);
  });
});
