// @requires chromium
// @covers clients/web/src/encryption clients/sdk/src/lazy-e2ee clients/sdk/src/e2ee/standby
/** Counts a page's requests for the encryption code, on a server with default settings. */
import assert from 'node:assert/strict';
import { after, before, describe, it } from 'mocha';
import type { Page } from 'playwright-core';
import { waitFor } from '../../core/testing/wait-for.ts';
import { BrowserFixture, type TestUser } from './browser-fixture.ts';
import {
  find,
  openDirect,
  openEncryptionSettings,
  openFromList,
  pageErrors,
  send,
  signIn,
  waitForRows,
} from './user-actions.ts';

interface Visit {
  readonly page: Page;
  requests: number;
  /** The frames that the page sent. */
  sent: string;
  /** While this is set, it collects the deliveries of the server's frames. */
  held?: (() => void)[] | undefined;
}

describe('loading the encryption code', () => {
  const fixture = new BrowserFixture();
  before(() => fixture.start());
  after(() => fixture.stop());

  it('a later visit chats without it, until a control or an encrypted chat needs it', async () => {
    const alice = await fixture.createUser('alice', 'Alice Ray');
    const bob = await fixture.createUser('bob', 'Bob Lind');
    await openDirect(alice.page, bob.username);
    await send(alice.page, 'hello');
    await takeKeys(bob.page);
    // Key operations run in order, so a second round also waits until the keys are marked as unused.
    await bob.page.keyboard.press('Escape');
    await takeKeys(bob.page);

    const holder = await revisit(bob);
    await send(holder.page, 'with keys');
    await waitForText(alice.page, 'with keys');
    await find(holder.page, 'hello');
    await holder.page.locator('[data-found]').waitFor();
    assert.equal(holder.requests, 0);

    const phone = await signIn(await fixture.newDevice(), bob.username);
    await takeKeys(phone);
    await phone.close();
    const locked = await revisit(bob);
    await send(locked.page, 'without keys');
    await waitForText(alice.page, 'without keys');
    assert.equal(locked.requests, 0);
    await takeKeys(locked.page);
    assert.equal(locked.requests, 1);

    // Bob sends a message before he learns that Alice has turned on encryption.
    const last = await revisit(bob);
    await send(last.page, 'plain');
    await waitForText(alice.page, 'plain');
    await alice.page.getByRole('button', { name: 'Details', exact: true }).click();
    await alice.page.getByRole('button', { name: 'Turn on encryption' }).click();
    const held: (() => void)[] = (last.held = []);
    const question = alice.page.getByRole('group', { name: 'Turn on end-to-end encryption?' });
    await question.getByRole('button', { name: 'Turn on' }).click();
    await alice.page.getByText('You turned on end-to-end encryption').waitFor();
    await alice.page.getByRole('dialog').getByRole('button', { name: 'Close' }).click();
    await send(last.page, 'crossing');
    await waitFor(() => last.sent.includes('crossing'), 'the unencrypted attempt');
    await send(alice.page, 'secret');
    assert.equal(last.requests, 0);
    last.held = undefined;
    for (const deliver of held) deliver();
    await waitForText(last.page, 'secret');
    await waitForText(alice.page, 'crossing');
    assert.equal(last.requests, 1);
    assert.deepEqual(pageErrors, []);
  });
});

/** Replaces the user's page with a new one that shows the chat with Alice. */
async function revisit(user: TestUser): Promise<Visit> {
  await user.page.close();
  const page = (user.page = await user.device.context.newPage());
  const visit: Visit = { page, requests: 0, sent: '' };
  page.on('request', (request) => {
    if (request.url().includes('/assets/e2ee-')) visit.requests++;
  });
  await page.routeWebSocket(/./, (socket) => {
    const server = socket.connectToServer();
    socket.onMessage((frame) => {
      visit.sent += String(frame);
      server.send(frame);
    });
    server.onMessage((frame) => {
      if (visit.held) visit.held.push(() => socket.send(frame));
      else socket.send(frame);
    });
  });
  await page.goto('/');
  await openFromList(page, 'Alice Ray');
  return visit;
}

async function takeKeys(page: Page): Promise<void> {
  await openEncryptionSettings(page);
  await page.getByRole('button', { name: 'Link a device' }).waitFor();
}

function waitForText(page: Page, wanted: string): Promise<unknown> {
  return waitForRows(page, (rows) => rows.some(({ text }) => text === wanted));
}
