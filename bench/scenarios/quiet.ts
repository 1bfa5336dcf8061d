/** `quiet`: measures the resource usage of an idle server, separately for the node and its PostgreSQL. */
import { readFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { call, createUsers } from '../../tests/harness/users/accounts.ts';
import { sumMetric } from '../load/fleet.ts';
import { readCpuSeconds, getProcessTree, readResidentBytes } from '../../tests/harness/machine.ts';
import type { BenchOptions, Report } from '../options.ts';
import type { ServerUnderLoad } from '../load/server-process.ts';

/** How long it takes for the password hashing threads to exit and for V8 to release the memory it used during startup. */
const SETTLED_MS = 45_000;

export async function runQuiet(
  server: ServerUnderLoad,
  { seconds }: BenchOptions,
): Promise<Report> {
  const { pid } = server;
  if (pid === undefined) throw new TypeError('this scenario starts its own server: omit --url');
  await sendOneMessage(server.url);
  const megabytesAtFirst = measureByComponent(pid, readResidentMb);
  await sleep(SETTLED_MS);
  const percentOfCore = await measureCpuPercent(pid, seconds);
  const settled = measureByComponent(pid, readResidentMb);
  await sumMetric(server, 'parley_store_frames_total');
  return {
    megabytes: settled,
    megabytesAtFirst,
    percentOfCore,
    percentOfCoreWatched: await measureCpuPercent(pid, seconds),
  };
}

async function sendOneMessage(url: string): Promise<void> {
  const [ana, bob] = await createUsers(url, 'quiet', 2);
  const { status } = await call(url, 'POST', '/messages', {
    token: ana?.accessToken ?? '',
    body: { receiver_id: bob?.userId, content: 'Good night' },
  });
  if (status >= 300) throw new TypeError(`the send failed with HTTP status ${status}`);
}

type UsageByComponent = Readonly<Record<'node' | 'database', number>>;

/** Child processes other than PostgreSQL count toward the node. */
function measureByComponent(
  root: number,
  of: (pids: readonly number[]) => number,
): UsageByComponent {
  const all = getProcessTree(root);
  const database = all.filter(isPostgres);
  return { node: of(all.filter((pid) => !database.includes(pid))), database: of(database) };
}

function isPostgres(pid: number): boolean {
  try {
    return readFileSync(`/proc/${pid}/comm`, 'utf8') === 'postgres\n';
  } catch {
    // The process has exited, so it adds nothing to either total.
    return false;
  }
}

function readResidentMb(pids: readonly number[]): number {
  return Math.round(readResidentBytes(pids) / 1e6);
}

async function measureCpuPercent(pid: number, seconds: number): Promise<UsageByComponent> {
  const before = measureByComponent(pid, readCpuSeconds);
  await sleep(seconds * 1000);
  const after = measureByComponent(pid, readCpuSeconds);
  const percent = (part: keyof UsageByComponent): number =>
    Math.round(((after[part] - before[part]) / seconds) * 10_000) / 100;
  return { node: percent('node'), database: percent('database') };
}
