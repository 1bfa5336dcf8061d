/** Measures the traffic of a visible page that shows a group of eight, in which nothing happens. */
import assert from 'node:assert/strict';
import { setTimeout as sleep } from 'node:timers/promises';
import { createChannel } from '@parley/sdk';
import { after, before, describe, it } from 'mocha';
import type { Browser } from 'playwright-core';
import { logIn, type SignedUpClient, signUpClient } from './api.ts';
import { openBenchmarkBrowser } from './browser.ts';
import { RunningServer } from './running-server.ts';
import { type Device, openDevice, openFromList, signUp, waitForRows } from './user-actions.ts';

/** The default covers the slowest periodic request, which refreshes the visible profiles. */
const IDLE_MS = Number(process.env['IDLE_MINUTES'] ?? 15) * 60_000;
/** The service worker's downloads and the read markers belong to the page load. */
const SETTLE_MS = 40_000;

describe('an idle client', function () {
  this.timeout(IDLE_MS + 300_000);
  const server = new RunningServer();
  let browser: Browser;
  let device: Device;

  before(async () => {
    await server.start();
    browser = await openBenchmarkBrowser();
    device = await openDevice(browser, () => server.url);
  });
  after(async () => {
    await browser?.close();
    await device?.proxy.stop();
    await server.stop();
  });

  it('uses little data (goal: 40 kB an hour)', async () => {
    const page = await signUp(device, 'ana', 'Ana Ruiz');
    const owner = await signUpClient(server.url, 'owner', 'Bo Lind');
    const others: SignedUpClient[] = [];
    for (let i = 0; i < 6; i++)
      others.push(await signUpClient(server.url, 'member', `Member ${i}`));
    const members = [await logIn(server.url, 'ana'), ...others].map(({ userId }) => userId);
    const { id } = await createChannel(owner.client, { name: 'crew', members });
    for (const { client } of [owner, ...others]) {
      await client.conversation(id).send({ text: { body: 'Hello' } }).accepted;
      await client.stop();
    }
    await openFromList(page, 'crew');
    await waitForRows(page, (rows) => rows.length >= members.length);
    await sleep(SETTLE_MS);
    const startBytes = device.proxy.transferredBytes;
    await sleep(IDLE_MS);
    const bytes = device.proxy.transferredBytes - startBytes;
    assert.equal(await page.evaluate(() => document.visibilityState), 'visible');
    assert.equal(device.proxy.liveConnections, 1);
    const perHour = ((bytes * 3_600) / IDLE_MS).toFixed(1);
    process.stdout.write(
      `      ${perHour} kB an hour in both directions, without TLS and TCP headers\n`,
    );
  });
});
