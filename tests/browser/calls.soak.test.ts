// @requires chromium coturn firefox
/** Calls with Firefox, in a group of four, across nodes, and with faults that take long to detect (R243). */
import assert from 'node:assert/strict';
import { after, afterEach, before, describe, it } from 'mocha';
import type { Browser } from 'playwright-core';
import { ClusterProcess } from '../harness/cluster-process.ts';
import { waitFor } from '../../core/testing/wait-for.ts';
import { Coturn } from '../harness/peers/coturn.ts';
import { checkAccessibility } from './accessibility-check.ts';
import { call, logIn } from './api.ts';
import { BrowserProcesses } from './browser-processes.ts';
import { openBenchmarkBrowser, openBrowser } from './browser.ts';
import {
  type CallUser,
  closeCallUsers,
  createCallUser,
  press,
  readStatistics,
  recordConnections,
  waitForMedia,
} from './call-actions.ts';
import { openFirefox } from './firefox.ts';
import { RunningServer } from './running-server.ts';
import { openDirect, openFromList, PASSWORD } from './user-actions.ts';

describe('calls, at length', () => {
  const stops: (() => Promise<unknown>)[] = [];
  let browser: Browser;
  before(async () => {
    browser = await openBrowser();
  });
  afterEach(async () => {
    await closeCallUsers();
    await Promise.all(stops.splice(0).map((stop) => stop()));
  });
  after(() => browser.close());

  const createUser = (url: string, name: string): Promise<CallUser> =>
    createCallUser(browser, () => url, name);

  /** One browser cannot carry a whole group's packets on a busy machine: they queue for seconds, and its camera stalls. */
  async function createUserInOwnBrowser(url: string, name: string): Promise<CallUser> {
    const own = await openBenchmarkBrowser();
    stops.push(() => own.close());
    return createCallUser(own, () => url, name);
  }

  async function startServer(path: 'direct' | 'relay' | 'denied'): Promise<string> {
    const coturn = new Coturn();
    if (path !== 'direct') await coturn.start(path === 'relay');
    const server = new RunningServer(path === 'direct' ? {} : coturn.relayOnlySettings);
    stops.push(() => Promise.all([coturn.stop(), server.stop()]));
    await server.start();
    return server.url;
  }

  for (const path of ['direct', 'relay'] as const) {
    it(`connects Chromium and Firefox, with either one calling (${path})`, async () => {
      const url = await startServer(path);
      const processes = new BrowserProcesses();
      stops.push(() => processes.stop());
      const page = await openFirefox(processes);
      await page.goto(url);
      // The form derives the username from this name.
      await page.type('[name=displayName]', 'Fay');
      await page.type('[name=password]', PASSWORD);
      await page.click('form [type=submit]');
      await page.waitForElement('.shell');
      await page.evaluate(recordConnections);
      const ana = await createUser(url, 'Ana Ray');
      await openDirect(ana.page, 'fay');
      await press(ana, 'Video call');
      await page.click('[aria-label=Answer]');
      await waitForMedia([ana, { page }], path);
      await page.click('[aria-label="Hang up"]');
      await ana.page.locator('dialog.call').waitFor({ state: 'detached' });
      await page.click('.list-row');
      await page.click('[data-call=video]');
      await press(ana, 'Answer');
      await waitForMedia([ana, { page }], path);
    });

    it(`connects a group of four, and drops a removed member (${path})`, async () => {
      const url = await startServer(path);
      const [ana, bo, cy, di] = await Promise.all([
        createUserInOwnBrowser(url, 'Ana Ray'),
        createUserInOwnBrowser(url, 'Bo Lind'),
        createUserInOwnBrowser(url, 'Cy Okafor'),
        createUserInOwnBrowser(url, 'Di Marsh'),
      ]);
      const { token } = await logIn(url, ana.username);
      const members = await Promise.all(
        [bo, cy, di].map(async ({ username }) => (await logIn(url, username)).userId),
      );
      const group = { name: 'Family', members };
      const { conversationId } = (await call(`POST ${url}/v1/conversations`, group, token)) as {
        conversationId: string;
      };
      for (const { page } of [ana, di]) await openFromList(page, 'Family');
      for (const { page } of [bo, cy, di]) await page.setViewportSize({ width: 390, height: 780 });
      await press(ana, 'Video call');
      await Promise.all([press(bo, 'Answer'), press(cy, 'Answer'), press(di, 'Decline')]);
      await press(di, 'Join call');
      await press(di, 'Turn on camera');
      await waitForMedia([ana, bo, cy, di], path);
      await waitFor(
        async () =>
          (await ana.page.evaluate(readStatistics)).every(({ videoWidth }) => videoWidth <= 80),
        'video at half size',
      );
      if (path === 'direct')
        for (const { page } of [ana, bo]) await checkAccessibility(page, 'group call');
      await call(
        `DELETE ${url}/v1/conversations/${conversationId}/members/${members[2]}`,
        {},
        token,
      );
      await di.page.getByRole('dialog').getByText('no longer a member').waitFor();
      await waitForMedia([ana, bo, cy], path);
    });
  }

  it('signals across nodes, and continues when the caller’s node is killed', async () => {
    const cluster = await ClusterProcess.start();
    stops.push(() => cluster.remove());
    const [, second, third] = cluster.nodes;
    assert.ok(second && third);
    let node = second;
    const ana = await createCallUser(browser, () => node.url, 'Ana Ray');
    const bo = await createUser(third.url, 'Bo Lind');
    await openDirect(ana.page, bo.username);
    await press(ana, 'Video call');
    await press(bo, 'Answer');
    await waitForMedia([ana, bo], 'direct');
    process.kill(second.pid, 'SIGKILL');
    await waitForMedia([ana, bo], 'direct');
    node = third;
    await press(ana, 'Mute');
    await bo.page.getByRole('img', { name: 'Muted' }).waitFor();
    await waitForMedia([ana, bo], 'direct');
  });

  it('continues after an outage that is longer than the lease', async () => {
    const server = new RunningServer();
    stops.push(() => server.stop());
    await server.start();
    const ana = await createUser(server.url, 'Ana Ray');
    const bo = await createUser(server.url, 'Bo Lind');
    await openDirect(ana.page, bo.username);
    await press(ana, 'Video call');
    await press(bo, 'Answer');
    await waitForMedia([ana, bo], 'direct');
    await server.kill();
    const leaseEndMs = Date.now() + 61_000;
    await waitFor(() => Date.now() > leaseEndMs, 'the lease to end', { timeoutMs: 120_000 });
    await server.start();
    await press(ana, 'Mute');
    await bo.page.getByRole('img', { name: 'Muted' }).waitFor();
    await waitForMedia([ana, bo], 'direct');
    await press(ana, 'Hang up');
    await bo.page.locator('.list-row', { hasText: 'Call ended' }).waitFor();
  });

  it('explains a relay that denies the peer’s address, and stops ringing when the caller vanishes', async () => {
    const url = await startServer('denied');
    const [ana, bo] = [await createUser(url, 'Ana Ray'), await createUser(url, 'Bo Lind')];
    await openDirect(ana.page, bo.username);
    await press(ana, 'Voice call');
    await press(bo, 'Answer');
    for (const user of [ana, bo]) {
      await user.page.getByText('The call relay couldn’t reach the other device').waitFor();
      await press(user, 'Close');
    }
    await ana.page.locator('.call-card', { hasText: 'Call failed' }).waitFor();
    await press(ana, 'Voice call');
    const incoming = bo.page.getByRole('region', { name: 'Incoming call' });
    await incoming.waitFor();
    // The page closes without reaching the server.
    await ana.page.evaluate(() => void (WebSocket.prototype.send = () => undefined));
    await ana.page.close();
    await incoming.waitFor({ state: 'detached' });
    await bo.page.locator('.list-row .badge').waitFor();
  });
});
