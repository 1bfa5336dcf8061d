/** Prints the CPU time of joining an encrypted group of 350, with this SDK and with 0.5.0, in alternating turns. */
import { randomBytes } from 'node:crypto';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { estimateTypicalRatio } from '../../bench/compare/intervals.ts';
import type { Groups } from '../../clients/sdk/dist/clients/sdk/src/e2ee/group.js';
import { getReleasedTarball, installSdk } from './packed-sdk.ts';

const MEMBERS = 350;
const turns = Number(process.argv[2]);

/** `Groups` is internal, so it is loaded by its path. */
async function loadGroups(path: string): Promise<() => Promise<Groups>> {
  const module = (await import(path)) as { Groups: typeof Groups };
  return () => module.Groups.open();
}

const folder = mkdtempSync(join(tmpdir(), 'parley-join-'));
const app = await installSdk(getReleasedTarball('311129c1'), folder);
const released = await loadGroups(join(app, 'node_modules/@parley/sdk/dist/e2ee/group.js'));
const current = await loadGroups(new URL('e2ee/group.js', import.meta.resolve('@parley/sdk')).href);
rmSync(folder, { recursive: true });

const groups = await current();
const invitees = await Promise.all(
  Array.from({ length: MEMBERS - 1 }, async (_, i) => {
    const account = await groups.createAccount(`usr_${i}`);
    return { account, ...(await groups.createPackage(account, Date.now() + 3_600_000)) };
  }),
);
const { welcome } = await groups.create(
  await groups.createAccount('usr_creator'),
  new Uint8Array(randomBytes(16)),
  invitees.map(({ open }) => open),
);

/** Counts all threads, because WebCrypto verifies the signatures in a thread pool. Each join starts without cached keys. */
async function measureJoinMs(open: () => Promise<Groups>, turn: number): Promise<number> {
  const { account, keys } = invitees[turn % invitees.length] as (typeof invitees)[number];
  const joiner = await open();
  const before = process.cpuUsage();
  await joiner.join(account, welcome, keys);
  const { user, system } = process.cpuUsage(before);
  return (user + system) / 1000;
}

const results: [number, number][] = [];
// The first two turns warm up the compiler.
for (let turn = 0; turn < turns + 2; turn++) {
  const order = turn % 2 === 0 ? [current, released] : [released, current];
  const times = new Map<unknown, number>();
  for (const side of order) times.set(side, await measureJoinMs(side, turn));
  if (turn >= 2) results.push([times.get(current) ?? 0, times.get(released) ?? 0]);
}
const getMedian = (side: 0 | 1): number =>
  Math.round(results.map((each) => each[side]).toSorted((a, b) => a - b)[turns >> 1] ?? 0);
process.stdout.write(
  JSON.stringify({
    members: MEMBERS,
    cpuMs: getMedian(0),
    releasedCpuMs: getMedian(1),
    cpuRatio: estimateTypicalRatio(results),
  }),
);
