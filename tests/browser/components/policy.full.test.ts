// @requires chromium
// @covers clients/sdk/src/internal/permissions/use-feature clients/react/src/composer clients/sdk/src/app-login/permissions api/policy api/roles
/** Checks that the components hide what an application's policy forbids. */
import assert from 'node:assert/strict';
import { after, afterEach, before, describe, it } from 'mocha';
import type { Browser } from 'playwright-core';
import { waitFor } from '../../../core/testing/wait-for.ts';
import { openBrowser } from '../browser.ts';
import { HostSite } from '../host-site.ts';
import { type HostOptions, HostPage, STRICT_HOST } from './strict-host.ts';

const VOICE = 'Record a voice message';
const ALL = ['upload', 'preview_links', 'schedule'];

describe("components under an application's policy", function () {
  this.timeout(180_000);
  const site = new HostSite();
  let browser: Browser;

  const open = (options: HostOptions = {}): Promise<HostPage> =>
    HostPage.open(browser, site.url, { url: site.parley.server.url, user: 'ana', ...options });
  const grant = (role: string, conversationType: string, permissions: string[]): Promise<void> =>
    site.shop.update({ policy: { grants: [{ role, conversationType, permissions }] } });

  async function readMenu({ page }: HostPage): Promise<string[]> {
    await page.getByRole('menuitem').first().waitFor();
    const items = await page.getByRole('menuitem').allInnerTexts();
    await page.keyboard.press('Escape');
    return items;
  }

  async function readComposerMenu(host: HostPage, index = 0): Promise<string[]> {
    await host.button('Attach and more').nth(index).click();
    return readMenu(host);
  }

  async function canRemind(host: HostPage): Promise<boolean> {
    await host.message('Hello').click({ button: 'right' });
    return (await readMenu(host)).includes('Remind me');
  }

  before(async () => {
    [browser] = await Promise.all([openBrowser(), site.start(STRICT_HOST)]);
    await site.createGroup('order', 'order', ['ana', 'bo']);
    await site.createGroup('help', 'support', ['ana']);
    const message = { sender: 'bo', body: { message: { text: { body: 'Hello' } } } };
    await site.shop.backend.call('POST messages', {
      ...message,
      conversation: 'order',
      idempotencyKey: 'hello',
    });
  });
  afterEach(() => Promise.all(browser.contexts().map((context) => context.close())));
  after(() => Promise.all([browser.close(), site.stop()]));

  it("follow the user's role while the page is open", async () => {
    await grant('seller', '*', ALL);
    const host = await open();
    assert.deepEqual(await readComposerMenu(host), ['Create a poll']);
    assert.equal(await host.button(VOICE).count(), 0);
    assert.equal(await canRemind(host), false);
    await site.shop.backend.call('PUT users/ana', { role: 'seller' });
    await host.button(VOICE).waitFor();
    assert.deepEqual(await readComposerMenu(host), [
      'Add files',
      'Take a photo',
      'Create a poll',
      'Schedule message',
    ]);
    assert.equal(await canRemind(host), true);
    await site.shop.backend.call('PUT users/ana', { role: 'user' });
    await host.button(VOICE).waitFor({ state: 'hidden' });
    assert.deepEqual(host.logs, []);
  });

  it("apply a grant only in its type of conversation, and offer none of the workspace's features", async () => {
    await grant('*', 'order', ALL);
    const host = await open({
      user: undefined,
      parts: [
        ['Conversation', 'help'],
        ['Conversation', 'order'],
      ],
    });
    const { page } = host;
    let sent = '';
    page.on('websocket', (socket) =>
      socket.on('framesent', (frame) => (sent += String(frame.payload))),
    );
    await host.show({ user: 'ana' });
    await host.button(VOICE).waitFor();
    await host.field('help').waitFor();
    assert.deepEqual(await readComposerMenu(host, 0), ['Create a poll']);
    assert.equal((await readComposerMenu(host, 1)).length, 4);

    await host.field('help').pressSequentially(`${site.url}/denied :cat #gen`);
    await host.field().fill(`${site.url}/granted`);
    await waitFor(() => /MakeLinkCard[^}]*granted/.test(sent));
    assert.doesNotMatch(sent, /MakeLinkCard[^}]*denied|Channels\.List|Emoji\.List/);

    await host.send('/remind me to pay');
    await host.message('/remind me to pay').waitFor();
    await host.send('/shrug');
    await host.message('/shrug').waitFor();
    assert.deepEqual(host.logs, []);
  });

  it('keep a message whose permission was withdrawn, and log the missing grant', async () => {
    await grant('*', 'order', ['upload']);
    const host = await open();
    await host.button(VOICE).waitFor();
    await host.attach('invoice.txt');
    await host.button('Attach and more').click();
    const addFiles = host.page.getByRole('menuitem', { name: 'Add files' });
    await addFiles.waitFor();
    await site.shop.grant('call');
    await addFiles.waitFor({ state: 'hidden' });
    await host.page.getByRole('menuitem').press('Escape');
    await host.send('My invoice');
    await host.page.getByText('You don’t have permission').first().waitFor();
    await waitFor(() => host.logs.length > 0);
    assert.match(host.logs.join('\n'), /^Parley: .*role user .* upload permission.*PATCH \S+$/);
    await site.shop.grant('upload');
    await host.button(VOICE).waitFor();
    await host.button('Send again').click();
    const bo = await open({ user: 'bo' });
    await bo.message('My invoice').getByText('invoice.txt').waitFor();
  });
});
