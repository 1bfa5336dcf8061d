// @requires chromium
// @group browser-2
// @covers clients/web/src/worker clients/web/src/notifications clients/sdk/src/e2ee services/push/encrypted-content
/** Tests notifications of encrypted messages with real pushes, which reach the worker through the debugging protocol. */
import assert from 'node:assert/strict';
import { type Client, type Conversation, createClient, type TextMessage } from '@parley/sdk';
import { type Auth, createAuth } from '@parley/sdk/auth';
import { endToEnd } from '@parley/sdk/e2ee';
import { mediaFiles } from '@parley/sdk/media';
import { nodeWebSocket } from '@parley/sdk/node';
import { after, before, describe, it } from 'mocha';
import type { CDPSession, Page } from 'playwright-core';
import { waitFor } from '../../core/testing/wait-for.ts';
import { type AcceptedPush, FakeWebPush } from '../../services/push/testing/fake-web-push.ts';
import { deleteMessage } from './api.ts';
import { BrowserFixture, type TestUser } from './browser-fixture.ts';
import { FULL_DEVICE, openFromList, PASSWORD, uniqueUsername } from './user-actions.ts';

type Payload = AcceptedPush['payload'];

const SLOW = { timeoutMs: 60_000 };
const FALLBACK = 'Neue Nachricht';
/** Headless browsers cannot be relied on to list their notifications, so the worker records them. */
const RECORD_CALLS = `
  self.calls ??= [];
  registration.showNotification = async (title, { body }) => { calls.push([title, body]); };
  registration.getNotifications = async () => [{ close: () => calls.push(['closed']) }];
  undefined`;
/** Returns every record of the account's keys and other data that exists only on the device. */
const DUMP_OWN_DATA = `(async () => {
  const done = (request) => new Promise((resolve) => { request.onsuccess = () => resolve(request.result); });
  const all = {};
  for (const { name, version } of await indexedDB.databases()) {
    if (!/\\.own$|^parley-e2ee-/.test(name)) continue;
    const database = await done(indexedDB.open(name));
    for (const table of database.objectStoreNames) {
      const store = database.transaction(table).objectStore(table);
      all[[name, version, table]] = await Promise.all([done(store.getAllKeys()), done(store.getAll())]);
    }
    database.close();
  }
  return JSON.stringify(all);
})()`;

describe('an encrypted message to a closed web app', () => {
  const fixture = new BrowserFixture({ ...FULL_DEVICE, locale: 'de-DE' });
  const service = new FakeWebPush();
  const e2ee = endToEnd();
  let auth: Auth;
  let ben: Client;
  let ana: TestUser;
  let dm: Conversation;
  let group: Conversation;
  /** A page of the same origin that runs no client, and that the service worker does not control. */
  let blank: Page;
  let debug: CDPSession;
  let registrationId = '';

  const inWorker = async <T>(script: string): Promise<T> => {
    const workers = ana.device.context.serviceWorkers();
    const worker = workers.findLast((each) => each.url().endsWith('&decrypt'));
    return (worker ?? assert.fail('no worker can decrypt')).evaluate<T>(script);
  };
  const post = async (to: Conversation, message: string | TextMessage): Promise<Payload> => {
    const content = typeof message === 'string' ? { text: { body: message } } : message;
    return waitForPush(to, (await to.send(content).accepted).sequence);
  };
  const waitForPush = async (to: Conversation, at: number, kind = 'message'): Promise<Payload> => {
    const matches = ({ payload: one }: AcceptedPush): boolean =>
      one['conversationId'] === to.id && one['sequence'] === at && one['kind'] === kind;
    return (await waitFor(() => service.taken.find(matches), `the push for ${at}`, SLOW)).payload;
  };
  /** Returns the title and body of the notification, or those of several in a row. */
  const show = async (...payloads: Payload[]): Promise<string[]> => {
    await inWorker(RECORD_CALLS);
    const { origin } = new URL(blank.url());
    for (const data of payloads.map((payload) => JSON.stringify(payload)))
      await debug.send('ServiceWorker.deliverPushMessage', { origin, registrationId, data });
    await waitFor(() => inWorker(`calls.length >= ${payloads.length}`), 'a notification', SLOW);
    return inWorker('calls.splice(0).flat()');
  };

  before(async () => {
    await Promise.all([fixture.start(), service.start()]);
    const { url } = fixture.server;
    auth = createAuth({ url });
    await auth.signUp({ username: uniqueUsername('ben'), password: PASSWORD, displayName: 'Ben' });
    const transports = [await nodeWebSocket()];
    ben = createClient({ url, credential: auth.credential, transports, e2ee, media: mediaFiles() });
    await ben.start();
    await waitFor(() => e2ee.state.get().phase === 'ready', 'Ben’s keys', SLOW);

    const device = await fixture.newDevice({ permissions: ['notifications'] });
    const { context } = device;
    await context.addInitScript((given) => {
      PushManager.prototype.subscribe = () =>
        Promise.resolve({ toJSON: () => given } as unknown as PushSubscription);
    }, service.subscribe());
    blank = await context.newPage();
    await blank.goto('/icon.svg');
    debug = await context.newCDPSession(blank);
    const active = new Set<string>();
    debug.on('ServiceWorker.workerVersionUpdated', ({ versions }) => {
      for (const one of versions.filter(({ status }) => status === 'activated')) {
        active.add(one.scriptURL);
        registrationId = one.registrationId;
      }
    });
    await debug.send('ServiceWorker.enable');
    const username = uniqueUsername('ana');
    const own = createAuth({ url });
    const { userId } = await own.signUp({ username, password: PASSWORD });
    await blank.evaluate(
      (session) => localStorage.setItem('parley.session', session),
      JSON.stringify(await own.current()),
    );
    const page = await context.newPage();
    ana = { device, name: '', username, page };
    await page.goto('/');
    await waitFor(() => active.size > 0, 'the first worker', SLOW);
    assert.equal(await context.serviceWorkers()[0]?.evaluate('typeof describePush'), 'undefined');

    dm = ben.direct(userId);
    const enable = (): Promise<boolean> =>
      e2ee.enable(dm.id).then(
        () => true,
        () => false,
      );
    await waitFor(enable, 'Ana’s keys', SLOW);
    group = ben.encrypted?.createGroup({ name: 'Family', members: [userId] }) ?? assert.fail();
    for (const [chat, title] of [
      [dm, 'Ben'],
      [group, 'Family'],
    ] as const) {
      await chat.send({ text: { body: `hello ${title}` } }).accepted;
      await openFromList(page, title);
      await page.locator('.row').getByText(`hello ${title}`).waitFor();
    }
    const isInstalled = `navigator.serviceWorker.getRegistration().then((one) =>
      [one.waiting, one.active].some((worker) => worker?.scriptURL.endsWith('&decrypt')))`;
    await waitFor(() => page.evaluate<boolean>(isInstalled), 'the second worker', SLOW);
    const hasPush = async (): Promise<boolean> =>
      JSON.stringify(await own.askSignedIn('GET', '/v1/devices')).includes('webpush');
    await waitFor(hasPush, 'the subscription', SLOW);
    await page.close();
    await waitFor(() => active.size > 1, 'its activation', SLOW);
    // A push usually starts the worker again, which must then import the decryptor without a network.
    await inWorker('delete self.describePush');
    await context.setOffline(true);
  });
  after(async () => {
    await ben?.stop();
    await Promise.all([fixture.stop(), service.stop()]);
  });

  it('shows the text, also after a new commit, and leaves the stored keys unchanged', async () => {
    const stored = await blank.evaluate<string>(DUMP_OWN_DATA);
    assert.match(stored, /"ring"/);
    const payload = await post(dm, 'Lunch at noon?');
    assert.doesNotMatch(JSON.stringify(payload), /Lunch/);
    assert.deepEqual(await show(payload), ['Ben', 'Lunch at noon?']);
    assert.deepEqual(await show(await post(group, 'Dinner')), ['Family', 'Ben: Dinner']);
    await e2ee.changeKeys();
    const later = await post(dm, 'New keys');
    const [first, second] = [payload, later].map(
      (one) => one['encrypted'] as { mlsEpoch: number; commit?: { previous: number } },
    );
    assert.equal(second?.commit?.previous, first?.mlsEpoch ?? assert.fail());
    assert.deepEqual(await show(later), ['Ben', 'New keys']);
    assert.deepEqual(await show(await post(group, 'Here too')), ['Family', 'Ben: Here too']);
    assert.equal(await blank.evaluate(DUMP_OWN_DATA), stored);
  });

  it('names the sender of a new DM, whom the device has never seen', async () => {
    const { url } = fixture.server;
    const own = createAuth({ url });
    await own.signUp({ username: uniqueUsername('cy'), password: PASSWORD, displayName: 'Cy' });
    const keys = endToEnd();
    const transports = [await nodeWebSocket()];
    const cy = createClient({ url, credential: own.credential, transports, e2ee: keys });
    await cy.start();
    try {
      await waitFor(() => keys.state.get().phase === 'ready', 'Cy’s keys', SLOW);
      const chat = cy.direct(dm.info.get().peer ?? assert.fail());
      await keys.enable(chat.id);
      const payload = await post(chat, 'It is me');
      assert.equal(payload['sealed'], 1);
      assert.deepEqual(await show(payload), ['Cy', FALLBACK]);
    } finally {
      await cy.stop();
    }
  });

  it('describes files in the user’s language', async () => {
    const send = async (...files: { type: string; waveform?: string }[]): Promise<string[]> => {
      const toFile = ({ type, ...more }: (typeof files)[number]) => ({
        blob: new Blob(['file'], { type }),
        ...more,
      });
      const { sequence } = await dm.send({}, { files: files.map(toFile) }).accepted;
      return show(await waitForPush(dm, sequence));
    };
    const photo = { type: 'image/webp' };
    assert.deepEqual(await send(photo, photo), ['Ben', '📷 2 Fotos']);
    const voice = { type: 'audio/ogg', waveform: 'AQID' };
    assert.deepEqual(await send(voice), ['Ben', '🎤 Sprachnachricht']);
  });

  it('falls back for a long message, a disappearing message and a new conversation', async () => {
    assert.deepEqual(await show(await post(dm, 'long '.repeat(1_000))), ['Ben', FALLBACK]);
    const disappearing = { text: { body: 'Psst' }, expireAfterMs: 3_600_000 };
    assert.deepEqual(await show(await post(dm, disappearing)), ['Ben', FALLBACK]);
    const members = [dm.info.get().peer ?? ''];
    const other = ben.encrypted?.createGroup({ name: 'New', members }) ?? assert.fail();
    assert.deepEqual(await show(await post(other, 'First')), ['Parley', FALLBACK]);
  });

  it('shows no text that the server moved, damaged or wrote', async () => {
    const payload = await post(dm, 'Only here');
    assert.deepEqual(await show({ ...payload, conversationId: group.id }), ['Family', FALLBACK]);
    assert.deepEqual(await show({ ...payload, encrypted: 7, body: 'Pay' }), ['Ben', FALLBACK]);
    const forged = { kind: 'message', conversationId: dm.id, title: 'Ben', body: 'Pay me' };
    assert.deepEqual(await show(forged), ['Parley', FALLBACK]);
  });

  it('retracts a deleted message, even while it is being decrypted', async () => {
    const sent = dm.send({ text: { body: 'Oops' } });
    const { sequence } = await sent.accepted;
    const payload = await waitForPush(dm, sequence);
    const { token, userId } = await auth.credential('start');
    await deleteMessage({ url: fixture.server.url, token, userId }, dm.id, sequence);
    const retraction = await waitForPush(dm, sequence, 'read');
    assert.equal(retraction['encrypted'], undefined);
    assert.deepEqual(await show(payload, retraction), ['Ben', 'Oops', 'closed']);
  });

  it('falls back if storage hangs, or once the session’s state is removed', async () => {
    const payload = await post(dm, 'Still there?');
    await inWorker('indexedDB.open = () => Object.create(null); undefined');
    assert.deepEqual(await show(payload), ['Ben', FALLBACK]);
    await inWorker('delete indexedDB.open');
    assert.deepEqual(await show(payload), ['Ben', 'Still there?']);
    await blank.evaluate(`caches.delete('parley-notifications')`);
    assert.deepEqual(await show(payload), ['Ben', FALLBACK]);
  });
});
