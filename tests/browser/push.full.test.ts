// @requires chromium
// @group browser-2
// @covers clients/web/src/worker services/push
/**
 * R080, R081: with no page open, a message triggers a notification, and clicking it opens the message. Browsers reach
 * their push service over the internet, so here the page subscribes to a fake service. Whatever the server sends there
 * is passed to the service worker through the browser's debugging protocol.
 */
import assert from 'node:assert/strict';
import { after, before, describe, it } from 'mocha';
import type { CDPSession, Page, Worker } from 'playwright-core';
import { waitFor } from '../../core/testing/wait-for.ts';
import { FakeWebPush } from '../../services/push/testing/fake-web-push.ts';
import { logIn, sendMessage } from './api.ts';
import { BrowserFixture, type TestUser } from './browser-fixture.ts';
import { FULL_DEVICE, openFromList, openDirect, pageErrors, send } from './user-actions.ts';

interface ShownNotification {
  readonly title: string;
  readonly body: string;
}

/**
 * Runs `action` and waits until `scope` has finished showing a notification. Polling `getNotifications()` instead is
 * not safe: Chromium treats a notification that is stored but not yet on screen as closed, and deletes it.
 */
async function untilShown(scope: Pick<Worker, 'evaluate'>, action: () => Promise<unknown>) {
  await scope.evaluate(() => {
    const { prototype } = ServiceWorkerRegistration;
    const show = Reflect.get(prototype, 'showNotification');
    Reflect.set(globalThis, 'hasShown', false);
    prototype.showNotification = async function (...args) {
      prototype.showNotification = show;
      await show.apply(this, args);
      Reflect.set(globalThis, 'hasShown', true);
    };
  });
  await action();
  await waitFor(() => scope.evaluate<boolean>('hasShown'), 'a notification');
}

describe('a browser whose pages are closed', () => {
  const fixture = new BrowserFixture(FULL_DEVICE);
  const service = new FakeWebPush();
  let ana: TestUser;
  let bo: TestUser;
  let worker: Worker;
  let other: Page;
  let debug: CDPSession;
  let registrationId = '';

  before(async () => {
    await service.start();
    await fixture.start();
    ana = await fixture.createUser('ana', 'Ana Ruiz');
    bo = await fixture.createUser('bo', 'Bo Lind');
    await openDirect(ana.page, bo.username);
    await send(ana.page, 'hello');
    await openFromList(bo.page, 'Ana Ruiz');
  });

  after(async () => {
    await fixture.stop();
    await service.stop();
  });

  /** Delivers a payload received by the fake service to the service worker, as the browser's push service would. */
  const deliver = async (payload: object): Promise<void> => {
    const { origin } = new URL(bo.page.url());
    const data = JSON.stringify(payload);
    await debug.send('ServiceWorker.deliverPushMessage', { origin, registrationId, data });
  };
  const notify = (payload: object): Promise<void> => untilShown(worker, () => deliver(payload));
  const shown = (): Promise<readonly ShownNotification[]> =>
    worker.evaluate(async () => {
      const { registration } = globalThis as unknown as {
        registration: { getNotifications(): Promise<Notification[]> };
      };
      return (await registration.getNotifications()).map(({ title, body }) => ({ title, body }));
    });

  /** Whether the notification with this text alerts the user again when it replaces an earlier one. */
  const renotifies = async (text: string): Promise<boolean | undefined> => {
    await waitFor(async () => (await shown())[0]?.body === text, `the notification "${text}"`);
    return worker.evaluate(async () => {
      const { registration } = globalThis as unknown as {
        registration: { getNotifications(): Promise<{ renotify: boolean }[]> };
      };
      return (await registration.getNotifications())[0]?.renotify;
    });
  };

  it('subscribes on a click', async () => {
    const { page, device } = bo;
    const subscription = service.subscribe();
    await page.evaluate((given) => {
      PushManager.prototype.subscribe = () =>
        Promise.resolve({ toJSON: () => given } as unknown as PushSubscription);
    }, subscription);
    worker =
      device.context.serviceWorkers()[0] ?? (await device.context.waitForEvent('serviceworker'));
    debug = await device.context.newCDPSession(page);
    debug.on('ServiceWorker.workerRegistrationUpdated', ({ registrations }) => {
      registrationId = registrations.at(-1)?.registrationId ?? registrationId;
    });
    await debug.send('ServiceWorker.enable');
    // Wait until now to grant the permission, because the page subscribes automatically as soon as it has permission.
    await device.context.grantPermissions(['notifications']);
    const caller = await logIn(fixture.server.url, bo.username);
    const hasPush = async (): Promise<boolean> => {
      const answer = await fetch(`${fixture.server.url}/v1/devices`, {
        headers: { authorization: `Bearer ${caller.token}` },
      });
      const { devices } = (await answer.json()) as { devices: { push?: object }[] };
      return devices.some(({ push }) => push !== undefined);
    };
    await page.getByRole('button', { name: 'Settings' }).click();
    await page.getByRole('button', { name: 'Notifications' }).click();
    const choice = page.getByRole('switch', { name: 'Notifications' });
    if ((await choice.getAttribute('aria-checked')) === 'true') {
      // Wait for each step, or the earlier subscription would be mistaken for the one created by the click.
      await waitFor(hasPush, 'the subscription from before');
      await choice.click();
      await waitFor(async () => !(await hasPush()), 'its end');
    }
    await choice.click();
    await waitFor(hasPush, 'a device with push');
  });

  it('gets one notification per conversation, and opens the conversation on a click', async () => {
    const { page, device } = bo;
    other = await device.context.newPage();
    debug = await device.context.newCDPSession(other);
    await debug.send('ServiceWorker.enable');
    const { origin } = new URL(page.url());
    await page.close();
    const caller = await logIn(fixture.server.url, ana.username);
    const { userId } = await logIn(fixture.server.url, bo.username);
    for (const body of ['are you there?', 'call me']) {
      const count = service.taken.length;
      await sendMessage(caller, `direct:${userId}`, { text: { body } });
      await waitFor(() => service.taken.length > count, `"${body}" at the push service`, {
        timeoutMs: 60_000,
      });
      await notify(service.taken.at(-1)?.payload ?? {});
    }
    assert.deepEqual(await shown(), [{ title: 'Ana Ruiz', body: 'call me' }]);
    const opened = await worker.evaluate(async () => {
      const scope = globalThis as unknown as {
        registration: { getNotifications(): Promise<Notification[]> };
        clients: { matchAll: () => Promise<unknown[]>; openWindow: (url: string) => Promise<void> };
        NotificationEvent: new (name: string, init: object) => Event;
        dispatchEvent(event: Event): boolean;
      };
      const [notification] = await scope.registration.getNotifications();
      return new Promise<string>((done) => {
        // Browsers open windows only after a real user click.
        scope.clients.matchAll = () => Promise.resolve([]);
        scope.clients.openWindow = (url) => Promise.resolve(done(url));
        scope.dispatchEvent(new scope.NotificationEvent('notificationclick', { notification }));
      });
    });
    await other.goto(origin + opened);
    await other.locator('.row', { hasText: 'call me' }).last().waitFor();
    // The page closes the conversation's notifications as it opens. Queue behind that, so that it spares the next one.
    await other.evaluate(async () => {
      await (await navigator.serviceWorker.getRegistration())?.getNotifications();
    });
    assert.deepEqual(await shown(), []);
  });

  it('dismisses a notification when its messages are read elsewhere', async () => {
    const conversationId = String(service.taken[0]?.payload['conversationId']);
    await notify({ kind: 'message', conversationId, title: 'Ana Ruiz', body: 'again' });
    assert.equal((await shown()).length, 1);
    await deliver({ kind: 'read', conversationId, sequence: 9 });
    await waitFor(async () => (await shown()).length === 0, 'none');
  });

  it('shows the sender of an encrypted message, which only the device knows', async () => {
    const conversationId = String(service.taken[0]?.payload['conversationId']);
    await notify({ kind: 'message', conversationId, sealed: 1 });
    assert.deepEqual(await shown(), [{ title: 'Ana Ruiz', body: 'New message' }]);
    assert.deepEqual(pageErrors, []);
  });

  it('alerts again for each pushed message, unless the push is quiet', async () => {
    const conversationId = String(service.taken[0]?.payload['conversationId']);
    await notify({ kind: 'message', conversationId, body: 'by day' });
    assert.equal(await renotifies('by day'), true);
    await notify({ kind: 'message', conversationId, body: 'by night', quiet: true });
    assert.equal(await renotifies('by night'), false);
  });

  it('alerts again for each message that an open page receives', async () => {
    await other.evaluate(() => void (location.hash = ''));
    await untilShown(other, () => send(ana.page, 'live'));
    assert.equal(await renotifies('live'), true);
  });

  it('closes the notification of a conversation that the user opens', async () => {
    assert.equal((await shown()).length, 1);
    await openFromList(other, 'Ana Ruiz');
    await waitFor(async () => (await shown()).length === 0, 'no notification');
  });

  it('shows the minimum versions instead of the app if the browser is too old', async () => {
    await other.addInitScript(() => Reflect.deleteProperty(Intl, 'Segmenter'));
    await other.reload();
    await other.getByRole('alert').getByText('This browser is too old').waitFor();
  });
});
