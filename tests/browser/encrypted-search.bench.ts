/** Benchmark for R103: offline search of encrypted messages. Needs an otherwise idle machine. */
import { after, before, describe, it } from 'mocha';
import type { Browser, Page } from 'playwright-core';
import { openBenchmarkBrowser } from './browser.ts';
import {
  closeDevice,
  type Device,
  find,
  uniqueUsername,
  openDevice,
  openDirect,
  send,
  signUp,
} from './user-actions.ts';
import { RunningServer } from './running-server.ts';

const MESSAGES = 10_000;
/** The debounce delay of the search box. */
const PAUSE_MS = 300;
/** The time that a user takes to type the first word. */
const FIRST_WORD_MS = 1_500;
const TURNS = 5;
/** How long a new account takes to set up its keys. */
const KEYS_MS = 3_000;

describe('search in an encrypted conversation', () => {
  const server = new RunningServer({ PARLEY_ENCRYPTION: 'on' });
  const devices: Device[] = [];
  let browser: Browser;

  const arrive = async (username: string): Promise<Page> => {
    const device = await openDevice(browser, () => server.url);
    devices.push(device);
    return signUp(device, username);
  };

  before(async () => {
    await server.start();
    browser = await openBenchmarkBrowser();
  });
  after(async () => {
    await Promise.all(devices.map(closeDevice));
    await browser.close();
    await server.stop();
  });

  it(`finds words among ${MESSAGES} messages (goal: 100 ms)`, async () => {
    const bo = uniqueUsername('bo');
    const [page] = [await arrive(uniqueUsername('ana')), await arrive(bo)];
    await page.waitForTimeout(KEYS_MS);
    await openDirect(page, bo);
    await send(page, 'the first one');
    await page.locator('.head .lock-mark').waitFor();
    await page.locator('.row[data-state=DELIVERED]').waitFor();
    await page.evaluate(cacheMessages, MESSAGES);
    await server.kill();
    await page.getByText('Offline').waitFor();
    await find(page, '');
    await page.waitForTimeout(FIRST_WORD_MS);
    for (const text of ['albatross', 'überrasch', 'harbour quiet']) {
      const times: number[] = [];
      for (let turn = 0; turn < TURNS; turn++)
        times.push(Math.round((await page.evaluate(measureSearch, text)) - PAUSE_MS));
      process.stdout.write(`      ${text}: found after ${times.join(', ')} ms\n`);
    }
  });
});

/** Writes messages to the SDK's cache of decrypted messages. */
async function cacheMessages(count: number): Promise<void> {
  const conversation = location.hash.split('/')[2] ?? '';
  const names = (await indexedDB.databases()).map(({ name = '' }) => name);
  const request = indexedDB.open(names.find((name) => /^parley-usr_\w+\.cache$/.test(name)) ?? '');
  await new Promise((done) => request.addEventListener('success', done));
  const words = 'the harbour was quiet and nobody came to see whether lamps burned below'.split(
    ' ',
  );
  const writing = request.result.transaction('messages', 'readwrite');
  for (let i = 0; i < count; i++) {
    const bodyWords = Array.from({ length: 12 }, (_, j) => words[(i * 7 + j * 3) % words.length]);
    const rare = i === 100 ? ' albatross' : i === 200 ? ' Überraschung' : '';
    const sequence = 1_000 + i;
    const content = { message: { text: { body: bodyWords.join(' ') + rare } } };
    const message = { sequence, timeMs: 1e12 + i, senderUserId: 'usr_x', content };
    writing.objectStore('messages').put(message, [conversation, sequence]);
  }
  await new Promise((done) => writing.addEventListener('complete', done));
  request.result.close();
}

/** Measures the time from the last keystroke until the first result is on screen. */
async function measureSearch(text: string): Promise<number> {
  const field = document.querySelector<HTMLInputElement>('input[type=search]');
  const write = (value: string): void => {
    // Use the native setter, because React does not detect a value that is assigned directly.
    const set = Object.getOwnPropertyDescriptor(HTMLInputElement.prototype, 'value')?.set;
    set?.call(field, value);
    field?.dispatchEvent(new Event('input', { bubbles: true }));
  };
  write('');
  await new Promise((done) => setTimeout(done, 500));
  const startMs = performance.now();
  write(text);
  while (document.querySelector('[data-found]') === null)
    await new Promise((done) => setTimeout(done, 2));
  return performance.now() - startMs;
}
