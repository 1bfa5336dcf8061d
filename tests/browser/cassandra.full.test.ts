// @requires chromium java-17 maven openssl
// @covers storage-engine/archive broker/runtime/archive
/** Tests an outage of a real Cassandra in the web client. The other faults are in tests/cassandra. */
import assert from 'node:assert/strict';
import { after, before, describe, it } from 'mocha';
import type { Browser, Locator, Page } from 'playwright-core';
import { waitFor } from '../../core/testing/wait-for.ts';
import { CassandraUnderTest } from '../cassandra/cassandra-under-test.ts';
import { checkAccessibility } from './accessibility-check.ts';
import { call, deleteMessage, logIn, sendMessage, sendTexts } from './api.ts';
import { openBrowser } from './browser.ts';
import { RunningServer } from './running-server.ts';
import {
  closeDevice,
  type Device,
  goOnline,
  LIGHT_DEVICE,
  openDevice,
  openFromList,
  pageErrors,
  PASSWORD,
  readTexts,
  send,
  signIn,
  waitForRows,
} from './user-actions.ts';

const PATIENCE = { timeoutMs: 180_000 };
const UNAVAILABLE = 'Older messages are temporarily unavailable.';

async function scrollUpTo(page: Page, wanted: Locator): Promise<void> {
  await page.mouse.move(700, 400);
  const step = async (): Promise<boolean> => {
    if ((await wanted.count()) > 0) return true;
    await page.mouse.wheel(0, -600);
    return false;
  };
  await waitFor(step, 'older messages', PATIENCE);
}

describe('history in Cassandra in a browser', () => {
  const cassandra = new CassandraUnderTest();
  const env: Record<string, string> = {
    PARLEY_SHARDS: '2',
    PARLEY_RATE_LIMITS: 'off',
    PARLEY_FLUSH_INTERVAL_MS: '300',
    PARLEY_HISTORY_ARCHIVE_AFTER_MS: '1000',
  };
  const server = new RunningServer(env);
  let browser: Browser | undefined;
  let device: Device | undefined;

  before(async () => {
    await cassandra.prepare();
    await cassandra.start();
    env['PARLEY_HISTORY_URL'] = cassandra.getUrl('parley');
    await server.start();
    browser = await openBrowser();
    device = await openDevice(browser, () => server.url, LIGHT_DEVICE);
  });

  after(async () => {
    await cassandra.remove();
    if (device !== undefined) await closeDevice(device);
    await browser?.close();
    await server.stop();
  });

  it('keeps sending and recent history working during an outage, and retries the rest', async () => {
    assert.ok(device);
    const { url } = server;
    for (const username of ['ana', 'bob'])
      await call(`POST ${url}/v1/auth/signup`, { username, password: PASSWORD });
    const ana = await logIn(url, 'ana');
    const headers = { authorization: `Bearer ${ana.token}` };
    const direct = `direct:${(await logIn(url, 'bob')).userId}`;
    await sendTexts(
      ana,
      direct,
      Array.from({ length: 230 }, (_, i) => `old ${i + 1}`),
    );
    const isMoved = async (): Promise<boolean> =>
      /^parley_store_history_moved_total\S* [1-9]/m.test(
        await (await fetch(`${url}/metrics`)).text(),
      );
    await waitFor(isMoved, 'the move of the first 128 messages', PATIENCE);
    const restartInOutage = async (): Promise<void> => {
      await server.kill();
      cassandra.setFrozen(true);
      await server.start();
    };
    const endOutage = async (): Promise<void> => {
      cassandra.setFrozen(false);
      const path = `${url}/v1/conversations/${direct}/messages?before=129`;
      await waitFor(async () => (await fetch(path, { headers })).ok, 'Cassandra', PATIENCE);
    };
    await endOutage();
    for (const threadRoot of [1, 200])
      await sendMessage(ana, direct, { text: { body: 'reply' }, threadRoot });
    await deleteMessage(ana, direct, 126);
    await restartInOutage();
    const threads = await (await fetch(`${url}/v1/threads`, { headers })).text();
    assert.deepEqual(threads.match(/old \d+/g), ['old 200']);

    const page = await signIn(device, 'ana');
    await openFromList(page, 'bob');
    await waitForRows(page, (rows) => rows.at(-1)?.text === 'old 230');
    const edge = page.locator('.edge', { hasText: UNAVAILABLE });
    await scrollUpTo(page, edge);
    assert.equal((await readTexts(page))[0], 'old 129');
    await edge.scrollIntoViewIfNeeded();
    await checkAccessibility(page, 'history-unavailable');
    await endOutage();
    await edge.getByRole('button', { name: 'Retry' }).dispatchEvent('click');
    const archived = page.locator('.row[data-sequence="127"]', { hasText: 'old 127' });
    await archived.waitFor();
    assert.doesNotMatch(await page.locator('.row[data-sequence="126"]').innerText(), /old 126/);

    await restartInOutage();
    await goOnline(device);
    await archived.press('Enter');
    await page.getByRole('menuitem', { name: /^Edit/ }).click();
    await send(page, 'changed');
    await archived.getByText(UNAVAILABLE).waitFor();
    await page.setViewportSize({ width: 390, height: 844 });
    await checkAccessibility(page, 'history-change-failed');
    await send(page, 'still sending');
    await waitForRows(page, (rows) =>
      rows.some((row) => row.text === 'still sending' && row.sequence > 0),
    );
    assert.deepEqual(pageErrors, []);
  });
});
