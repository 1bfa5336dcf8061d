/** Benchmark: latency under a background load of a thousand messages per second. Needs an otherwise idle machine. */
import assert from 'node:assert/strict';
import { setTimeout as sleep } from 'node:timers/promises';
import { createAuth } from '@parley/sdk/auth';
import { after, before, describe, it } from 'mocha';
import type { Browser, Page } from 'playwright-core';
import { createUsers, type Account } from '../harness/users/accounts.ts';
import { Fleet } from '../../bench/load/fleet.ts';
import { now as readClock } from '../../bench/load/load.ts';
import { startServer, type ServerUnderLoad } from '../../bench/load/server-process.ts';
import { TestClient } from '../../gateways/testing/test-client.ts';
import { openBenchmarkBrowser } from './browser.ts';
import {
  type Device,
  uniqueUsername,
  openDevice,
  openDirect,
  PASSWORD,
  send,
  signUp,
  waitForRows,
} from './user-actions.ts';

const SENDS_A_SECOND = 1_000;
const PAIRS = 50;
const TIMEOUT_MS = 200_000;
const PAUSE_MS = 250;
const MESSAGES = 100;

interface Timings {
  readonly pressed: Record<string, number>;
  readonly painted: Record<string, number>;
}

describe('latency under a load of 1,000 messages per second', function () {
  this.timeout(TIMEOUT_MS);
  let server: ServerUnderLoad;
  let browser: Browser;
  const devices: Device[] = [];
  let fleet: Fleet;
  let loadError: unknown;

  before(async () => {
    server = await startServer({});
    const users = await createUsers(server.url, 'load', 2 * PAIRS);
    browser = await openBenchmarkBrowser();
    for (let i = 0; i < 2; i++) devices.push(await openDevice(browser, () => server.url));
    fleet = new Fleet([
      {
        is: 'send',
        url: server.url,
        webSocketUrls: server.webSocketUrls,
        users,
        senders: Array.from({ length: PAIRS }, (_, i) => ({
          user: 2 * i,
          targets: [`direct:${users[2 * i + 1]?.userId}`],
        })),
        window: 0,
        ratePerSecond: SENDS_A_SECOND,
        bodyBytes: 1024,
        marks: true,
        transport: 'websocket',
        focus: [],
        sendsMax: 0,
        deliveriesPerSend: 0,
      },
    ]);
    await fleet.connect();
    // The load outlasts both measurements, and `after` stops it.
    fleet
      .run(readClock(), readClock() + 2 * TIMEOUT_MS)
      .catch((error: unknown) => (loadError = error));
  });
  after(async () => {
    const earlierError = loadError;
    fleet?.stop();
    await browser?.close();
    await Promise.all(devices.map(({ proxy }) => proxy.stop()));
    await server?.stop();
    assert.ifError(earlierError);
  });

  it('measures the time from a key press to its paint in the other browser (goal: P99 below 500 ms)', async () => {
    const [ana, bo] = devices;
    assert.ok(ana !== undefined && bo !== undefined);
    const [anaName, boName] = [uniqueUsername('ana'), uniqueUsername('bo')];
    const writer = await signUp(ana, anaName);
    const reader = await signUp(bo, boName);
    await openDirect(writer, boName);
    await send(writer, 'first');
    await openDirect(reader, anaName);
    await waitForRows(reader, (rows) => rows.length > 0);
    for (const page of [writer, reader]) await page.evaluate(recordTimings);
    for (let i = 0; i < MESSAGES; i++) {
      await send(writer, `message ${i}`);
      await sleep(PAUSE_MS);
    }
    await waitForRows(reader, (rows) => rows.at(-1)?.text === `message ${MESSAGES - 1}`);
    const { pressed } = await readTimings(writer);
    const { painted } = await readTimings(reader);
    const took = Object.entries(pressed).map(([text, at]) => (painted[text] ?? Infinity) - at);
    assert.equal(took.length, MESSAGES);
    printPercentiles('painted', took);
  });

  it('measures the time for a receipt to reach the other device (goal: P99 below 100 ms)', async () => {
    const [ana, bo] = await Promise.all([connectClient('cas'), connectClient('dot')]);
    const took: number[] = [];
    for (let i = 0; i < MESSAGES; i++) {
      const { commit } = await ana.client.sendText(`direct:${bo.account.userId}`, `message ${i}`);
      assert.ok(commit !== undefined);
      const { conversationId, sequence } = commit;
      const { epoch } = bo;
      await bo.client.waitForRow(conversationId, sequence);
      const at = performance.now();
      bo.client.sendFrame({ receipt: { delivered: [{ conversationId, epoch, sequence }] } });
      await ana.client.waitFor(
        (frame) => (frame.receipts?.peer?.deliveredThrough ?? 0) >= sequence,
      );
      took.push(performance.now() - at);
      // Receipts for a conversation are coalesced for 200 ms, and users are rarely faster than that.
      await sleep(PAUSE_MS);
    }
    for (const { client } of [ana, bo]) client.close();
    printPercentiles('receipt', took);
  });

  async function connectClient(
    stem: string,
  ): Promise<{ client: TestClient; account: Account; epoch: number }> {
    const auth = createAuth({ url: server.url });
    const { userId } = await auth.signUp({ username: uniqueUsername(stem), password: PASSWORD });
    const { token } = await auth.credential('start');
    const client = new TestClient({ url: server.webSocketUrls[0] ?? '', format: 'proto' });
    const { ready } = await client.hello(token);
    return {
      client,
      epoch: ready?.epoch ?? 0,
      account: { userId, deviceId: ready?.deviceId ?? '', accessToken: token, refreshToken: '' },
    };
  }
});

function printPercentiles(what: string, took: readonly number[]): void {
  const sorted = took.toSorted((a, b) => a - b);
  const at = (share: number): number => sorted[Math.floor(share * (sorted.length - 1))] ?? NaN;
  const [p50, p99] = [at(0.5), at(0.99)];
  process.stdout.write(`      ${what}: ${p50.toFixed(0)} ms (P50), ${p99.toFixed(0)} ms (P99)\n`);
}

/** Runs in the page. For each message, records when Enter was pressed and when its row was painted. */
function recordTimings(): void {
  const notes: Timings = { pressed: {}, painted: {} };
  (window as unknown as { notes: Timings }).notes = notes;
  const now = (): number => performance.timeOrigin + performance.now();
  addEventListener(
    'keydown',
    ({ key, target }) => {
      if (key === 'Enter' && target instanceof HTMLTextAreaElement)
        notes.pressed[target.value] = now();
    },
    true,
  );
  new MutationObserver(() => {
    const text = [...document.querySelectorAll('.row[data-key] .text')].at(-1)?.textContent ?? '';
    if (text in notes.painted) return;
    notes.painted[text] = Infinity;
    // The row is on screen by the time the second animation frame starts.
    requestAnimationFrame(() => requestAnimationFrame(() => (notes.painted[text] = now())));
  }).observe(document.body, { childList: true, subtree: true });
}

function readTimings(page: Page): Promise<Timings> {
  return page.evaluate(() => (window as unknown as { notes: Timings }).notes);
}
