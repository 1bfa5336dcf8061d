/**
 * Measures the longest main-thread task in a long conversation and in a busy one (cases 23, 24 in part), and how long
 * it takes for a sent message to appear.
 */
import assert from 'node:assert/strict';
import { after, before, describe, it } from 'mocha';
import type { Browser, Page } from 'playwright-core';
import { TestClient } from '../../gateways/testing/test-client.ts';
import { type Caller, logIn, sendMessage } from './api.ts';
import { openBenchmarkBrowser } from './browser.ts';
import { measureEcho } from './echo.ts';
import {
  closeDevice,
  getComposer,
  type Device,
  uniqueUsername,
  openDevice,
  openFromList,
  signIn,
  signUp,
  readTexts,
  pageErrors,
  waitForRows,
} from './user-actions.ts';
import { RunningServer } from './running-server.ts';

const ROWS = 10_000;
const AT_ONCE = 24;
/** The page renders at most 120 rows. Each has about ten elements, and the rest of the page has a few hundred. */
const ROWS_MAX = 120;
const ELEMENTS_MAX = 3_000;
const FLICK_PX = 2_000;
const FLICK_MS_MAX = 120_000;

interface Measurements {
  readonly longestMs: number;
  readonly tasks: number;
  readonly rows: number;
  readonly elements: number;
}

describe('speed in a browser', function () {
  this.timeout(300_000);
  const unlimited = {
    PARLEY_REQUEST_RATE: '10000000',
    PARLEY_FRAME_RATE: '1000000',
    PARLEY_FRAME_BURST: '1000000',
  };
  const server = new RunningServer(unlimited);
  const [anaName, boName] = [uniqueUsername('ana'), uniqueUsername('bo')];
  let browser: Browser;
  let ana: Device;
  let page: Page;
  let bo: Caller;
  let to = '';

  before(async () => {
    await server.start();
    browser = await openBenchmarkBrowser();
    for (const name of [anaName, boName]) {
      const device = await openDevice(browser, () => server.url);
      page = await signUp(device, name, name === boName ? 'Bo Loud' : 'Ana Ruiz');
      if (name === anaName) ana = device;
      else await closeDevice(device);
    }
    const anas = await logIn(server.url, anaName);
    bo = await logIn(server.url, boName);
    to = `direct:${anas.userId}`;
    await closeDevice(ana);
    await writeRows(bo, to);
    const reader = await openDevice(browser, () => server.url);
    await readToTheEnd(await signIn(reader, anaName));
    await closeDevice(reader);
    // Use a new browser that does not have any of the messages cached.
    ana = await openDevice(browser, () => server.url);
    page = await signIn(ana, anaName);
  });

  after(async () => {
    await browser?.close();
    await ana?.proxy.stop();
    await server.stop();
  });

  it('opens 10,000 rows (goal: 2 s) and scrolls to the first (goal: no task above 200 ms)', async () => {
    await page.locator('.list-row').first().waitFor();
    await startMeasuring(page);
    const beganMs = performance.now();
    await openFromList(page, 'Bo Loud');
    await page.locator('.row[data-key]').first().waitFor();
    process.stdout.write(`      opened after ${Math.round(performance.now() - beganMs)} ms\n`);
    await waitForRows(page, (rows) => rows.at(-1)?.sequence === ROWS);
    await flickToBeginning(page);
    const seen = await readMeasurements(page);
    checkMeasurements(seen);
  });

  it('handles typing while 100 messages per second arrive (goal: no task above 200 ms)', async () => {
    await page.locator('.jump').click();
    await page.locator('.jump').waitFor({ state: 'detached' });
    await startMeasuring(page);
    const text = 'one types on while all the others talk, and nothing of it is lost';
    const count = 600;
    const pour = (async () => {
      const begun = Date.now();
      const sends: Promise<void>[] = [];
      for (let i = 0; i < count; i++) {
        sends.push(sendMessage(bo, to, { text: { body: `loud ${i}` } }));
        const ahead = i * 10 - (Date.now() - begun);
        if (ahead > 0) await new Promise((done) => setTimeout(done, ahead));
      }
      await Promise.all(sends);
    })();
    await getComposer(page).focus();
    await page.keyboard.type(text, { delay: 60 });
    await pour;
    assert.equal(await getComposer(page).inputValue(), text);
    await waitForRows(page, (rows) => rows.some((row) => row.text === `loud ${count - 1}`));
    const seen = await readMeasurements(page);
    checkMeasurements(seen);
    const loud = (await readTexts(page)).filter((each) => each.startsWith('loud '));
    assert.equal(new Set(loud).size, loud.length);
  });

  it('shows a sent message (goal: 50 ms)', async () => {
    const took: number[] = [];
    for (let i = 0; i < 5; i++) took.push(Math.round(await measureEcho(page, `fast ${i}`)));
    process.stdout.write(`      after ${took.join(', ')} ms\n`);
  });

  it('makes no third-party requests and violates no policy (case 48)', () => {
    assert.deepEqual(pageErrors, []);
  });
});

/** Sends over a single connection, which is three times as fast as making separate requests. */
async function writeRows(from: Caller, to: string): Promise<void> {
  const url = `${from.url.replace('http', 'ws')}/v1/ws`;
  const client = new TestClient({ url, format: 'proto' });
  await client.hello(from.token);
  await Promise.all(
    Array.from({ length: AT_ONCE }, async (_, lane) => {
      for (let i = lane; i < ROWS; i += AT_ONCE) {
        const { commit } = await client.sendText(to, `row ${i}${' and so on'.repeat(i % 12)}`);
        assert.ok(commit !== undefined, `row ${i}`);
      }
    }),
  );
  client.socket.close();
}

/** The conversation has never been read, so it opens at its first row. */
async function readToTheEnd(page: Page): Promise<void> {
  await openFromList(page, 'Bo Loud');
  await page.locator('.jump').click();
  await waitForRows(page, (rows) => rows.at(-1)?.sequence === ROWS);
  await page.locator('.list-row .badge').waitFor({ state: 'detached' });
}

function checkMeasurements({ longestMs, tasks, rows, elements }: Measurements): void {
  process.stdout.write(
    `      the longest of ${tasks} long tasks took ${longestMs.toFixed(0)} ms\n`,
  );
  assert.ok(rows <= ROWS_MAX, `${rows} rows`);
  assert.ok(elements <= ELEMENTS_MAX, `${elements} elements`);
}

/** Starts recording the longest task, and the highest number of rows and DOM elements in any frame. */
async function startMeasuring(page: Page): Promise<void> {
  await page.evaluate(() => {
    const notes = window as unknown as {
      seen: { -readonly [K in keyof Measurements]: Measurements[K] };
    };
    const isFirst = notes.seen === undefined;
    notes.seen = { longestMs: 0, tasks: 0, rows: 0, elements: 0 };
    if (!isFirst) return;
    new PerformanceObserver((list) => {
      for (const { duration } of list.getEntries()) {
        notes.seen.tasks += 1;
        notes.seen.longestMs = Math.max(notes.seen.longestMs, duration);
      }
    }).observe({ type: 'longtask' });
    const frame = (): void => {
      const rows = document.querySelectorAll('.row[data-key]').length;
      notes.seen.rows = Math.max(notes.seen.rows, rows);
      const elements = document.querySelectorAll('*').length;
      notes.seen.elements = Math.max(notes.seen.elements, elements);
      requestAnimationFrame(frame);
    };
    frame();
  });
}

function readMeasurements(page: Page): Promise<Measurements> {
  return page.evaluate(() => (window as unknown as { seen: Measurements }).seen);
}

/** Scrolls with one flick gesture per frame until the first row is rendered. */
async function flickToBeginning(page: Page): Promise<void> {
  const isThere = await page.evaluate(
    ([px, msMax]) =>
      new Promise<boolean>((done) => {
        const end = performance.now() + msMax;
        const flick = (): void => {
          const first = document.querySelector<HTMLElement>('.row[data-key]');
          if (first?.dataset['sequence'] === '1') return done(true);
          if (performance.now() > end) return done(false);
          document.querySelector('.scroll')?.scrollBy(0, -px);
          requestAnimationFrame(flick);
        };
        flick();
      }),
    [FLICK_PX, FLICK_MS_MAX] as const,
  );
  assert.ok(isThere, 'never at the first row');
}
