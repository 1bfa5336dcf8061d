/** `quiet`: measures the resource usage of an idle server, separately for the node and its PostgreSQL. */
import { readFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { call, makeUsers } from './accounts.ts';
import { metric } from './fleet.ts';
import { cpuSeconds, processTree, residentBytes } from './machine.ts';
import type { BenchOptions, Report } from './options.ts';
import type { ServerUnderLoad } from './server-process.ts';

/** The time needed for the password hashing threads to exit and for V8 to release the memory used during startup. */
const SETTLED_MS = 45_000;

export async function quiet(server: ServerUnderLoad, { seconds }: BenchOptions): Promise<Report> {
  const { pid } = server;
  if (pid === undefined) throw new TypeError('this scenario starts its own server: omit --url');
  await oneMessage(server.url);
  const megabytesAtFirst = eachPart(pid, megabytes);
  await sleep(SETTLED_MS);
  const percentOfCore = await percentOver(pid, seconds);
  const settled = eachPart(pid, megabytes);
  await metric(server, 'parley_store_frames_total');
  return {
    megabytes: settled,
    megabytesAtFirst,
    percentOfCore,
    percentOfCoreWatched: await percentOver(pid, seconds),
  };
}

async function oneMessage(url: string): Promise<void> {
  const [ana, bob] = await makeUsers(url, 'quiet', 2);
  const { status } = await call(url, 'POST', '/messages', {
    token: ana?.accessToken ?? '',
    body: { receiver_id: bob?.userId, content: 'Good night' },
  });
  if (status >= 300) throw new TypeError(`the send failed with HTTP status ${status}`);
}

type Parts = Readonly<Record<'node' | 'database', number>>;

/** Child processes other than PostgreSQL count toward the node. */
function eachPart(root: number, of: (pids: readonly number[]) => number): Parts {
  const all = processTree(root);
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

function megabytes(pids: readonly number[]): number {
  return Math.round(residentBytes(pids) / 1e6);
}

async function percentOver(pid: number, seconds: number): Promise<Parts> {
  const before = eachPart(pid, cpuSeconds);
  await sleep(seconds * 1000);
  const after = eachPart(pid, cpuSeconds);
  const percent = (part: keyof Parts): number =>
    Math.round(((after[part] - before[part]) / seconds) * 1000) / 10;
  return { node: percent('node'), database: percent('database') };
}
