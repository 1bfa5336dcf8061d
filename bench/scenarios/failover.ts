/**
 * The `failover` scenario: repeatedly kills the leader (or drains it with the operator command) under write load, and
 * measures how long commits stall for all senders. There is a single shard, so there is only one leader. Senders
 * connect to the other two nodes, so this does not measure how quickly clients reconnect to another gateway.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { createUsers, type Account } from '../../tests/harness/users/accounts.ts';
import { fetchMetric } from '../../tests/harness/metrics-page.ts';
import { round } from '../load/fleet.ts';
import { LoadClient } from '../load/load-client.ts';
import { now } from '../load/load.ts';
import type { BenchOptions, Report } from '../options.ts';
import { generateText } from '../load/words.ts';
import { toDirectTarget } from '../load/send-load.ts';
import type { Cluster, ClusterNode } from '../../tests/harness/cluster-process.ts';
import type { ServerUnderLoad } from '../load/server-process.ts';

/**
 * Spreads the load over enough senders that each one stays below 32 unacknowledged sends, even if commits stall for
 * several seconds.
 */
const SENDERS = 100;
/** How long to send at a steady rate before the kill, to measure the baseline gap between commits. */
const STEADY_MS = 1_000;
/** How long to wait for commits after a kill. */
const PAUSE_MS_MAX = 30_000;
/** How long commits must keep arriving before the pause is considered over. */
const AGAIN_MS = 1_000;
const POLL_MS = 50;
/** The longest pause that a planned drain should cause. */
const DRAIN_PAUSE_MS = 100;
/** The annual downtime allowed at 99.99% availability: 52.56 minutes. */
const YEAR_MS_OF_9999 = 52.56 * 60_000;

interface CommitStats {
  last: number;
  longestMs: number;
  /** The longest time that any send waited for its commit, as seen by the sender. */
  slowestMs: number;
  refused: number;
}

export async function runFailover(server: ServerUnderLoad, options: BenchOptions): Promise<Report> {
  const { cluster } = server;
  if (cluster === undefined)
    throw new TypeError('failover requires --nodes 3 and does not support --url');
  const users = await createUsers(server.url, 'failover', 2 * SENDERS);
  const strike = options.drain ? drainLeader : killLeader;
  const pausesMs: number[] = [];
  const slowestMs: number[] = [];
  const steadyMs: number[] = [];
  let refused = 0;
  while (pausesMs.length < options.kills) {
    const leader = await waitForLeader(cluster);
    const commits: CommitStats = { last: now(), longestMs: 0, slowestMs: 0, refused: 0 };
    const others = cluster.nodes.filter(({ id }) => id !== leader.id);
    const stop = await startWriters(cluster, others, {
      users,
      commits,
      ratePerSecond: options.rate,
    });
    await sleep(STEADY_MS);
    commits.longestMs = 0;
    await sleep(STEADY_MS);
    const gapMs = commits.longestMs;
    // Leadership returns to the preferred node by itself, and striking a follower would cause no pause.
    if (!(await isLeader(leader))) {
      stop();
      continue;
    }
    steadyMs.push(gapMs);
    commits.longestMs = 0;
    commits.slowestMs = 0;
    const struck = strike(cluster, leader);
    pausesMs.push(await measurePause(commits, struck.gone));
    slowestMs.push(commits.slowestMs);
    stop();
    refused += commits.refused;
    await struck.recover();
    process.stderr.write(
      `${pausesMs.length} of ${options.kills}: node ${leader.id}, ${round(pausesMs.at(-1) ?? 0)} ms\n`,
    );
  }
  const p50 = getQuantile(pausesMs, 0.5);
  return {
    [options.drain ? 'drains' : 'kills']: pausesMs.length,
    pauseMs: summarize(pausesMs),
    slowestSendMs: summarize(slowestMs),
    longestGapBeforeMs: round(getQuantile(steadyMs, 0.5)),
    refused,
    ...(options.drain
      ? { drainsWithin100Ms: pausesMs.filter((ms) => ms <= DRAIN_PAUSE_MS).length }
      : { killsInAYearOf9999: Math.floor(YEAR_MS_OF_9999 / Math.max(p50, 1)) }),
  };
}

/** The fault injected into the leader. */
interface Fault {
  /** Resolves when the node is no longer the leader. */
  readonly gone: Promise<unknown>;
  /** Resolves when the node has rejoined the cluster. */
  readonly recover: () => Promise<unknown>;
}

function killLeader(cluster: Cluster, leader: ClusterNode): Fault {
  process.kill(leader.pid, 'SIGKILL');
  return { gone: Promise.resolve(), recover: () => cluster.waitForRestart(leader) };
}

function drainLeader(cluster: Cluster, leader: ClusterNode): Fault {
  const command = (name: string): Promise<string> =>
    cluster.runCommand(leader, ['node', name, String(leader.id), '--json']);
  const gone = command('drain').then(() => waitForHandover(leader));
  return { gone, recover: () => command('undrain') };
}

/** A node that was drained a moment ago cannot take over yet, so the handover may follow the command by seconds. */
async function waitForHandover(drained: ClusterNode): Promise<void> {
  for (const deadline = now() + PAUSE_MS_MAX; await isLeader(drained); await sleep(4 * POLL_MS))
    if (now() > deadline) throw new TypeError(`node ${drained.id} is drained but still leads`);
}

async function isLeader({ url }: ClusterNode): Promise<boolean> {
  return (await fetchMetric(url, 'parley_store_shards_led')) > 0;
}

/** Waits until there is a leader, for example after a restart. */
async function waitForLeader(cluster: Cluster): Promise<ClusterNode> {
  const deadline = now() + PAUSE_MS_MAX;
  while (now() < deadline) {
    for (const node of cluster.nodes) if (await isLeader(node)) return node;
    await sleep(POLL_MS);
  }
  throw new TypeError('no node is a leader');
}

interface WriteOptions {
  readonly users: readonly Account[];
  readonly commits: CommitStats;
  readonly ratePerSecond: number;
}

/** Starts an open-loop load, which keeps sending regardless of responses. Returns a function that stops it. */
async function startWriters(
  cluster: Cluster,
  nodes: readonly ClusterNode[],
  { users, commits, ratePerSecond }: WriteOptions,
): Promise<() => void> {
  const where = { url: cluster.url, webSocketUrls: nodes.map(({ webSocketUrl }) => webSocketUrl) };
  const clients = await Promise.all(
    users.slice(0, SENDERS).map(async (user, turn) => {
      const client = new LoadClient({ onRow: () => undefined, closed: () => undefined });
      await client.connect(where, user, { marks: false, turn });
      return client;
    }),
  );
  const began = now();
  let sent = 0;
  commits.last = began;
  const timer = setInterval(() => {
    for (; sent < ((now() - began) * ratePerSecond) / 1000; sent++) {
      const sender = sent % SENDERS;
      const sentAt = now();
      clients[sender]?.send(
        toDirectTarget(users[SENDERS + sender]),
        Buffer.from(generateText(100)),
        (outcome) => {
          if (outcome === 'error') commits.refused++;
          if (outcome !== 'commit') return;
          const at = now();
          commits.longestMs = Math.max(commits.longestMs, at - commits.last);
          commits.slowestMs = Math.max(commits.slowestMs, at - sentAt);
          commits.last = at;
        },
      );
    }
  }, 1);
  return () => {
    clearInterval(timer);
    for (const client of clients) client.close();
  };
}

/** Waits until commits have been flowing again for a while, then returns the longest gap between commits. */
async function measurePause(commits: CommitStats, gone: Promise<unknown>): Promise<number> {
  await gone;
  const killedMs = now();
  while (now() - killedMs < PAUSE_MS_MAX) {
    await sleep(AGAIN_MS);
    const isBack = now() - commits.last < POLL_MS;
    if (isBack) return commits.longestMs;
  }
  throw new TypeError(`no commit in ${PAUSE_MS_MAX} ms after a kill`);
}

function summarize(values: readonly number[]): Report {
  const [p50, p99, max] = [0.5, 0.99, 1].map((part) => round(getQuantile(values, part)));
  return { p50, p99, max };
}

function getQuantile(values: readonly number[], part: number): number {
  const sorted = [...values].sort((a, b) => a - b);
  return sorted[Math.max(0, Math.ceil(part * sorted.length) - 1)] ?? 0;
}
