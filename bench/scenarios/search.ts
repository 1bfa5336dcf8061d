/**
 * `search`: users send a given number of messages with a natural-language word distribution, where a few words are
 * common and most are rare. Each user then searches for words in the messages they can read.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { call, createUsers, type Account } from '../../tests/harness/users/accounts.ts';
import { sumMetric, round } from '../load/fleet.ts';
import { Histogram } from '../load/histogram.ts';
import { LoadClient } from '../load/load-client.ts';
import type { BenchOptions, Report } from '../options.ts';
import { loadCorpus, createTextGenerator, type SearchText } from '../load/search-text.ts';
import { toDirectTarget } from '../load/send-load.ts';
import type { ServerUnderLoad } from '../load/server-process.ts';

const USERS = 200;
/** The number of other users that each user messages. */
const PEERS = 20;
const WINDOW = 8;
const SEARCHES = 500;
const AT_ONCE = 4;
const RETRY_MS = 20;
const LAG = 'parley_search_lag_seconds';
const POLL_MS = 500;
const INDEXED_MS_MAX = 3_600_000;

export async function runSearch(server: ServerUnderLoad, options: BenchOptions): Promise<Report> {
  const users = await createUsers(server.url, 'word', USERS);
  const { corpus, messages } = options;
  const text =
    corpus === undefined ? createTextGenerator(options.bytes) : loadCorpus(corpus, options.bytes);
  const beganMs = performance.now();
  const textBytes = await sendMessages(server, users, messages, text);
  const writtenMs = performance.now();
  const lagSeconds = round(await sumMetric(server, LAG));
  await waitForIndex(server, writtenMs);
  const indexedMs = performance.now();
  const { bytes } = await server.runJsonCommand<{ readonly bytes: number | string }>([
    'search',
    'status',
  ]);
  const indexBytes = Number(bytes) / options.messages;
  const alone = await measureSearches(server, users, text, 1);
  return {
    messages: options.messages,
    sendsPerSecond: Math.round((options.messages * 1000) / (writtenMs - beganMs)),
    lagSeconds,
    indexedAfterSeconds: round((indexedMs - writtenMs) / 1000),
    indexBytesPerMessage: Math.round(indexBytes),
    textBytesPerMessage: Math.round(textBytes / messages),
    indexShareOfText: round(Number(bytes) / textBytes),
    alone,
    together: await measureSearches(server, users, text, AT_ONCE),
  };
}

/** Returns the number of text bytes sent. */
async function sendMessages(
  server: ServerUnderLoad,
  users: readonly Account[],
  messages: number,
  source: SearchText,
): Promise<number> {
  let left = messages;
  let bytes = 0;
  const lanes = users.map(async (account, i) => {
    const client = new LoadClient({ onRow: () => undefined, closed: () => undefined });
    await client.connect(server, account, { marks: false, turn: i });
    let turn = 0;
    const one = async (): Promise<void> => {
      while (left > 0) {
        left--;
        const peer = users[(i + 1 + (turn++ % PEERS)) % users.length];
        const text = Buffer.from(source.nextMessage());
        bytes += text.length;
        while ((await sendAndWait(client, toDirectTarget(peer), text)) !== 'commit')
          await sleep(RETRY_MS);
      }
    };
    await Promise.all(Array.from({ length: WINDOW }, one));
    client.close();
  });
  await Promise.all(lanes);
  return bytes;
}

function sendAndWait(client: LoadClient, to: string, text: Buffer): Promise<string> {
  return new Promise((done) => client.send(to, text, done));
}

/** Waits until everything written before `writtenMs` is indexed. */
export async function waitForIndex(server: ServerUnderLoad, writtenMs: number): Promise<void> {
  for (;;) {
    await sleep(POLL_MS);
    const sinceMs = performance.now() - writtenMs;
    if ((await sumMetric(server, LAG)) * 1000 < sinceMs) return;
    if (sinceMs > INDEXED_MS_MAX) throw new TypeError('the search index did not catch up');
  }
}

async function measureSearches(
  { url }: ServerUnderLoad,
  users: readonly Account[],
  source: SearchText,
  atOnce: number,
): Promise<Report> {
  const delays = new Histogram();
  let found = 0;
  let next = 0;
  const one = async (): Promise<void> => {
    for (let i = next++; i < SEARCHES; i = next++) {
      const token = users[i % users.length]?.accessToken ?? '';
      const beganMs = performance.now();
      const path = `/v1/search/messages?query=${encodeURIComponent(source.nextQuery())}`;
      const { status, body } = await call(url, 'GET', path, { token });
      if (status !== 200) throw new TypeError(`a search failed: ${JSON.stringify(body)}`);
      delays.add((performance.now() - beganMs) * 1000);
      found += ((body['hits'] ?? []) as readonly unknown[]).length;
    }
  };
  await Promise.all(Array.from({ length: atOnce }, one));
  const { p50, p99 } = delays.summary();
  return { msP50: p50, msP99: p99, foundPerSearch: round(found / SEARCHES) };
}
