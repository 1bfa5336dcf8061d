// @requires chromium
// @covers clients/web/src/encryption clients/react/src/encryption clients/sdk/src/encrypted
/** Tests enabling encryption in a DM and then linking two devices by QR code, on a server with default settings. */
import assert from 'node:assert/strict';
import { after, before, describe, it } from 'mocha';
import type { Page } from 'playwright-core';
import { BrowserFixture } from './browser-fixture.ts';
import { checkAccessibility } from './accessibility-check.ts';
import {
  find,
  openFromList,
  openDirect,
  openEncryptionSettings,
  pageErrors,
  send,
  signIn,
  waitForRows,
} from './user-actions.ts';

const PHONE = { viewport: { width: 390, height: 844 }, hasTouch: true, isMobile: true };

describe('optional encryption in browsers', () => {
  const fixture = new BrowserFixture();
  before(() => fixture.start());
  after(() => fixture.stop());

  it('stays out of the way until a member turns it on, and a QR code links a device', async () => {
    const [alice, bob] = [
      await fixture.createUser('alice', 'Alice Ray'),
      await fixture.createUser('bob', 'Bob Lind'),
    ];
    const sent: string[] = [];
    const newPhone = async (username: string): Promise<Page> => {
      const device = await fixture.newDevice(PHONE);
      device.context.on('request', (request) => sent.push(request.url(), request.postData() ?? ''));
      device.context.on('page', (page) =>
        page.on('websocket', (socket) =>
          socket.on('framesent', ({ payload }) => sent.push(String(payload))),
        ),
      );
      return signIn(device, username);
    };
    await openDirect(alice.page, bob.username);
    await send(alice.page, 'before');
    await openEncryptionSettings(bob.page);
    await bob.page.getByRole('button', { name: 'Link a device' }).waitFor();
    await bob.page.keyboard.press('Escape');
    const phone = await newPhone(bob.username);
    // Without encrypted history, neither device needs linking. The keys stay on the device that needed them last.
    for (const page of [phone, bob.page]) {
      await openEncryptionSettings(page);
      await page.getByRole('button', { name: 'Link a device' }).waitFor();
      await page.keyboard.press('Escape');
    }
    await openFromList(phone, 'Alice Ray');

    await alice.page.getByRole('button', { name: 'Details', exact: true }).click();
    await alice.page.getByRole('button', { name: 'Turn on encryption' }).click();
    await alice.page.getByText('Bob Lind uses a device that isn’t linked.').waitFor();
    await checkAccessibility(alice.page, 'confirming encryption');
    const question = alice.page.getByRole('group', { name: 'Turn on end-to-end encryption?' });
    await question.getByRole('button', { name: 'Turn on' }).click();
    await alice.page.getByText('You turned on end-to-end encryption').waitFor();
    await alice.page.getByRole('dialog').getByRole('button', { name: 'Close' }).click();
    await send(alice.page, 'secret');
    await openFromList(bob.page, 'Alice Ray');
    await bob.page.getByText('Alice Ray turned on end-to-end encryption').waitFor();
    await assertBothReadable(bob.page);
    await find(alice.page, 'secret');
    await alice.page.locator('[data-found]').waitFor();
    await alice.page.getByText('Your search terms are still sent to the server').waitFor();
    await alice.page.keyboard.press('Escape');

    // The phone shows a QR code. The laptop prompts the user, and the test opens the link there as a camera app would.
    await phone.getByRole('button', { name: 'Link this device' }).click();
    const link = await scanQrCode(phone);
    await checkAccessibility(phone, 'linking this device');
    await bob.page.evaluate(() => dispatchEvent(new Event('focus')));
    await bob.page.getByText('A browser wants access to your encrypted chats.').waitFor();
    await bob.page.getByRole('button', { name: 'Review' }).click();
    await bob.page.getByRole('dialog').getByText('A browser wants access').waitFor();
    await bob.page.getByLabel('Code from the new device').waitFor();
    assert.equal(await bob.page.locator('.link-qr').count(), 0);
    await bob.page.keyboard.press('Escape');
    await bob.page.goto(`/${link.hash}`);
    await approve(bob.page);
    await assertBothReadable(phone);

    // The other direction: the laptop shows a QR code, and a new phone opens its link.
    await openEncryptionSettings(alice.page);
    await alice.page.getByRole('button', { name: 'Link a device' }).click();
    const invitation = await scanQrCode(alice.page);
    const second = await newPhone(alice.username);
    await second.goto(`/${invitation.hash}`);
    await second.getByRole('button', { name: 'Continue' }).click();
    await approve(alice.page);
    await second.getByText('You can now read your encrypted messages on this device.').waitFor();
    await openFromList(second, 'Bob Lind');
    await assertBothReadable(second);

    for (const { hash } of [link, invitation])
      assert.ok(!sent.join().includes(hash.slice(hash.lastIndexOf('/') + 1)));
    assert.ok(sent.join().includes('Keys.PutVault'));
    assert.deepEqual(pageErrors, []);
  });
});

async function approve(page: Page): Promise<void> {
  const prompt = page.getByRole('group', { name: 'Link “A browser”?' });
  await prompt.getByRole('button', { name: 'Link device' }).click();
  await page.getByText('Device linked.').waitFor();
}

async function assertBothReadable(page: Page): Promise<void> {
  await waitForRows(page, (rows) => rows.map(({ text }) => text).join() === 'before,secret');
  const marked = page.locator('article[aria-label*="not end-to-end encrypted"]');
  await marked.filter({ hasText: 'before' }).waitFor();
  assert.equal(await marked.count(), 1);
}

/** Returns the link encoded in the page's QR code. */
async function scanQrCode(page: Page): Promise<URL> {
  return new URL((await page.locator('.link-qr[data-link]').getAttribute('data-link')) ?? '');
}
