/** Measures the workspace layout with 300 conversations: switching between cached channels, and the first load. */
import assert from 'node:assert/strict';
import { gzipSync } from 'node:zlib';
import { createChannel } from '@parley/sdk';
import { after, before, describe, it } from 'mocha';
import type { Browser, Page } from 'playwright-core';
import { signUpClient } from './api.ts';
import { openBenchmarkBrowser } from './browser.ts';
import { fillChannel, measureSwitch } from './channel-switch.ts';
import { chooseWorkspaceLayout } from './layout.ts';
import { RunningServer } from './running-server.ts';
import { type Device, openDevice, signIn } from './user-actions.ts';

const CONVERSATIONS = Number(process.env['CONVERSATIONS'] ?? 300);
const AT_ONCE = 20;
/** The channels that are visited. Each has more messages than a timeline first loads. */
const VISITED = 10;
const SWITCHES = 100;
const PAUSE_MS = 150;

describe('the workspace layout in a browser', function () {
  this.timeout(400_000);
  const server = new RunningServer({
    PARLEY_REQUEST_RATE: '10000000',
    PARLEY_FRAME_RATE: '1000000',
    PARLEY_FRAME_BURST: '1000000',
  });
  const ids: string[] = [];
  let browser: Browser;
  let device: Device;
  let page: Page;

  before(async () => {
    await server.start();
    const ana = await signUpClient(server.url, 'ana', 'Ana Ruiz');
    const bo = await signUpClient(server.url, 'bo', 'Bo Lind');
    const createLane = async (from: number): Promise<void> => {
      for (let i = from; i < CONVERSATIONS; i += AT_ONCE) {
        const { id } = await createChannel(bo.client, { name: `team-${i}`, members: [ana.userId] });
        if (i < VISITED) ids.push(id);
      }
    };
    await Promise.all(Array.from({ length: AT_ONCE }, (_, from) => createLane(from)));
    for (const id of ids) await fillChannel(id, [ana, bo]);
    browser = await openBenchmarkBrowser();
    device = await openDevice(browser, () => server.url);
    page = await signIn(device, ana.username);
    await chooseWorkspaceLayout(page);
    await Promise.all([ana.client.stop(), bo.client.stop()]);
    // Two of the lines are section headers.
    await page
      .locator(`li[aria-setsize="${CONVERSATIONS + 2}"]`)
      .first()
      .waitFor();
  });

  after(async () => {
    await browser?.close();
    await device?.proxy.stop();
    await server.stop();
  });

  it('switches between cached channels', async () => {
    for (const id of ids) await measureSwitch(page, id);
    const session = await device.context.newCDPSession(page);
    await session.send('Performance.enable', { timeDomain: 'threadTicks' });
    const took: number[] = [];
    for (let i = 0; i < SWITCHES; i++) {
      await page.waitForTimeout(PAUSE_MS);
      took.push(await measureSwitch(page, ids[i % VISITED] ?? ''));
    }
    const { metrics } = await session.send('Performance.getMetrics');
    const [task, script, layout, style] = ['Task', 'Script', 'Layout', 'RecalcStyle'].map(
      (kind) => {
        const seconds = metrics.find(({ name }) => name === `${kind}Duration`)?.value ?? Number.NaN;
        return Math.round((seconds * 1_000) / SWITCHES);
      },
    );
    process.stdout.write(
      `      main thread CPU per switch: ${task} ms (script ${script}, layout ${layout}, style ${style})\n`,
    );
    took.sort((a, b) => a - b);
    const [p50, p95, max] = [0.5, 0.95, 1].map((share) =>
      Math.round(took[Math.ceil(share * SWITCHES) - 1] ?? Number.NaN),
    );
    process.stdout.write(
      `      from click to painted messages: P50 ${p50} ms, P95 ${p95} ms, longest ${max} ms\n`,
    );
  });

  it('renders only the rows near the viewport, and reaches the last by keyboard', async () => {
    await page.locator('.list-rows [tabindex="0"]').press('End');
    await page.keyboard.press('ArrowUp');
    await page.locator('.side-row:focus', { hasText: `team-${CONVERSATIONS - 1}` }).waitFor();
    await page.getByText(`team-${CONVERSATIONS - 10}`, { exact: true }).waitFor();
    assert.ok((await page.locator('.list-row').count()) < 60);
  });

  it('loads the scripts and styles that the sidebar waits for', async () => {
    const fresh = await device.context.newPage();
    await page.close();
    await (await device.context.newCDPSession(fresh)).send('Network.clearBrowserCache');
    await fresh.addInitScript(() => localStorage.removeItem('parley.list'));
    await fresh.goto('/');
    await fresh.waitForFunction(() => performance.getEntriesByName('first-row').length > 0);
    const files = await fresh.evaluate(() => {
      const shownMs = performance.getEntriesByName('first-row')[0]?.startTime ?? 0;
      return (performance.getEntriesByType('resource') as PerformanceResourceTiming[])
        .filter(({ name, responseEnd }) => /\.(?:js|css)$/.test(name) && responseEnd <= shownMs)
        .map(({ name }) => name);
    });
    assert.ok(files.length > 0);
    let [gzipped, encryption] = [0, 0];
    for (const name of files) {
      const { length } = gzipSync(await (await fetch(name)).bytes());
      process.stdout.write(`      ${new URL(name).pathname} ${formatKb(length)}\n`);
      gzipped += length;
      if (name.includes('/e2ee-')) encryption += length;
    }
    process.stdout.write(
      `      in total ${formatKb(gzipped)} gzipped, including ${formatKb(encryption)} for encryption\n`,
    );
  });
});

function formatKb(bytes: number): string {
  return `${(bytes / 1_000).toFixed(1)} kB`;
}
