/**
 * Validates the `parley capacity` model. The command first measures the costs, and the model uses them to predict
 * results for loads that it was not fitted to. The load generators then run the same loads against clusters with the
 * usual settings.
 */
import { execFile } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { availableParallelism, tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { createGroup, createUsers, type Account } from './accounts.ts';
import { startCluster } from './cluster-process.ts';
import { round, runLoads, type Measurements } from './fleet.ts';
import type { SendLoad } from './load.ts';
import type { BenchOptions, Report } from './options.ts';
import { toDirectTarget, buildSendLoad } from './send-load.ts';
import type { ServerUnderLoad } from './server-process.ts';

interface Case {
  /** 0 means send as fast as responses arrive. */
  readonly rate: number;
  /** A value of 2 means direct conversations. */
  readonly members: number;
  readonly marks: boolean;
}

interface ClusterCases {
  readonly nodes: number;
  readonly hasSearch: boolean;
  readonly cases: readonly Case[];
}

interface Prediction {
  readonly nodeCores: number;
  readonly messagesPerSecondMax: number;
  readonly p99Ms: number | null;
}

interface Comparison {
  readonly measured: number;
  readonly predicted: number | null;
  /** The prediction error, as a fraction of the measured value. */
  readonly error: number | null;
}

const PARLEY = fileURLToPath(new URL('../tools/parley.ts', import.meta.url));
const USERS = 300;
const DIRECTS_EACH = 8;
const GROUPS = 60;
const ERROR_MAX = 0.2;
/** The model assumes that the nodes' code is already JIT-compiled. */
const WARMING = { window: 0, ratePerSecond: 500, marks: true };
const WARMING_SECONDS = 9;
/**
 * Run in order of increasing rate. Otherwise, unflushed data left over from a heavy load would slow down a lighter load
 * that follows it.
 */
const CLUSTERS: readonly ClusterCases[] = [
  {
    nodes: 3,
    hasSearch: false,
    cases: [
      { rate: 40, members: 2, marks: true },
      { rate: 200, members: 30, marks: false },
      { rate: 700, members: 2, marks: true },
      { rate: 2000, members: 2, marks: false },
      { rate: 0, members: 2, marks: true },
    ],
  },
  { nodes: 3, hasSearch: true, cases: [{ rate: 150, members: 2, marks: true }] },
  { nodes: 5, hasSearch: false, cases: [{ rate: 400, members: 2, marks: true }] },
];

/** `given` is a file written by `parley capacity --save-costs`. If it is omitted, the costs are measured first. */
export async function runCapacity(
  options: BenchOptions,
  given: string | undefined,
): Promise<Report> {
  const folder = mkdtempSync(join(tmpdir(), 'parley-bench-'));
  try {
    const costs = given ?? join(folder, 'costs.json');
    if (given === undefined)
      await runCapacityCommand(['--save-costs', costs, '--directory', folder]);
    const runs: Record<string, Readonly<Record<string, Comparison>>> = {};
    for (const cluster of CLUSTERS)
      for (const [one, figures] of await measureCases(cluster, options)) {
        const name = formatCaseName(cluster, one);
        runs[name] = await compareToModel({ cluster, one, figures, costs });
        process.stderr.write(`${name}: ${JSON.stringify({ ...runs[name], run: figures })}\n`);
      }
    const all = Object.values(runs).flatMap((run) => Object.values(run));
    const near = all.filter(({ error }) => error !== null && Math.abs(error) <= ERROR_MAX);
    return { ...runs, figures: all.length, within20Percent: near.length };
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
}

function formatCaseName(
  { nodes, hasSearch }: ClusterCases,
  { rate, members, marks }: Case,
): string {
  const load = `${rate === 0 ? 'all it takes' : `${rate}/s`} to ${members === 2 ? 'directs' : `groups of ${members}`}`;
  return `${nodes} nodes, ${load}${marks ? ', marks' : ''}${hasSearch ? ', search' : ''}`;
}

async function measureCases(
  { nodes, hasSearch, cases }: ClusterCases,
  options: BenchOptions,
): Promise<readonly (readonly [Case, Measurements])[]> {
  const server = await startCluster(hasSearch ? {} : { PARLEY_FEATURES_OFF: 'search' }, nodes);
  try {
    const users = await createUsers(server.url, 'model', USERS);
    const senders = users.map((_, user) => ({
      user,
      targets: Array.from({ length: DIRECTS_EACH }, (_, k) =>
        toDirectTarget(users[(user + k + 1) % USERS]),
      ),
    }));
    const load = { ...buildSendLoad(options, server), users, senders, readsBack: true };
    // The first message in a conversation costs more, and the model does not account for that.
    const first = { ...load, window: 1, sendsMax: DIRECTS_EACH };
    await runLoads(server, [first], { warmSeconds: 0, seconds: 60 });
    await runLoads(server, [{ ...load, ...WARMING }], { warmSeconds: 0, seconds: WARMING_SECONDS });
    const timing = { warmSeconds: options.warm, seconds: options.seconds };
    const runs: (readonly [Case, Measurements])[] = [];
    for (const one of cases) {
      const { rate, members, marks } = one;
      const groups = members > 2 && {
        senders: await createGroupSenders(server, users, members),
        deliveriesPerSend: members - 1,
      };
      const paced = { ratePerSecond: rate, window: rate === 0 ? 2 : 0 };
      runs.push([one, await runLoads(server, [{ ...load, ...groups, ...paced, marks }], timing)]);
    }
    return runs;
  } finally {
    await server.stop();
  }
}

async function createGroupSenders(
  server: ServerUnderLoad,
  users: readonly Account[],
  members: number,
): Promise<SendLoad['senders']> {
  const senders = [];
  for (let user = 0; user < USERS; user += USERS / GROUPS) {
    const all = [...users, ...users].slice(user, user + members);
    senders.push({ user, targets: [await createGroup(server.url, all)] });
  }
  return senders;
}

async function compareToModel(run: {
  readonly cluster: ClusterCases;
  readonly one: Case;
  readonly figures: Measurements;
  readonly costs: string;
}): Promise<Readonly<Record<string, Comparison>>> {
  const { cluster, one, figures, costs } = run;
  // The nodes share this machine with the generator, so divide the remaining cores among them.
  const cores = (availableParallelism() - figures.generatorCores) / cluster.nodes;
  const inputs = {
    costs,
    users: USERS,
    online: '100%',
    peak: 1,
    'messages-per-day': Math.max(1, figures.sendsPerSecond) * 86_400,
    'group-share': one.members > 2 ? 1 : 0,
    'group-members': one.members,
    marks: Number(one.marks),
    nodes: cluster.nodes,
    shards: 16,
    cores: round(cores),
    'round-trip': 0,
    reconnects: 0,
    'push-devices': 0,
  };
  const flags = Object.entries(inputs).map(([name, value]) => `--${name}=${value}`);
  const output = await runCapacityCommand([
    ...flags,
    ...(cluster.hasSearch ? [] : ['--no-search']),
    '--json',
  ]);
  const predicted = JSON.parse(output) as Prediction;
  // At full load, the CPU is always saturated and latency only reflects queueing in the generator, so compare
  // throughput only.
  if (one.rate === 0)
    return { sendsPerSecond: toComparison(figures.sendsPerSecond, predicted.messagesPerSecondMax) };
  return {
    coresPerNode: toComparison(figures.coresPerNode, predicted.nodeCores),
    p99Ms: toComparison(figures.endToEndMs.p99, predicted.p99Ms),
  };
}

function toComparison(measured: number, predicted: number | null): Comparison {
  return {
    measured,
    predicted,
    error: predicted === null ? null : round(predicted / measured - 1),
  };
}

async function runCapacityCommand(flags: readonly string[]): Promise<string> {
  return (await promisify(execFile)(process.execPath, [PARLEY, 'capacity', ...flags])).stdout;
}
