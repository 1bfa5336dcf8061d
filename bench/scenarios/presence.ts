/**
 * `presence`: many users are online, each watching fifty others, and some of them change their status. Measures the
 * load on the server and how long a change takes to reach all watchers.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { createGroup, createUsers, type Account } from '../../tests/harness/users/accounts.ts';
import { round } from '../load/fleet.ts';
import { encodeFocus, encodeSetPresence } from '../load/frames.ts';
import { Histogram } from '../load/histogram.ts';
import { LoadClient } from '../load/load-client.ts';
import { readCpuSeconds, getProcessTree } from '../../tests/harness/machine.ts';
import type { BenchOptions, Report } from '../options.ts';
import type { ServerUnderLoad } from '../load/server-process.ts';

/** Each user watches the other members of a group. */
const GROUP = 51;
const CHANGES_A_MINUTE = 0.01;
const CONNECTS_AT_ONCE = 64;
/** Changes that arrive later than this count as missed. */
const LATE_MS = 5_000;

interface Change {
  readonly status: string;
  readonly atMs: number;
  left: number;
}

export async function runPresence(server: ServerUnderLoad, options: BenchOptions): Promise<Report> {
  const groups = Math.max(1, Math.round(options.connections / GROUP));
  const users = await createUsers(server.url, 'there', groups * GROUP);
  const delays = new Histogram();
  const changes = new Map<string, Change>();
  const clients = users.map(
    () =>
      new LoadClient({
        onRow: () => undefined,
        closed: () => undefined,
        onPresence: (userId, status) => {
          const change = changes.get(userId);
          if (change?.status !== status || --change.left > 0) return;
          delays.add((performance.now() - change.atMs) * 1000);
        },
      }),
  );
  await watchEachOther(server, users, clients);
  await sleep(options.warm * 1000);
  const quietCores = await measureCores(server, options.seconds);
  const everyMs = 60_000 / (users.length * CHANGES_A_MINUTE);
  const beganMs = performance.now();
  const changing = measureCores(server, options.seconds);
  let changed = 0;
  for (; changed * everyMs < options.seconds * 1000; changed++) {
    await sleep(Math.max(0, beganMs + changed * everyMs - performance.now()));
    // Pick a user from a different group each time.
    const at = (changed * GROUP + Math.floor(changed / groups)) % users.length;
    const status = changes.get(users[at]?.userId ?? '')?.status === 'busy' ? 'online' : 'busy';
    changes.set(users[at]?.userId ?? '', { status, atMs: performance.now(), left: GROUP - 1 });
    await clients[at]?.call('Presence.Set', encodeSetPresence(status), () => undefined);
  }
  const cores = await changing;
  await sleep(LATE_MS);
  for (const client of clients) client.close();
  const { p50, p99 } = delays.summary();
  return {
    people: users.length,
    watchedEach: GROUP - 1,
    changes: changed,
    quietServerCores: round(quietCores),
    serverCores: round(cores),
    seenByAllMsP50: p50,
    seenByAllMsP99: p99,
    notSeen: [...changes.values()].filter(({ left }) => left > 0).length,
  };
}

async function watchEachOther(
  server: ServerUnderLoad,
  users: readonly Account[],
  clients: readonly LoadClient[],
): Promise<void> {
  const groups: string[] = [];
  for (let at = 0; at < users.length; at += GROUP)
    groups.push(await createGroup(server.url, users.slice(at, at + GROUP)));
  let next = 0;
  const connect = async (): Promise<void> => {
    for (let i = next++; i < users.length; i = next++) {
      const first = i - (i % GROUP);
      const others = users.slice(first, first + GROUP).filter((one) => one !== users[i]);
      await clients[i]?.connect(server, users[i] as Account, { marks: false, turn: i });
      clients[i]?.sendRaw(
        encodeFocus(
          // The server reports presence only for members of a focused conversation.
          groups.slice(first / GROUP, first / GROUP + 1),
          others.map(({ userId }) => userId),
        ),
      );
    }
  };
  await Promise.all(Array.from({ length: CONNECTS_AT_ONCE }, connect));
}

async function measureCores(server: ServerUnderLoad, seconds: number): Promise<number> {
  const pids = server.pid === undefined ? [] : getProcessTree(server.pid);
  const before = readCpuSeconds(pids);
  await sleep(seconds * 1000);
  return (readCpuSeconds(pids) - before) / seconds;
}
