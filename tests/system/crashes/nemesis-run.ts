/**
 * Runs a workload against a real server that is repeatedly killed or loses power. The chat checker then verifies
 * everything that the devices did and saw against two complete reads of the logs.
 */
import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { call, createGroup, createUsers, type Account } from '../../harness/users/accounts.ts';
import { deliberatePause } from '../../../core/testing/deliberate-pause.ts';
import { IS_SOAK } from '../../../core/testing/soak.ts';
import { waitFor } from '../../../core/testing/wait-for.ts';
import { checkHistory, type Verdict } from '../../checker/chat-checker.ts';
import type { FinalLog, FinalRow, HistoryEvent } from '../../checker/history.ts';
import { SimRandom } from '../../sim/sim-random.ts';
import { resolveConversationId } from '../../sim/device-environment.ts';
import type { ScriptedDevice } from '../../sim/scripted-device.ts';
import { toSeenRow, asString } from '../../sim/wire.ts';
import type { CutReport, Interposer } from '../power/power-cut.ts';
import { createRealDevice } from './real-device.ts';
import type { ServerUnderTest } from '../../harness/server-under-test.ts';

export interface NemesisOptions {
  /** A restarted server may have a different URL. */
  readonly server: { readonly url: string };
  readonly faults: number;
  /** No further fault is injected once this signal has aborted. The history is still checked. */
  readonly signal?: AbortSignal | undefined;
  /** Injects a fault and then brings the server back up. `served` waits until a send has been committed. */
  readonly injectFault: (served: Served) => Promise<void>;
  readonly random: () => number;
  readonly users?: number;
  /** The interval between a device's sends. */
  readonly everyMs?: number;
  readonly log?: (line: string) => void;
  /** See the field of the same name in History. */
  readonly mayLosePushes?: boolean;
}

export interface NemesisReport extends Verdict {
  readonly faults: number;
  readonly reconnects: number;
  readonly unanswered: number;
  /** Unexpected behavior that the devices observed and that none of the rules allow. */
  readonly broken: readonly string[];
}

/** Short runs send less often, to leave CPU time for the test files that run in parallel. */
const EVERY_MS = IS_SOAK ? 3 : 15;
const IN_FLIGHT = 4;
/** A run with no more commits than this proves too little. */
export const COMMITS_MIN = 100;
const SETTLE_MS = 20_000;
/**
 * The timeout to use while a node is down. All of the devices may have been connected to that node, and they need time
 * to notice the failure.
 */
const SERVED_MS = 90_000;
/** Use short intervals so that some faults happen in the middle of a flush. */
export const NEMESIS_ENV: Readonly<Record<string, string>> = {
  PARLEY_FLUSH_INTERVAL_MS: '300',
  PARLEY_ELECTION_TIMEOUT_MS: '250',
};
const PAGE = 200;

/** A workload in which users keep messaging each other, directly and in a group, until it is stopped. */
export interface Load {
  readonly events: readonly HistoryEvent[];
  readonly broken: readonly string[];
  /**
   * Stops the load and waits for responses to all sends. Resolves to the number of sends that did not receive a
   * response. With `mustCatchUp`, a device that is missing a message is reported as `broken`.
   */
  stop(how?: { readonly mustCatchUp?: boolean }): Promise<number>;
  countReconnects(): number;
  /** Reads the full history of each conversation once for each of its members. */
  readAll(): Promise<FinalLog[]>;
}

export async function startLoad(
  options: Pick<NemesisOptions, 'server' | 'random' | 'users' | 'everyMs'>,
  namePrefix = 'nemesis',
): Promise<Load> {
  const { server, random } = options;
  const users = await createUsers(server.url, namePrefix, options.users ?? 6);
  const group = await createGroup(server.url, users);
  const events: HistoryEvent[] = [];
  const broken: string[] = [];
  const devices = users.map((user, i) =>
    createRealDevice({
      getUrl: () => server.url,
      userId: user.userId,
      name: `device-${i}`,
      token: user.accessToken,
      random: new SimRandom(Math.floor(random() * 2 ** 32)),
      events,
      reportViolation: (what) => broken.push(what),
    }),
  );
  const conversations = users.map(({ userId }) => [
    group,
    ...users.map((other) => resolveConversationId(userId, `direct:${other.userId}`)),
  ]);
  for (const device of devices) device.start();
  const load = setInterval(() => {
    for (const [i, device] of devices.entries()) {
      if (device.unanswered >= IN_FLIGHT) continue;
      const other = users[(i + 1 + Math.floor(random() * (users.length - 1))) % users.length];
      const to = random() < 0.4 ? group : `direct:${other?.userId ?? ''}`;
      device.send(to, { message: { text: { body: randomUUID() } } });
    }
  }, options.everyMs ?? EVERY_MS);
  return {
    events,
    broken,
    stop: async ({ mustCatchUp = false } = {}) => {
      clearInterval(load);
      // Ignore a timeout here, because unanswered sends are counted in the report.
      await waitFor(() => devices.every((device) => device.unanswered === 0)).catch(
        () => undefined,
      );
      const unanswered = devices.reduce((sum, device) => sum + device.unanswered, 0);
      if (mustCatchUp) broken.push(...(await findLaggingDevices(devices, conversations, events)));
      for (const device of devices) device.disconnect();
      return unanswered;
    },
    countReconnects: () => devices.reduce((sum, device) => sum + device.connections - 1, 0),
    readAll: () => readAll(server.url, users, group, events),
  };
}

export async function runNemesis(options: NemesisOptions): Promise<NemesisReport> {
  const { random } = options;
  const load = await startLoad(options);
  const { events } = load;
  const beganMs = performance.now();
  let faults = 0;
  while (faults < options.faults && options.signal?.aborted !== true) {
    await waitForResponse(events);
    await waitForCommits(events, (COMMITS_MIN * (faults + 1)) / options.faults);
    await deliberatePause(150 + random() * 700, 'the moment of the fault');
    await options.injectFault((where) =>
      where === 'everywhere'
        ? waitForEveryConversation(events)
        : waitForResponse(events, SERVED_MS),
    );
    faults++;
    const seconds = Math.round((performance.now() - beganMs) / 1000);
    options.log?.(`fault ${faults} of ${options.faults}: ${events.length} events in ${seconds} s`);
  }
  await deliberatePause(500, 'how long the load continues after the last fault');
  const unanswered = await load.stop({ mustCatchUp: true });
  const finals = await load.readAll();
  const verdict = checkHistory({ events, finals, mayLosePushes: options.mayLosePushes ?? false });
  const broken = [...load.broken, ...findEmptyRows(finals)];
  return {
    ...verdict,
    faults,
    reconnects: load.countReconnects(),
    unanswered,
    broken,
  };
}

/** Returns the last acknowledged sequence number in each conversation. */
function getCommittedHeads(events: readonly HistoryEvent[]): ReadonlyMap<string, number> {
  const sentTo = new Map<string, string>();
  const heads = new Map<string, number>();
  for (const event of events) {
    if (event.is === 'invoked') sentTo.set(event.op, event.conversation);
    if (event.is !== 'committed') continue;
    const conversation = sentTo.get(event.op) ?? '';
    heads.set(conversation, Math.max(heads.get(conversation) ?? 0, event.sequence));
  }
  return heads;
}

/** The checker detects a missing row only when a later row arrives, so without this check a device that stops receiving rows would pass. */
async function findLaggingDevices(
  devices: readonly ScriptedDevice[],
  conversations: readonly (readonly string[])[],
  events: readonly HistoryEvent[],
): Promise<string[]> {
  const heads = getCommittedHeads(events);
  const lacking = (): string[] =>
    devices.flatMap((device, i) =>
      (conversations[i] ?? []).flatMap((id) => {
        const [cursor, head] = [device.conversations.get(id)?.cursor ?? 0, heads.get(id) ?? 0];
        return cursor < head ? [`${device.name} has ${id} through ${cursor} of ${head}`] : [];
      }),
    );
  // Ignore a timeout here, because the report lists anything that is still missing.
  await waitFor(() => lacking().length === 0).catch(() => undefined);
  return lacking();
}

/** The checker treats a row without content as deleted, but this test never deletes messages. */
function findEmptyRows(finals: readonly FinalLog[]): string[] {
  return finals.flatMap(({ conversation, rows }) =>
    rows
      .filter(({ server, content }) => !server && content === '')
      .map(({ sequence }) => `${conversation}/${sequence} has lost its text`),
  );
}

/** Waits until a send receives a response, because a fault is only meaningful while sends are in flight. */
export async function waitForResponse(
  events: readonly HistoryEvent[],
  withinMs: number = SETTLE_MS,
): Promise<void> {
  const seen = events.length;
  await waitFor(
    () => events.slice(seen).some((event) => event.is === 'committed'),
    'a send to be answered',
    { timeoutMs: withinMs, intervalMs: 10 },
  );
}

/** With `everywhere`, each conversation must commit a send that was made after the call. */
export type Served = (where?: 'everywhere') => Promise<void>;

async function waitForEveryConversation(events: readonly HistoryEvent[]): Promise<void> {
  const seen = events.length;
  const all = [...getCommittedHeads(events).keys()];
  const isServed = (): boolean => {
    const heads = getCommittedHeads(events.slice(seen));
    return all.every((conversation) => heads.has(conversation));
  };
  await waitFor(isServed, 'a new send to commit in every conversation', { timeoutMs: SERVED_MS });
}

/** Waits until more than `count` sends have committed in total, so that a slow machine does as much work as a fast one. */
export async function waitForCommits(
  events: readonly HistoryEvent[],
  count: number,
): Promise<void> {
  await waitFor(
    () => events.filter(({ is }) => is === 'committed').length > count,
    `more than ${count} commits`,
    { timeoutMs: SERVED_MS },
  );
}

/** Cuts the power while the disk has a write in progress that it has not yet acknowledged. */
export async function cutPower(
  server: ServerUnderTest,
  interposer: Interposer,
  random: () => number,
): Promise<CutReport> {
  interposer.holdSyncs();
  await deliberatePause(20 + random() * 60, 'how long unsynced writes accumulate');
  await server.killAll();
  const report = interposer.cut(random);
  await server.start(interposer.env);
  return report;
}

/** Asserts that a run upheld all guarantees and did enough work to be meaningful. */
export function assertGuarantees(report: NemesisReport): void {
  assert.deepEqual(report.violations, []);
  assert.deepEqual(report.broken, []);
  assert.equal(report.unanswered, 0, 'every send was answered in the end');
  assert.ok(report.counts.committed > COMMITS_MIN, JSON.stringify(report.counts));
  assert.ok(report.reconnects > 0);
}

/** Reads the full history of each conversation once for each of its members. */
async function readAll(
  url: string,
  users: readonly Account[],
  group: string,
  events: readonly HistoryEvent[],
): Promise<FinalLog[]> {
  const used = new Set(
    events.flatMap((event) => (event.is === 'invoked' ? [event.conversation] : [])),
  );
  const finals: FinalLog[] = [];
  for (const user of users) {
    const mine = users
      .map((other) => resolveConversationId(user.userId, `direct:${other.userId}`))
      .filter((id) => used.has(id));
    for (const conversation of new Set([...mine, group]))
      finals.push(await readLog(url, user, conversation));
  }
  return finals;
}

async function readLog(url: string, user: Account, conversation: string): Promise<FinalLog> {
  const rows: FinalRow[] = [];
  for (let query = '', head = 1; rows.length < head;) {
    const { status, body } = await call(
      url,
      'GET',
      `/v1/conversations/${conversation}/rows?limit=${PAGE}${query}`,
      { token: user.accessToken },
    );
    if (status === 404 && rows.length === 0) return { conversation, rows };
    if (status !== 200)
      throw new TypeError(`rows of ${conversation}: ${status} ${JSON.stringify(body)}`);
    head = Number(body['head'] ?? 0);
    const page = (body['rows'] ?? []) as Readonly<Record<string, unknown>>[];
    rows.push(...page.map(toFinalRow));
    const cursor = body['cursor'] as Readonly<Record<string, unknown>>;
    query = `&cursor.epoch=${Number(cursor['epoch'])}&cursor.sequence=${Number(cursor['sequence'])}`;
    if (page.length === 0) break;
  }
  return { conversation, rows };
}

function toFinalRow(row: Readonly<Record<string, unknown>>): FinalRow {
  const seen = toSeenRow(row);
  return { ...seen, sender: asString(row['senderUserId']), server: seen.clientMessageId === '' };
}

/** The mulberry32 PRNG. Reusing a seed reproduces the same choices, but not the same timing. */
export function createRandom(seed: number): () => number {
  let state = seed >>> 0;
  return () => {
    state = (state + 0x6d2b79f5) >>> 0;
    let t = Math.imul(state ^ (state >>> 15), state | 1);
    t ^= t + Math.imul(t ^ (t >>> 7), t | 61);
    return ((t ^ (t >>> 14)) >>> 0) / 2 ** 32;
  };
}
