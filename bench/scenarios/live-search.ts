/** `live-search`: searches all public channels while they receive messages at a steady rate. */
import { randomUUID } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import { call, createUsers, type Account } from '../../tests/harness/users/accounts.ts';
import { fetchSearchLag, round, takeSample } from '../load/fleet.ts';
import { Histogram } from '../load/histogram.ts';
import type { BenchOptions, Report } from '../options.ts';
import { createTextGenerator } from '../load/search-text.ts';
import type { ServerUnderLoad } from '../load/server-process.ts';

interface Channel {
  readonly id: string;
  readonly token: string;
}

const AUTHORS = 20;
const TEXT_BYTES = 100;
const SENDERS = 50;
const SEARCH_INTERVAL_MS = 3_000;
const LAG_INTERVAL_MS = 250;

export async function runLiveSearch(
  server: ServerUnderLoad,
  { channels: count, rate, seconds }: BenchOptions,
): Promise<Report> {
  const { url } = server;
  const [searcher] = await createUsers(url, 'searcher', 1);
  const channels = await createChannels(url, await createUsers(url, 'author', AUTHORS), count);
  const text = createTextGenerator(TEXT_BYTES);
  /** The unique word of each acknowledged message. */
  const words: string[] = [];
  const counts = { searches: 0, incomplete: 0, notFound: 0, lagSecondsMax: 0 };
  const delays = new Histogram();
  const send = async (): Promise<void> => {
    const { id, token } = pick(channels);
    const word = randomUUID().slice(-12);
    const body = { body: { message: { text: { body: `${word} ${text.nextMessage()}` } } } };
    await request(url, 'POST', `/v1/conversations/${id}/messages`, { token, body });
    words.push(word);
  };
  const search = async (): Promise<void> => {
    if (words.length === 0) return;
    const word = pick(counts.searches++ % 2 === 0 ? words : words.slice(-1));
    const startMs = performance.now();
    const { isFound, isIncomplete } = await findWord(url, searcher?.accessToken ?? '', word);
    delays.add((performance.now() - startMs) * 1000);
    if (!isFound) counts.notFound++;
    if (isIncomplete) counts.incomplete++;
  };
  const sampleLag = async (): Promise<void> => {
    counts.lagSecondsMax = Math.max(counts.lagSecondsMax, await fetchSearchLag(server));
  };
  const before = await takeSample(server);
  const beganMs = performance.now();
  const endMs = beganMs + seconds * 1000;
  const repeat = async (run: () => Promise<void>, everyMs: number, offsetMs = 0): Promise<void> => {
    for (
      let dueMs = beganMs + offsetMs;
      Math.max(dueMs, performance.now()) < endMs;
      dueMs += everyMs
    ) {
      await sleep(Math.max(0, dueMs - performance.now()));
      await run();
    }
  };
  await Promise.all([
    ...Array.from({ length: SENDERS }, (_, i) =>
      repeat(send, (SENDERS * 1000) / rate, (i * 1000) / rate),
    ),
    repeat(search, SEARCH_INTERVAL_MS),
    repeat(sampleLag, LAG_INTERVAL_MS),
  ]);
  return {
    sendsPerSecond: round(words.length / seconds),
    ...counts,
    searchMs: delays.summary(),
    serverCores: round(((await takeSample(server)).cpu - before.cpu) / seconds),
  };
}

async function createChannels(
  url: string,
  authors: readonly Account[],
  count: number,
): Promise<readonly Channel[]> {
  const channels: Channel[] = [];
  for (let i = 0; i < count; i++) {
    const token = authors[i % authors.length]?.accessToken ?? '';
    const body = { name: `live-${i}`, channel: true, requestId: randomUUID() };
    const created = await request(url, 'POST', '/v1/conversations', { token, body });
    channels.push({ id: String(created['conversationId']), token });
  }
  return channels;
}

/** Follows empty pages, as the SDK does. */
async function findWord(
  url: string,
  token: string,
  word: string,
): Promise<Record<'isFound' | 'isIncomplete', boolean>> {
  const path = `/v1/search/messages?includeChannels=true&query=${word}&pageToken=`;
  let isIncomplete = false;
  for (let pageToken = ''; ; ) {
    const page = await request(url, 'GET', path + pageToken, { token });
    const isFound = Array.isArray(page['hits']) && page['hits'].length > 0;
    isIncomplete ||= page['incomplete'] === true;
    pageToken = (page['nextPageToken'] ?? '') as string;
    if (isFound || pageToken === '') return { isFound, isIncomplete };
  }
}

async function request(...args: Parameters<typeof call>): Promise<Record<string, unknown>> {
  const { status, body } = await call(...args);
  if (status >= 300) throw new TypeError(`a request failed: ${status} ${JSON.stringify(body)}`);
  return body;
}

function pick<T>(choices: readonly T[]): T {
  return choices[Math.floor(Math.random() * choices.length)] as T;
}
