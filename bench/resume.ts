/**
 * One user with many conversations: measures the initial sync, then the cost of a reconnect after a few conversations
 * have changed. Runs over the device's binary connection and again over REST.
 */
import { performance } from 'node:perf_hooks';
import { call, createUsers, type Account } from './accounts.ts';
import { round, runLoads } from './fleet.ts';
import { ProtoReader, encodeListConversations } from './frames.ts';
import { LoadClient } from './load-client.ts';
import type { SendLoad } from './load.ts';
import type { BenchOptions, Report } from './options.ts';
import { toDirectTarget, buildSendLoad } from './send-load.ts';
import type { ServerUnderLoad } from './server-process.ts';

interface PageRequest {
  readonly pageSize: number;
  readonly pageToken: string;
  readonly since: string;
}

interface Page {
  readonly conversations: number;
  readonly nextPageToken: string;
  readonly syncToken: string;
}

type ListPage = (question: PageRequest) => Promise<Page>;

interface Listing {
  readonly ms: number;
  readonly conversations: number;
  readonly pages: number;
  readonly syncToken: string;
}

const PAGE_SIZE = 200;
const FIRST_SCREEN = 30;
const PAGES_MAX = 1000;
/** The number of runs. All runs are printed, and the median is reported as the result. */
const LISTINGS = 9;

export async function runResume(server: ServerUnderLoad, options: BenchOptions): Promise<Report> {
  const users = await createUsers(server.url, 'resume', options.conversations + 1);
  const me = users[0] as Account;
  const others = users.slice(1);
  await sendFromEach(server, others, me, options);
  const client = new LoadClient({ onRow: () => undefined, closed: () => undefined });
  await client.connect(server, me, { marks: false });
  const onSocket = createSocketLister(client);
  const first = await timePage(onSocket, { pageSize: FIRST_SCREEN, pageToken: '', since: '' });
  // The first listing in a process is slower because it includes compilation time.
  const cold = await listAll(onSocket);
  const whole = await measureListings(onSocket, options.warm);
  const rest = await measureListings(createRestLister(server, me), options.warm);
  const isSame = rest.last.conversations === whole.last.conversations;
  if (!isSame) throw new TypeError('REST and the connection list different conversations');
  await sendFromEach(server, others.slice(0, options.changed), me, options);
  const { syncToken } = whole.last;
  const delta = await timePage(onSocket, {
    pageSize: FIRST_SCREEN,
    pageToken: '',
    since: syncToken,
  });
  client.close();
  return {
    conversations: whole.last.conversations,
    pages: whole.last.pages,
    coldFirstPageMs: first.ms,
    coldWholeListMs: cold.ms,
    wholeListMs: whole.medianMs,
    wholeListMsAll: whole.allMs,
    restWholeListMs: rest.medianMs,
    restWholeListMsAll: rest.allMs,
    changed: delta.page.conversations,
    resumeMs: delta.ms,
  };
}

async function timePage(
  list: ListPage,
  question: PageRequest,
): Promise<{ ms: number; page: Page }> {
  const began = performance.now();
  const page = await list(question);
  return { ms: round(performance.now() - began), page };
}

/** Measures listings after a warm-up of several seconds. */
async function measureListings(
  list: ListPage,
  warmSeconds: number,
): Promise<{ last: Listing; medianMs: number; allMs: readonly number[] }> {
  for (const until = performance.now() + warmSeconds * 1000; performance.now() < until; )
    await listAll(list);
  const all: Listing[] = [];
  for (let run = 0; run < LISTINGS; run++) all.push(await listAll(list));
  const allMs = all.map(({ ms }) => ms).sort((a, b) => a - b);
  return { last: all.at(-1) as Listing, medianMs: allMs[LISTINGS >> 1] as number, allMs };
}

/** Fetches every page of a user's conversations sequentially, including their last messages. */
export async function listAll(list: ListPage): Promise<Listing> {
  const began = performance.now();
  let conversations = 0;
  let pages = 0;
  let page: Page = { conversations: 0, nextPageToken: '', syncToken: '' };
  do {
    page = await list({ pageSize: PAGE_SIZE, pageToken: page.nextPageToken, since: '' });
    pages++;
    conversations += page.conversations;
  } while (page.nextPageToken !== '' && pages <= PAGES_MAX);
  const ms = round(performance.now() - began);
  return { ms, conversations, pages, syncToken: page.syncToken };
}

export function createSocketLister(client: LoadClient): ListPage {
  return (question) =>
    client.call('Sync.ListConversations', encodeListConversations(question), decodePage);
}

/** `result{response}` holds a ListConversationsResponse. */
function decodePage(bytes: Buffer, start: number, end: number): Page {
  const page = { conversations: 0, nextPageToken: '', syncToken: '' };
  const result = new ProtoReader(bytes, start, end);
  while (result.next()) {
    const response = result.nested();
    while (response.next()) {
      if (response.field === 1) page.conversations++;
      else if (response.field === 4) page.nextPageToken = response.text();
      else if (response.field === 5) page.syncToken = response.text();
    }
  }
  return page;
}

function createRestLister(server: ServerUnderLoad, account: Account): ListPage {
  return async ({ pageSize, pageToken, since }) => {
    const query = new URLSearchParams({ pageSize: String(pageSize), pageToken, since });
    const path = `/v1/conversations?${query.toString()}`;
    const { status, body } = await call(server.url, 'GET', path, { token: account.accessToken });
    if (status !== 200) throw new TypeError(`a list request failed with HTTP status ${status}`);
    const conversations = body['conversations'];
    return {
      conversations: Array.isArray(conversations) ? conversations.length : 0,
      nextPageToken: toText(body['nextPageToken']),
      syncToken: toText(body['syncToken']),
    };
  };
}

function toText(value: unknown): string {
  return typeof value === 'string' ? value : '';
}

async function sendFromEach(
  server: ServerUnderLoad,
  senders: readonly Account[],
  to: Account,
  options: BenchOptions,
): Promise<void> {
  const load: SendLoad = {
    ...buildSendLoad(options, server),
    users: senders,
    senders: senders.map((_, user) => ({ user, targets: [toDirectTarget(to)] })),
    window: 1,
    marks: false,
    sendsMax: 1,
  };
  await runLoads(server, [load], { warmSeconds: 0, seconds: 10 });
}
