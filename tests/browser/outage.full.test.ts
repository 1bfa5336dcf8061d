// @requires chromium
// @group browser-2
// @no-rerun
// @covers clients/web/src/status clients/react/src/status clients/sdk/src/connection clients/sdk/src/outbox
/** Cases 5, 7, 9–12: tests server and tab crashes, being offline for days, and the handling of tokens, sessions and clocks. */
import assert from 'node:assert/strict';
import { after, afterEach, before, describe, it } from 'mocha';
import type { Page } from 'playwright-core';
import { deliberatePause } from '../../core/testing/deliberate-pause.ts';
import { waitFor } from '../../core/testing/wait-for.ts';
import { BrowserFixture } from './browser-fixture.ts';
import {
  areSettled,
  goOnline,
  getComposer,
  waitForDraft,
  readDrafts,
  uniqueUsername,
  openFromList,
  openDirect,
  readRows,
  send,
  SETTLED,
  signIn,
  signUp,
  readTexts,
  pageErrors,
  waitForRows,
} from './user-actions.ts';
import { RunningServer } from './running-server.ts';

const HOUR = 3_600_000;
const TOKEN_MS = 8_000;

describe('outages in a browser', () => {
  const fixture = new BrowserFixture();
  const { server } = fixture;
  const impatient = new RunningServer({ PARLEY_ACCESS_TOKEN_TTL_MS: String(TOKEN_MS) });

  before(async () => {
    await Promise.all([fixture.start(), impatient.start()]);
  });

  afterEach(() => fixture.closeDevices());

  after(async () => {
    await fixture.stop();
    await impatient.stop();
  });

  afterEach(() => assert.deepEqual(pageErrors, []));

  it('all 50 sends arrive once, in order and without failures when the server is killed midway (case 5)', async () => {
    const [ana, bo] = [await fixture.newDevice(), await fixture.newDevice()];
    const [anaName, boName] = [uniqueUsername('ana'), uniqueUsername('bo')];
    const anaPage = await signUp(ana, anaName);
    const boPage = await signUp(bo, boName);
    await openDirect(anaPage, boName);
    await openDirect(boPage, anaName);
    const wanted = Array.from({ length: 50 }, (_, i) => `amid ${i}`);
    for (const [i, text] of wanted.entries()) {
      await send(anaPage, text);
      if (i === 20) await server.kill();
      if (i === 35) await server.start();
    }
    await goOnline(ana);
    await goOnline(bo);
    const rows = await waitForRows(
      anaPage,
      (now) => now.length >= 50 && areSettled(now.slice(-50)),
      {
        ms: 40_000,
      },
    );
    assert.deepEqual(rows.map((row) => row.text).slice(-50), wanted);
    assert.equal(
      rows.some((row) => row.state === 'FAILED'),
      false,
    );
    await waitForRows(boPage, (now) => now.at(-1)?.text === 'amid 49', { ms: 40_000 });
    assert.deepEqual((await readTexts(boPage)).slice(-50), wanted);
  });

  it('a message queued for 24 hours fails with Retry, and Retry sends one copy (case 7)', async () => {
    const [ana, bo] = [await fixture.newDevice(), await fixture.newDevice()];
    const boName = uniqueUsername('bo');
    await ana.context.clock.install();
    const boPage = await signUp(bo, boName);
    const anaPage = await signUp(ana, uniqueUsername('ana'), 'Ana Late');
    await openDirect(anaPage, boName);
    await send(anaPage, 'before');
    await waitForRows(anaPage, (rows) => rows.length === 1 && areSettled(rows));
    ana.proxy.disconnect();
    await send(anaPage, 'a day late');
    await waitForRows(anaPage, (rows) => rows.at(-1)?.state === 'SENDING');
    await ana.context.clock.fastForward('23:59:00');
    assert.equal((await readRows(anaPage)).at(-1)?.state, 'SENDING');
    await ana.context.clock.fastForward('02:00');
    await waitForRows(anaPage, (rows) => rows.at(-1)?.state === 'FAILED');
    await goOnline(ana);
    await anaPage
      .locator('.failed', { hasText: 'Not sent.' })
      .getByRole('button', { name: 'Send again' })
      .click();
    await waitForRows(anaPage, (rows) => SETTLED.has(rows.at(-1)?.state ?? ''), { ms: 20_000 });
    await openFromList(boPage, 'Ana Late');
    await waitForRows(boPage, (rows) => rows.length === 2);
    assert.deepEqual(await readTexts(boPage), ['before', 'a day late']);
  });

  it('an edit queued for 24 hours shows that on its row, and Retry applies it', async () => {
    const [ana, bo] = [await fixture.newDevice(), await fixture.newDevice()];
    const boName = uniqueUsername('bo');
    await ana.context.clock.install();
    const boPage = await signUp(bo, boName);
    const anaPage = await signUp(ana, uniqueUsername('ana'), 'Ana Slow');
    await openDirect(anaPage, boName);
    await send(anaPage, 'as it was');
    await waitForRows(anaPage, (rows) => rows.length === 1 && areSettled(rows));
    ana.proxy.disconnect();
    await getComposer(anaPage).press('ArrowUp');
    await getComposer(anaPage).fill('as it is');
    await getComposer(anaPage).press('Enter');
    await waitForRows(anaPage, (rows) => rows[0]?.text === 'as it is');
    await ana.context.clock.fastForward('24:01:00');
    await waitForRows(anaPage, (rows) => rows[0]?.text === 'as it was');
    await goOnline(ana);
    await anaPage
      .locator('.failed', { hasText: 'Change not saved.' })
      .getByRole('button', { name: 'Retry' })
      .click();
    await openFromList(boPage, 'Ana Slow');
    await waitForRows(boPage, (rows) => rows[0]?.text === 'as it is', { ms: 20_000 });
    assert.equal(await anaPage.locator('.tick-failed').count(), 0);
  });

  it('short-lived tokens cause one refresh per expiry, no sign-in and no missed messages (case 10)', async () => {
    const [ana, bo] = [
      await fixture.newDevice({}, impatient),
      await fixture.newDevice({}, impatient),
    ];
    const [anaName, boName] = [uniqueUsername('ana'), uniqueUsername('bo')];
    let liveRefreshes = 0;
    ana.context.on('page', (page) =>
      page.on('websocket', (socket) =>
        socket.on('framesent', ({ payload }) => {
          if (payload.includes('Auth.Refresh')) liveRefreshes++;
        }),
      ),
    );
    const countRefreshes = (): number =>
      liveRefreshes + ana.proxy.countRequests('/v1/auth/refresh');
    const anaPage = await signUp(ana, anaName, 'Ana Brief');
    const boPage = await signUp(bo, boName);
    await openDirect(boPage, anaName);
    await send(boPage, 'tick 0');
    await openFromList(anaPage, boName);
    const before = countRefreshes();
    const lives = 3;
    const beganMs = performance.now();
    for (let i = 1; i <= lives * 4; i++) {
      await deliberatePause(TOKEN_MS / 4, 'spreads the messages over several token lifetimes');
      await send(boPage, `tick ${i}`);
    }
    await waitForRows(anaPage, (rows) => rows.length === lives * 4 + 1);
    const refreshes = countRefreshes() - before;
    assert.ok(liveRefreshes > 0, 'no refresh used the WebSocket');
    // With such a short lifetime, the server warns at the halfway point, so a token lasts four to eight seconds. On a
    // busy machine the sends take longer, so more tokens expire during the test.
    const lived = Math.ceil((performance.now() - beganMs) / TOKEN_MS);
    assert.ok(refreshes >= lives - 1 && refreshes <= lived * 2 + 1, `${refreshes} refreshes`);
    assert.equal(await anaPage.getByLabel('Password').count(), 0);
    assert.equal(ana.proxy.countRequests('/v1/auth/login'), 0);
  });

  it('the draft and outbox survive when the same user signs in after a revoked session (case 11)', async () => {
    const [ana, other, bo] = [
      await fixture.newDevice(),
      await fixture.newDevice(),
      await fixture.newDevice(),
    ];
    const [anaName, boName] = [uniqueUsername('ana'), uniqueUsername('bo')];
    await signUp(bo, boName);
    const anaPage = await signUp(ana, anaName);
    await openDirect(anaPage, boName);
    await send(anaPage, 'first');
    await waitForRows(anaPage, (rows) => rows.length === 1 && areSettled(rows));
    ana.proxy.disconnect();
    await send(anaPage, 'waiting');
    await getComposer(anaPage).fill('half a thought');
    await waitForDraft(anaPage, 'half a thought');
    assert.match(await dumpCache(anaPage), /"first"/);
    await revokeOthers(await signIn(other, anaName));
    await goOnline(ana);
    await anaPage.getByRole('heading', { name: 'Sign in to Parley' }).waitFor();
    assert.doesNotMatch(await dumpCache(anaPage), new RegExp(`"first"|${boName}`));
    await signIn(ana, anaName, anaPage);
    await openFromList(anaPage, boName);
    await waitForRows(anaPage, (rows) => rows.length === 2 && areSettled(rows));
    assert.deepEqual(await readTexts(anaPage), ['first', 'waiting']);
    assert.equal(await getComposer(anaPage).inputValue(), 'half a thought');
  });

  it('clocks two hours ahead and a day behind still show one order and the server’s times (case 12)', async () => {
    const [ahead, behind, right] = [
      await fixture.newDevice(),
      await fixture.newDevice(),
      await fixture.newDevice(),
    ];
    await ahead.context.clock.install({ time: Date.now() + 2 * HOUR });
    await behind.context.clock.install({ time: Date.now() - 24 * HOUR });
    const [aheadName, behindName] = [uniqueUsername('ahead'), uniqueUsername('behind')];
    const aheadPage = await signUp(ahead, aheadName);
    const behindPage = await signUp(behind, behindName);
    await openDirect(aheadPage, behindName);
    await openDirect(behindPage, aheadName);
    for (let i = 0; i < 4; i++) {
      await send(i % 2 === 0 ? aheadPage : behindPage, `turn ${i}`);
      for (const page of [aheadPage, behindPage])
        await waitForRows(
          page,
          (rows) => rows.length === i + 1 && (rows.at(-1)?.sequence ?? 0) > 0,
        );
    }
    const rightPage = await signIn(right, aheadName);
    await openFromList(rightPage, behindName);
    const facts = async (page: Page): Promise<string[]> =>
      (await waitForRows(page, (rows) => rows.length === 4)).map(
        (row) => `${row.text} ${row.time}`,
      );
    const truth = await facts(rightPage);
    assert.deepEqual(await facts(aheadPage), truth);
    assert.deepEqual(await facts(behindPage), truth);
    assert.equal(await aheadPage.locator('.mark-day').count(), 1);
  });

  it('a tab killed on Enter leaves the text in the draft or the outbox, never both or neither (case 9)', async () => {
    const [ana, bo] = [
      await fixture.createUser('ana', 'Ana Ruiz'),
      await fixture.createUser('bo', 'Bo Lind'),
    ];
    await openDirect(ana.page, bo.username);
    await openDirect(bo.page, ana.username);
    const found: string[] = [];
    for (const delayMs of [0, 1, 4, 20]) {
      const text = `killed ${found.length}`;
      const page = await ana.device.context.newPage();
      await page.goto(`/${await ana.page.evaluate(() => location.hash)}`);
      await getComposer(page).fill(text);
      await waitForDraft(page, text);
      await crashOnEnter(page, delayMs);
      const next = await ana.device.context.newPage();
      await next.goto(`/${await ana.page.evaluate(() => location.hash)}`);
      await getComposer(next).waitFor();
      const place = async (): Promise<string> => {
        const draft = (await getComposer(next).inputValue()) === text ? ['draft'] : [];
        const rows = (await readTexts(next)).filter((row) => row === text).map(() => 'outbox');
        return [...draft, ...rows].join(' and ');
      };
      await waitFor(async () => (await place()) !== '');
      // Once a later message arrives, we know that the new tab has loaded its storage and caught up.
      const marker = `marker ${found.length}`;
      await send(bo.page, marker);
      await waitForRows(
        next,
        (rows) => rows.some((row) => row.text === marker) && areSettled(rows),
      );
      const where = await place();
      assert.match(where, /^(draft|outbox)$/, `${text}, ${delayMs} ms: ${where}`);
      found.push(where);
      await getComposer(next).fill('');
      await waitFor(
        async () => !(await readDrafts(next)).includes(text),
        'the draft to be deleted',
      );
      await next.close();
    }
    assert.equal(found.length, 4);
  });
});

async function crashOnEnter(page: Page, delayMs: number): Promise<void> {
  const devtools = await page.context().newCDPSession(page);
  const crashed = new Promise<void>((done) => page.once('crash', () => done()));
  await page.evaluate(() => {
    document
      .querySelector('.composer textarea')
      ?.dispatchEvent(
        new KeyboardEvent('keydown', { key: 'Enter', bubbles: true, cancelable: true }),
      );
  });
  if (delayMs > 0) await deliberatePause(delayMs, 'the moment of the crash');
  devtools.send('Page.crash').catch(() => undefined);
  await crashed;
  await page.close();
}

/** All tables of the IndexedDB cache, as JSON. */
function dumpCache(page: Page): Promise<string> {
  return page.evaluate(async () => {
    const done = <T>(request: IDBRequest<T>): Promise<T> =>
      new Promise((resolve, reject) => {
        request.onsuccess = () => resolve(request.result);
        request.onerror = () => reject(request.error ?? new Error('no database'));
      });
    const cache = (await indexedDB.databases()).find(({ name }) => name?.endsWith('.cache'));
    const database = await done(indexedDB.open(cache?.name ?? ''));
    const tables = [...database.objectStoreNames].map((name) =>
      done(database.transaction(name).objectStore(name).getAll()),
    );
    const data = JSON.stringify(await Promise.all(tables));
    database.close();
    return data;
  });
}

async function revokeOthers(page: Page): Promise<void> {
  await page.getByRole('button', { name: 'Settings' }).click();
  await page.getByRole('button', { name: 'Signed-in devices' }).click();
  const others = page.locator('[data-session] button');
  await others.first().waitFor();
  await others.first().click();
  await others.first().waitFor({ state: 'detached' });
}
