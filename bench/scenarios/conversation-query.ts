/** `conversation-query`: times pages of ListConversations with a tenth of the conversations, and then with all of them. */
import { setTimeout as sleep } from 'node:timers/promises';
import { mapParallel } from '../../tests/harness/users/accounts.ts';
import { createApplication, openAdmin, type Api } from '../load/applications.ts';
import { fetchSearchLag, round } from '../load/fleet.ts';
import { Histogram } from '../load/histogram.ts';
import { computeRatios } from '../compare/medians.ts';
import type { BenchOptions, Report } from '../options.ts';
import type { ServerUnderLoad } from '../load/server-process.ts';

interface Page {
  readonly conversations?: readonly unknown[];
  readonly nextPageToken?: string;
  readonly incomplete?: boolean;
}

const BATCH_ITEMS = 500;
const BATCHES_AT_ONCE = 4;
const CONVERSATIONS_PER_USER = 100;
const SHOPS = 101;
const SETTLE_MS_MAX = 900_000;

export async function runConversationQuery(
  server: ServerUnderLoad,
  options: BenchOptions,
): Promise<Report> {
  const backend = await createApplication(server, await openAdmin(server), 'queries');
  // The first query turns on indexing.
  await backend('conversations:query', {});
  const growTo = async (from: number, count: number): Promise<Report> => {
    const startMs = Date.now();
    await createConversations(backend, from, count);
    const filledMs = Date.now();
    process.stderr.write(`Created ${count} conversations. Waiting for the indexes ...\n`);
    await waitForIndexes(server, backend, count);
    const filters = listFilters(count, Math.round((startMs + filledMs) / 2));
    await measurePages(backend, filters, options.warm);
    const pageMs = await measurePages(backend, filters, options.seconds);
    return { conversations: count, fillSeconds: round((filledMs - startMs) / 1000), pageMs };
  };
  const tenth = Math.ceil(options.conversations / 10);
  const small = await growTo(0, tenth);
  const large = await growTo(tenth, options.conversations);
  return { small, large, growth: computeRatios(large['pageMs'], small['pageMs']) };
}

function getMember(conversation: number): string {
  return `user-${Math.floor(conversation / CONVERSATIONS_PER_USER)}`;
}

async function createConversations(backend: Api, from: number, until: number): Promise<void> {
  const createBatch = async (batch: number): Promise<void> => {
    const first = from + batch * BATCH_ITEMS;
    const numbers = Array.from(
      { length: Math.min(BATCH_ITEMS, until - first) },
      (_, i) => first + i,
    );
    await backend('users:batchUpsert', {
      users: Array.from(new Set(numbers.map(getMember)), (id) => ({ id })),
    });
    const conversations = numbers.map((n) => ({
      key: `order-${n}`,
      name: `Order ${n}`,
      type: n % 5 === 0 ? 'support' : 'order',
      custom: { order: n, shop: n % SHOPS, status: n % 3 === 0 ? 'open' : 'done' },
      members: [{ user: getMember(n) }],
    }));
    await backend('conversations:batchUpsert', { conversations });
  };
  await mapParallel(Math.ceil((until - from) / BATCH_ITEMS), createBatch, BATCHES_AT_ONCE);
}

/** Waits until queries return every conversation, and the search indexer has finished with them too. */
async function waitForIndexes(server: ServerUnderLoad, backend: Api, count: number): Promise<void> {
  for (const startMs = Date.now(); Date.now() - startMs < SETTLE_MS_MAX; await sleep(2000)) {
    if ((await fetchSearchLag(server)) * 1000 > Date.now() - startMs) continue;
    let listed = 0;
    for (let pageToken: string | undefined = ''; pageToken !== undefined; ) {
      const page: Page = await backend('conversations:query', { pageSize: 100, pageToken });
      listed += page.conversations?.length ?? 0;
      pageToken = page.nextPageToken;
    }
    if (listed === count) return;
  }
  throw new TypeError('the indexes did not catch up: check the server log');
}

function listFilters(count: number, middleMs: number): Record<string, () => object> {
  const pick = (): number => Math.floor(Math.random() * count);
  return {
    activity: () => ({}),
    creation: () => ({ order: 'creation' }),
    inactive: () => ({ activeUntilMs: middleMs }),
    member: () => ({ member: getMember(pick()) }),
    type: () => ({ type: 'support' }),
    custom: () => ({ custom: { shop: pick() % SHOPS } }),
    unique: () => ({ custom: { order: pick() } }),
    combined: () => ({ type: 'support', closed: false, custom: { status: 'open' } }),
  };
}

/** Requests one page of each kind of query in turn. Each query continues to its last page, and then starts again. */
async function measurePages(
  backend: Api,
  filters: Record<string, () => object>,
  seconds: number,
): Promise<Report> {
  const kinds = Object.entries(filters).map(([name, create]) => ({
    name,
    create,
    request: create(),
    times: new Histogram(),
  }));
  const all = new Histogram();
  for (const endMs = performance.now() + seconds * 1000; performance.now() < endMs; )
    for (const kind of kinds) {
      const startMs = performance.now();
      const { nextPageToken: pageToken, incomplete } = await backend<Page>(
        'conversations:query',
        kind.request,
      );
      for (const times of [all, kind.times]) times.add((performance.now() - startMs) * 1000);
      if (incomplete === true) throw new TypeError('the index is incomplete');
      kind.request = pageToken === undefined ? kind.create() : { ...kind.request, pageToken };
    }
  return Object.fromEntries(
    [{ name: 'all', times: all }, ...kinds].map(({ name, times }) => [
      name,
      { p50: times.quantileMs(0.5), p99: times.quantileMs(0.99), pages: times.total },
    ]),
  );
}
