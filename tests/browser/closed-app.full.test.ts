// @requires chromium
// @group browser-2
// @covers clients/web/src/worker clients/web/src/notifications services/push/unread-counts
/** Tests the icon's badge and the workspace's logo with real pushes, which reach the worker through the debugging protocol. */
import assert from 'node:assert/strict';
import { type Conversation, openThread } from '@parley/sdk';
import { after, before, describe, it } from 'mocha';
import type { Page } from 'playwright-core';
import { waitFor } from '../../core/testing/wait-for.ts';
import { FakeWebPush } from '../../services/push/testing/fake-web-push.ts';
import { call, logIn, signUpClient, type SignedUpClient } from './api.ts';
import { BrowserFixture } from './browser-fixture.ts';
import { chooseWorkspaceLayout } from './layout.ts';
import { FULL_DEVICE, signIn } from './user-actions.ts';

const LOGO = '/icon-512.png';
const RECORD_CALLS = `
  self.icons = [];
  navigator.setAppBadge = async (count) => { self.badge = count; };
  registration.showNotification = async (title, { icon }) => { icons.push(icon); };
  undefined`;

describe('a closed web app', () => {
  const fixture = new BrowserFixture(FULL_DEVICE);
  const service = new FakeWebPush();
  let ana: SignedUpClient;
  let ben: SignedUpClient;

  const post = async (to: Conversation, body: string): Promise<number> =>
    (await to.send({ text: { body } }).accepted).sequence;
  const waitForTitle = (page: Page, title: string): Promise<unknown> =>
    waitFor(async () => (await page.title()) === title, title);

  before(async () => {
    await Promise.all([fixture.start(), service.start()]);
    ana = await signUpClient(fixture.server.url, 'ana', 'Ana Ruiz');
    ben = await signUpClient(fixture.server.url, 'ben', 'Ben Quist');
  });
  after(async () => {
    await Promise.all([ana, ben].map((user) => user?.client.stop()));
    await Promise.all([fixture.stop(), service.stop()]);
  });

  it('continues the title’s count on its icon, and notifies with the workspace’s logo', async () => {
    await ana.client.stop();
    const { url, token, deviceId } = await logIn(fixture.server.url, ana.username);
    await call(`POST ${url}/v1/notification-settings`, { keywords: { words: ['deploy'] } }, token);
    const push = {
      provider: 'webpush',
      token: JSON.stringify(service.subscribe()),
      preview: 'full',
    };
    await call(`PATCH ${url}/v1/devices/${deviceId}`, { push }, token);
    const team = ben.client.createGroup({ name: 'ops', members: [ana.userId] });
    const dm = ben.client.direct(ana.userId);
    const thread = openThread(dm, await post(dm, 'Lunch?'));
    await post(team, 'deploy one');
    const device = await fixture.newDevice();
    const { context } = device;
    await context.route('**/v1/workspace', (route) => route.fulfill({ json: { logoUrl: LOGO } }));
    const page = await signIn(device, ana.username);
    await chooseWorkspaceLayout(page);
    await page.locator(`[data-conversation="${dm.id}"]`).click();
    await waitForTitle(page, '(1) Parley');
    await page.locator('.row').getByText('Lunch?').click({ button: 'right' });
    await page.getByRole('menuitem', { name: /unread/ }).click();
    await waitForTitle(page, '(2) Parley');
    await page.evaluate('navigator.serviceWorker.ready.then(() => true)');
    await waitFor(
      () =>
        page.evaluate<boolean>(
          `caches.match('/counts').then((r) => r?.json()).then((all) => all?.length === 1)`,
        ),
      'the stored counts',
    );

    const [worker] = context.serviceWorkers();
    assert.ok(worker);
    await worker.evaluate(RECORD_CALLS);
    const blank = await context.newPage();
    const debug = await context.newCDPSession(blank);
    let registrationId = '';
    debug.on('ServiceWorker.workerRegistrationUpdated', ({ registrations }) => {
      registrationId = registrations.at(-1)?.registrationId ?? registrationId;
    });
    await debug.send('ServiceWorker.enable');
    const { origin } = new URL(page.url());
    await page.close();
    /** Returns the badge after the message's push. As in Safari, retractions do not arrive. */
    const notify = async (to: Conversation, body: string): Promise<unknown> => {
      await post(to, body);
      const { payload } = await waitFor(
        () => service.taken.find((one) => String(one.payload['body']).endsWith(body)),
        body,
        { timeoutMs: 60_000 },
      );
      await debug.send('ServiceWorker.deliverPushMessage', {
        origin,
        registrationId,
        data: JSON.stringify(payload),
      });
      assert.equal(await waitFor(() => worker.evaluate<string>('icons.pop()'), 'the icon'), LOGO);
      return worker.evaluate('badge');
    };
    // A keyword comes first, because other pushes wait if the server has not yet seen the page close.
    assert.equal(await notify(team, 'deploy two'), 3);
    assert.equal(await notify(thread, 'Ramen?'), 4);
    assert.equal(await notify(thread, 'Tacos?'), 5);
    const read = [{ conversationId: team.id, sequence: team.info.get().head }];
    const { ok } = await fetch(`${url}/v1/receipts`, {
      method: 'POST',
      headers: { authorization: `Bearer ${token}`, 'content-type': 'application/json' },
      body: JSON.stringify({ read }),
    });
    assert.ok(ok);
    assert.equal(await notify(team, 'deploy three'), 4);
    await blank.goto(`${origin}/#/unread`);
    await waitForTitle(blank, '(4) Parley');
  });
});
