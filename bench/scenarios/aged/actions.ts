/** The steps of the rows that take more than one call. Each fails unless the server did the work. */
import assert from 'node:assert/strict';
import { renameSync, statSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import type * as Sdk from '@parley/sdk';
import type * as SdkClient from '../../../clients/sdk/dist/clients/sdk/src/client.js';
import { waitFor } from '../../../core/testing/wait-for.ts';
import { measureDiskBytes } from '../../../tests/harness/machine.ts';
import { Histogram } from '../../load/histogram.ts';
import { importSdk, type Clients } from './clients.ts';
import type { Dataset } from './dataset.ts';
import { HISTORY_MS, WORDS, type Role } from './history.ts';

export type Workspace = Clients & Dataset & { readonly startedMs: number };

interface SearchPage {
  readonly hits?: readonly unknown[];
  readonly nextPageToken?: string;
  readonly incomplete?: boolean;
}

/** The options of the web client and the app. */
const TIMELINE = { hideThreadReplies: true, hideBackendUpdates: true, collapseUnreadable: true };
const DELIVERIES = { count: 300, intervalMs: 20 };
const JOB = { timeoutMs: 600_000, intervalMs: 500 };
/** The store's first retention scan starts this long after the server. */
const RETENTION_DELAY_MS = 60_000;

export async function openTimeline(w: Workspace, client: Sdk.Client, id: string): Promise<void> {
  const timeline = client.conversation(id).timeline('latest', TIMELINE);
  await w.settle(() => timeline.get().loading === undefined);
  const { rows, failed } = timeline.get();
  assert.ok(failed === undefined && rows.length > 0, `the timeline did not load: ${failed}`);
  timeline.close();
}

/** Opens a channel on a new device. */
export async function openChannel(w: Workspace, role: Role, id: string): Promise<void> {
  const client = await w.connect(role);
  w.meter.reset();
  await openTimeline(w, client, id);
}

/** No public method forces a sync. Without sends to look for, `reconcile` only syncs. */
export async function syncChannel(w: Workspace, id: string): Promise<void> {
  const client = await w.connect('ordinary');
  await openTimeline(w, client, id);
  const { getEngine } = await importSdk<typeof SdkClient>('client');
  w.meter.reset();
  await getEngine(client).history.reconcile(id, []);
  assert.ok(w.meter.requests > 0, 'the SDK did not sync');
}

/** Restarts a device that has #general cached, after `missed` messages there. */
export async function resume(w: Workspace, role: Role, missed: number): Promise<void> {
  const store = (await importSdk<typeof Sdk>('index')).memoryStore();
  await openTimeline(w, await w.connect(role, { store }), w.channels.general);
  await w.disconnect();
  for (let i = 0; i < missed; i++) await sendText(w, w.channels.general);
  w.meter.reset();
  const client = await w.connect(role, { store });
  if (missed > 0) await openTimeline(w, client, w.channels.general);
}

export function sendText(w: Workspace, to: string, fields: object = {}): Promise<number> {
  return w.send('author', to, { text: { body: 'See you at noon' }, ...fields });
}

/** Follows empty pages, as the SDK does. Only the phrase has no match. */
export async function search(
  w: Workspace,
  role: Role,
  fields: Readonly<Record<string, string>>,
  signal?: AbortSignal,
): Promise<void> {
  let page: SearchPage = {};
  do {
    const query = new URLSearchParams({ ...fields, pageToken: page.nextPageToken ?? '' });
    page = await w.rest<SearchPage>(role, `search/messages?${query.toString()}`);
    assert.ok(!page.incomplete, 'the search was incomplete');
  } while (!page.hits?.length && page.nextPageToken && !signal?.aborted);
  assert.equal(!page.hits?.length, fields['query'] === WORDS.phrase, 'wrong search result');
}

/** Times a DM between two SDK clients, while the heavy user repeats the phrase search or while nothing else runs. */
export async function measureDelivery(w: Workspace, isSearching: boolean): Promise<void> {
  const [sender, recipient] = [await w.connect('author'), await w.connect('reader')];
  const sentMs: number[] = [];
  const delays = new Histogram();
  recipient.on('message', () => delays.add((performance.now() - (sentMs.shift() ?? 0)) * 1000));
  const direct = sender.direct(w.users.reader.userId);
  const done = new AbortController();
  const send = async (): Promise<void> => {
    for (let i = 0; i < DELIVERIES.count; i++) {
      sentMs.push(performance.now());
      direct.send({ text: { body: 'See you at noon' } });
      await sleep(DELIVERIES.intervalMs);
    }
    await waitFor(() => delays.total === DELIVERIES.count, 'every delivery', JOB);
  };
  const repeatSearch = async (): Promise<void> => {
    if (!isSearching) return;
    while (!done.signal.aborted) await search(w, 'heavy', { query: WORDS.phrase }, done.signal);
  };
  w.meter.reset();
  await Promise.all([send().finally(() => done.abort()), repeatSearch()]);
  w.meter.p99Ms = delays.quantileMs(0.99);
}

/** Requests pages until it has 50 groups or there are no more, as the console does. */
export async function listGroups(w: Workspace, text: string): Promise<void> {
  let [found, after] = [0, ''];
  do {
    const page = await w.admin<{ groups?: unknown[]; next?: string }>('ListGroups', {
      search: text,
      after,
    });
    found += page.groups?.length ?? 0;
    after = page.next ?? '';
  } while (after !== '' && found < 50);
  assert.ok(found > 0, 'the console found no group');
}

/** An older checkout's console sends no limits, and its server rejects them. */
export function openGroup(w: Workspace, conversationId: string): Promise<unknown> {
  const request = { conversationId, countMessages: true };
  return w
    .admin('GetGroup', { ...request, countLimit: 1000, memberLimit: 50 })
    .catch((error: unknown) => {
      if (!String(error).includes('UNKNOWN_FIELD')) throw error;
      return w.admin('GetGroup', request);
    });
}

export async function erase(w: Workspace, role: Role): Promise<void> {
  await w.cli(['user', 'erase', role, '--messages', '--yes']);
  const isErased = async (): Promise<boolean> => {
    const erasure = await w.admin<object>('GetErasure', { user: w.users[role].userId });
    return /"state":"(resting|done)"/.test(JSON.stringify(erasure));
  };
  await waitForJob(w, isErased, JOB.intervalMs);
}

/** Deletes the oldest tenth of the history. */
export async function applyRetention(w: Workspace): Promise<void> {
  await sleep(Math.max(0, w.startedMs + RETENTION_DELAY_MS - performance.now()));
  const keptMs = HISTORY_MS * 0.9;
  const query = `search/messages?conversationId=${w.channels.general}&query=the&untilTimeMs=${w.createdMs - keptMs}`;
  const isDeleted = async (): Promise<boolean> =>
    !(await w.rest<SearchPage>('ordinary', query)).hits?.length;
  assert.ok(!(await isDeleted()), '#general has no old messages');
  w.meter.reset();
  await w.cli(['settings', 'set', `PARLEY_HISTORY_MS=${keptMs}`]);
  await waitForJob(w, isDeleted, 5000);
}

async function waitForJob(
  w: Workspace,
  isDone: () => Promise<boolean>,
  intervalMs: number,
): Promise<void> {
  await waitFor(isDone, 'the job to finish', { ...JOB, intervalMs });
  // The polls are not the job's answer.
  [w.meter.bytes, w.meter.requests] = [0, 0];
}

/** Runs a command whose last argument is the folder or file that it writes, and counts those bytes. */
export async function writeOutput(
  w: Workspace,
  args: readonly string[],
  name: string,
): Promise<void> {
  const path = getScratchPath(w, name);
  await w.cli([...args, path]);
  const stats = statSync(path);
  w.meter.bytes = stats.isDirectory() ? measureDiskBytes(path) : stats.size;
}

/** Returns a path that is removed with the server. */
function getScratchPath({ server }: Workspace, name: string): string {
  return join(dirname(server.dataDir), name);
}

/** Leaves the server stopped. */
export async function restore(w: Workspace): Promise<void> {
  const place = getScratchPath(w, 'backups');
  await w.cli(['backup', 'to', place]);
  await w.server.shutDown();
  renameSync(w.server.dataDir, getScratchPath(w, 'lost'));
  w.meter.reset();
  await w.cli(['restore', place]);
}
