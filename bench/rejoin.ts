/**
 * The `rejoin` scenario: one of three nodes is down while users send messages, then restarts with or without its disk.
 * Measures how quickly the node catches up and how much load that puts on the other nodes. The messages that the node
 * misses are sent as fast as the server accepts them, because the catch-up work depends on how many there are.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { createUsers, type Account } from './accounts.ts';
import { fetchMetric, round, runLoads, type Measurements, type Timing } from './fleet.ts';
import type { SendLoad } from './load.ts';
import { now } from './load.ts';
import type { BenchOptions, Report } from './options.ts';
import { toDirectTarget, buildSendLoad } from './send-load.ts';
import type { ClusterNode, ServerUnderLoad } from './server-process.ts';

const OUTAGE_SECONDS_MAX = 600;
const FILL_WINDOW = 32;
const LEVEL_SECONDS_MAX = 600;
const POLL_MS = 250;
/** A node counts as caught up when it lags by less than this many seconds. */
const LEVEL_PART_OF_RATE = 0.1;

interface WriteContext {
  readonly server: ServerUnderLoad;
  readonly users: readonly Account[];
  readonly options: BenchOptions;
}

export async function runRejoin(server: ServerUnderLoad, options: BenchOptions): Promise<Report> {
  const { cluster } = server;
  if (cluster === undefined)
    throw new TypeError('rejoin requires --nodes 3 and does not support --url');
  const users = await createUsers(server.url, 'rejoin', options.pairs * 2);
  const [late, ...others] = cluster.nodes.toReversed() as [ClusterNode, ...ClusterNode[]];
  const writing = { server: restrictToNodes(server, others), users, options };
  const before = await runWriteLoad(writing, {}, options.seconds, options.warm);
  // Suspend the node, because the cluster command would restart it if it exited.
  process.kill(late.pid, 'SIGSTOP');
  const missed = Math.round((options.away * options.rate) / options.pairs);
  const outage = await runWriteLoad(
    writing,
    { window: FILL_WINDOW, sendsMax: missed },
    OUTAGE_SECONDS_MAX,
  );
  process.stderr.write(`missed: ${missed * options.pairs} messages in ${outage.seconds} s\n`);
  await cluster.kill(late);
  if (options.wiped) cluster.wipeDisk(late);
  const beganMs = now();
  let levelMs = 0;
  const level = waitForCatchUp(others, late, options.rate * LEVEL_PART_OF_RATE).then((atMs) => {
    levelMs = atMs;
  });
  await cluster.waitForRestart(late);
  const meanwhile = await runWriteLoad(writing, {}, options.seconds);
  const steady = { window: 0, ratePerSecond: options.rate };
  let atRate = await runWriteLoad(writing, steady, options.seconds);
  while (levelMs === 0) atRate = await runWriteLoad(writing, steady, options.seconds);
  await level;
  return {
    missed: missed * options.pairs,
    isWiped: options.wiped,
    stateMb: Math.round(server.bytesOnDisk().state / 3e6),
    levelSeconds: round((levelMs - beganMs) / 1000),
    sendsPerSecond: { before: before.sendsPerSecond, meanwhile: meanwhile.sendsPerSecond },
    costShare: round(1 - meanwhile.sendsPerSecond / before.sendsPerSecond),
    ackMs: { before: before.ackMs, meanwhile: meanwhile.ackMs, atRate: atRate.ackMs },
    refusals: { ...outage.refusals, ...meanwhile.refusals, ...atRate.refusals },
  };
}

/** Returns a view of the server that contains only the other nodes, for clients that write during the outage. */
function restrictToNodes(server: ServerUnderLoad, others: readonly ClusterNode[]): ServerUnderLoad {
  return {
    ...server,
    webSocketUrls: others.map(({ webSocketUrl }) => webSocketUrl),
    nodeUrls: others.map(({ url }) => url),
  };
}

function runWriteLoad(
  { server, users, options }: WriteContext,
  more: Partial<SendLoad>,
  seconds: Timing['seconds'],
  warmSeconds = 0,
): Promise<Measurements> {
  const senders = Array.from({ length: options.pairs }, (_, pair) => ({
    user: pair * 2,
    targets: [toDirectTarget(users[pair * 2 + 1])],
  }));
  const load = { ...buildSendLoad(options, server), users, senders, ...more };
  return runLoads(server, [load], { warmSeconds, seconds });
}

/** Returns the time at which the leaders report that the node has nearly caught up. */
async function waitForCatchUp(
  others: readonly ClusterNode[],
  { id }: ClusterNode,
  entries: number,
): Promise<number> {
  const deadline = now() + LEVEL_SECONDS_MAX * 1000;
  for (let lacks = Infinity; now() < deadline; await sleep(POLL_MS)) {
    const name = `parley_store_follower_lag_entries{node="${id}"}`;
    const each = await Promise.all(others.map(({ url }) => fetchMetric(url, name)));
    lacks = each.reduce((sum, one) => sum + one, 0);
    if (lacks <= entries) return now();
  }
  throw new TypeError(`node ${id} has not caught up after ${LEVEL_SECONDS_MAX} s`);
}
