/**
 * Benchmark for cases 21 and 24: a list of 10,000 conversations, and scrolling through 5,000 messages with the mouse
 * wheel. Needs an otherwise idle machine.
 */
import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { createAuth } from '@parley/sdk/auth';
import { after, before, describe, it } from 'mocha';
import type { Browser, Page } from 'playwright-core';
import { TestClient } from '../../gateways/testing/test-client.ts';
import { openBenchmarkBrowser } from './browser.ts';
import {
  type Device,
  uniqueUsername,
  openDevice,
  openFromList,
  PASSWORD,
  waitForReady,
  signIn,
  waitForRows,
} from './user-actions.ts';
import { RunningServer } from './running-server.ts';

const CONVERSATIONS = 10_000;
const MESSAGES = 5_000;
const AT_ONCE = 24;
const ROWS_MAX = 60;
/** Two frames at 60 Hz. */
const SLOW_FRAME_MS = 34;
/** The distance scrolled per frame when the mouse wheel is spun quickly. */
const WHEEL_PX = 400;
const CACHED_MS_MAX = 120_000;

describe('a large account in a browser', function () {
  this.timeout(400_000);
  const server = new RunningServer({
    PARLEY_REQUEST_RATE: '10000000',
    PARLEY_FRAME_RATE: '1000000',
    PARLEY_FRAME_BURST: '1000000',
  });
  const name = uniqueUsername('ana');
  let browser: Browser;
  let device: Device;
  let page: Page;

  before(async () => {
    await server.start();
    const auth = createAuth({ url: server.url });
    const { userId } = await auth.signUp({ username: name, password: PASSWORD });
    const { token } = await auth.credential('start');
    const url = `${server.url.replace('http', 'ws')}/v1/ws`;
    const client = new TestClient({ url, format: 'json' });
    await client.hello(token);
    const each = async (count: number, act: (i: number) => Promise<void>): Promise<void> => {
      const lane = async (from: number): Promise<void> => {
        for (let i = from; i < count; i += AT_ONCE) await act(i);
      };
      await Promise.all(Array.from({ length: AT_ONCE }, (_, from) => lane(from)));
    };
    await each(CONVERSATIONS, async (i) => {
      const request = { requestId: randomUUID(), name: `Group ${i}` };
      const { error } = await client.call('Conversations.Create', request);
      assert.equal(error, undefined);
    });
    await each(MESSAGES, async (i) => {
      const { commit } = await client.sendText(
        `direct:${userId}`,
        `row ${i}${' and on'.repeat(i % 9)}`,
      );
      assert.ok(commit !== undefined);
    });
    client.socket.close();
    browser = await openBenchmarkBrowser();
    device = await openDevice(browser, () => server.url);
    page = await signIn(device, name);
  });

  after(async () => {
    await browser?.close();
    await device?.proxy.stop();
    await server.stop();
  });

  it('shows the first row of 10,000 cached conversations (goal: 100 ms)', async () => {
    const whole = page.locator(`li[aria-setsize="${CONVERSATIONS + 1}"]`);
    await whole.first().waitFor({ timeout: CACHED_MS_MAX });
    // Wait until the data is written to the device.
    await page.waitForTimeout(5_000);
    const took: number[] = [];
    const live: number[] = [];
    for (let i = 0; i < 5; i++) {
      await page.reload();
      await waitForReady(page);
      await whole.first().waitFor();
      // The list renders twice: first cached, then live. Both times are measured from the start of navigation.
      await page.waitForFunction(() => performance.getEntriesByName('first-row').length === 2);
      const [first = Number.NaN, second = Number.NaN] = await page.evaluate(() =>
        performance.getEntriesByName('first-row').map(({ startTime }) => startTime),
      );
      took.push(first);
      live.push(second);
      assert.ok((await page.locator('.list-row').count()) < ROWS_MAX);
    }
    const inMs = (all: readonly number[]): string => `${all.map(Math.round).join(', ')} ms`;
    process.stdout.write(
      `      first row after ${inMs(took)}, the live list after ${inMs(live)}\n`,
    );
  });

  it('scrolls 5,000 messages with the mouse wheel (goal: fewer than 1% of frames above 34 ms)', async () => {
    await openFromList(page, 'Note to self');
    await waitForRows(page, (rows) => rows.length > 0);
    if ((await page.locator('.jump').count()) > 0) await page.locator('.jump').click();
    await waitForRows(page, (rows) => rows.at(-1)?.sequence === MESSAGES);
    await page.evaluate(() => {
      const notes = window as unknown as { frames: number[] };
      notes.frames = [];
      let last = performance.now();
      const frame = (now: number): void => {
        notes.frames.push(now - last);
        last = now;
        requestAnimationFrame(frame);
      };
      requestAnimationFrame(frame);
    });
    await page.mouse.move(700, 400);
    const isAtFirst = (): Promise<boolean> =>
      page.evaluate(() => document.querySelector('.row[data-sequence="1"]') !== null);
    while (!(await isAtFirst()))
      for (let i = 0; i < 20; i++) {
        await page.mouse.wheel(0, -WHEEL_PX);
        await page.waitForTimeout(16);
      }
    const frames = await page.evaluate(() => (window as unknown as { frames: number[] }).frames);
    const slow = frames.filter((ms) => ms > SLOW_FRAME_MS).length / frames.length;
    process.stdout.write(
      `      ${(slow * 100).toFixed(2)} % of ${frames.length} frames are slow\n`,
    );
  });
});
