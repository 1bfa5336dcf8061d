/** Compares the main-thread CPU time of the most expensive valid messages with that of plain text of the same length. */
import assert from 'node:assert/strict';
import type { Text } from '@parley/sdk';
import { after, before, describe, it } from 'mocha';
import type { Browser, CDPSession, Page } from 'playwright-core';
import { call, type Caller, logIn, sendMessage, signUpClient } from './api.ts';
import { openBenchmarkBrowser } from './browser.ts';
import { createCostlyMessages, PLAIN_TEXT } from './costly-messages.ts';
import { RunningServer } from './running-server.ts';
import { type Device, openDevice, signIn } from './user-actions.ts';

const ROUNDS = Number(process.env['ROUNDS'] ?? 3);
const SHAPES = new RegExp(process.env['SHAPES'] ?? '');
const RATIO_MAX = 5;
/** The page has settled when it uses less than `IDLE_CPU_MS` in this time. */
const SETTLE_MS = 250;
const IDLE_CPU_MS = 3;

describe('the most expensive messages in a browser', function () {
  this.timeout(400_000);
  const server = new RunningServer({ PARLEY_RATE_LIMITS: 'off' });
  let browser: Browser;
  let device: Device;
  let page: Page;
  let session: CDPSession;
  let sender: Caller;
  let readerId: string;

  before(async () => {
    await server.start();
    const ana = await signUpClient(server.url, 'ana', 'Ana Ruiz');
    const bo = await signUpClient(server.url, 'bo', 'Bo Lind');
    await Promise.all([ana.client.stop(), bo.client.stop()]);
    readerId = ana.userId;
    sender = await logIn(server.url, bo.username);
    browser = await openBenchmarkBrowser();
    device = await openDevice(browser, () => server.url);
    page = await signIn(device, ana.username);
    session = await device.context.newCDPSession(page);
    await session.send('Performance.enable', { timeDomain: 'threadTicks' });
  });

  after(async () => {
    await browser?.close();
    await device?.proxy.stop();
    await server.stop();
  });

  it(`take at most ${RATIO_MAX} times the CPU of plain text to list and open`, async () => {
    await measureRounds(PLAIN_TEXT);
    const { medianMs: plainMs } = await measureRounds(PLAIN_TEXT);
    process.stdout.write(`      plain text: ${plainMs} ms\n`);
    const missed: string[] = [];
    for (const [shape, text] of Object.entries(createCostlyMessages())) {
      if (!SHAPES.test(shape)) continue;
      const { firstMs, medianMs } = await measureRounds(text);
      const elements = await page.locator('.row .text *').count();
      process.stdout.write(
        `      ${shape}: ${medianMs} ms, ${(medianMs / plainMs).toFixed(1)}× (first ${firstMs} ms), ${elements} elements\n`,
      );
      if (medianMs > RATIO_MAX * plainMs) missed.push(shape);
    }
    assert.deepEqual(missed, []);
  });

  /** The first round also loads the code and fonts that the message needs. */
  async function measureRounds(text: Text): Promise<{ firstMs: number; medianMs: number }> {
    const took: number[] = [];
    for (let i = 0; i < ROUNDS; i++) took.push(Math.round(await measureMessage(text)));
    return { firstMs: took[0] ?? 0, medianMs: took.toSorted((a, b) => a - b)[ROUNDS >> 1] ?? 0 };
  }

  /** Covers the message's arrival, its preview in the list, and opening its conversation. */
  async function measureMessage(text: Text): Promise<number> {
    await page.evaluate(() => void (location.hash = '#/'));
    const group = { name: 'Crew', members: [readerId] };
    const created = await call(`POST ${server.url}/v1/conversations`, group, sender.token);
    const id = /cnv_\w+/.exec(JSON.stringify(created))?.[0] ?? '';
    const row = `[data-conversation="${id}"]`;
    await waitForElement(row);
    const startMs = await readSettledCpuMs();
    await sendMessage(sender, id, { text });
    await waitForElement(`${row} .preview b`);
    await page.evaluate((selector) => document.querySelector<HTMLElement>(selector)?.click(), row);
    await waitForElement('.row .text');
    return (await readSettledCpuMs()) - startMs;
  }

  /** Locators would add their own work to the main thread. */
  async function waitForElement(selector: string): Promise<void> {
    await page.waitForFunction((each) => document.querySelector(each) !== null, selector, {
      polling: 50,
    });
  }

  async function readSettledCpuMs(): Promise<number> {
    for (let previousMs = -Infinity; ; await page.waitForTimeout(SETTLE_MS)) {
      const { metrics } = await session.send('Performance.getMetrics');
      const seconds = metrics.find(({ name }) => name === 'TaskDuration')?.value;
      assert.ok(seconds !== undefined);
      if (seconds * 1_000 - previousMs < IDLE_CPU_MS) return seconds * 1_000;
      previousMs = seconds * 1_000;
    }
  }
});
