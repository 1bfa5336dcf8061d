/** `findable`: under the load of `pairs`, measures the time from a message's acknowledgement until a search returns it. */
import { randomUUID } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import { call, createUsers, type Account } from '../../tests/harness/users/accounts.ts';
import { runLoads } from '../load/fleet.ts';
import { Histogram } from '../load/histogram.ts';
import type { SendLoad } from '../load/load.ts';
import type { BenchOptions, Report } from '../options.ts';
import type { ServerUnderLoad } from '../load/server-process.ts';

type LoadBuilder = (
  server: ServerUnderLoad,
  users: readonly Account[],
  options: BenchOptions,
) => SendLoad[];

const PROBE_MS = 2_000;
const RETRY_MS = 250;
const WAIT_MS_MAX = 10_000;

export async function runFindable(
  server: ServerUnderLoad,
  options: BenchOptions,
  buildLoads: LoadBuilder,
): Promise<Report> {
  const users = await createUsers(server.url, 'pair', options.pairs * 2);
  const delays = new Histogram();
  const counts = { probes: 0, notFound: 0, incomplete: 0 };
  const state = { isRunning: false, probing: Promise.resolve() };
  const runProbes = async (): Promise<void> => {
    while (state.isRunning) {
      const first = 2 * (counts.probes++ % options.pairs);
      const found = await probe(server.url, users[first + 1] as Account, users[first] as Account);
      if (found === undefined) counts.notFound++;
      else delays.add(found.tookMs * 1000);
      if (found?.isIncomplete === true) counts.incomplete++;
      await sleep(PROBE_MS);
    }
  };
  const { sendsPerSecond, ackMs, searchLagSeconds } = await runLoads(
    server,
    buildLoads(server, users, options),
    {
      warmSeconds: options.warm,
      seconds: options.seconds,
      onRunning: (isRunning) => {
        state.isRunning = isRunning;
        if (isRunning) state.probing = runProbes();
        // A failure is thrown below.
        state.probing.catch(() => undefined);
      },
    },
  ).finally(() => (state.isRunning = false));
  await state.probing;
  const findableMs = counts.notFound < counts.probes && { findableMs: delays.summary() };
  return { ...findableMs, ...counts, sendsPerSecond, ackMs, searchLagSeconds };
}

/** Sends a unique word into a busy conversation. Returns undefined if its recipient does not find it in time. */
async function probe(
  url: string,
  from: Account,
  to: Account,
): Promise<{ readonly tookMs: number; readonly isIncomplete: boolean } | undefined> {
  const content = randomUUID().replaceAll('-', '');
  const sent = await call(url, 'POST', '/messages', {
    token: from.accessToken,
    body: { receiver_id: to.userId, content },
  });
  if (sent.status >= 300) throw new TypeError(`a send failed: ${JSON.stringify(sent.body)}`);
  const sentMs = performance.now();
  while (performance.now() - sentMs < WAIT_MS_MAX) {
    const { status, body } = await call(url, 'GET', `/v1/search/messages?query=${content}`, {
      token: to.accessToken,
    });
    if (status !== 200) throw new TypeError(`a search failed: ${JSON.stringify(body)}`);
    if (Array.isArray(body['hits']) && body['hits'].length > 0)
      return { tookMs: performance.now() - sentMs, isIncomplete: body['incomplete'] === true };
    await sleep(RETRY_MS);
  }
  return undefined;
}
