/** The benchmark scenarios, described in README.md in this directory. Each scenario returns its measurements. */
import { createGroup, createUsers, type Account } from '../../tests/harness/users/accounts.ts';
import { runIdle } from './idle.ts';
import { runFailover } from './failover.ts';
import { sumMetric, round, runLoads, type Measurements } from '../load/fleet.ts';
import type { SendLoad } from '../load/load.ts';
import type { BenchOptions, Report, Scenario } from '../options.ts';
import { runPresence } from './presence.ts';
import { prepareBroker } from './broker.ts';
import { runPushRows } from './push-rows.ts';
import { runQuiet } from './quiet.ts';
import { runResize } from './resize.ts';
import { toDirectTarget, waitForFlush, buildSendLoad } from '../load/send-load.ts';
import type { ServerUnderLoad } from '../load/server-process.ts';
import { runSpread } from './spread.ts';
import { runTeam } from './team.ts';

/** Even-numbered users send to odd-numbered users. Each sender cycles through `conversations / pairs` recipients. */
function buildPairLoads(
  server: ServerUnderLoad,
  users: readonly Account[],
  options: BenchOptions,
): SendLoad[] {
  const each = Math.max(1, Math.round(options.conversations / options.pairs));
  const getTargets = (sender: number): string[] =>
    Array.from({ length: each }, (_, k) =>
      toDirectTarget(users[(sender + 2 * k + 1) % users.length]),
    );
  // If users send to recipients outside their own pair, they all connect from one process. Otherwise, the pairs are
  // split across the processes.
  const processes = each > 1 ? 1 : Math.min(options.processes, options.pairs);
  return Array.from({ length: processes }, (_, p) => {
    const mine = Array.from({ length: users.length / 2 }, (_, pair) => pair).filter(
      (pair) => pair % processes === p,
    );
    const online = mine.flatMap((pair) => [
      users[pair * 2] as Account,
      users[pair * 2 + 1] as Account,
    ]);
    const senders = mine.map((pair, i) => ({ user: i * 2, targets: getTargets(pair * 2) }));
    return {
      ...buildSendLoad(options, server),
      users: online,
      senders,
      readsBack: options.nodes > 1,
    };
  });
}

async function preparePairs(server: ServerUnderLoad, options: BenchOptions): Promise<SendLoad[]> {
  return buildPairLoads(server, await createUsers(server.url, 'pair', options.pairs * 2), options);
}

async function runPairs(server: ServerUnderLoad, options: BenchOptions): Promise<Report> {
  const figures = await runLoads(server, await preparePairs(server, options), {
    warmSeconds: options.warm,
    seconds: options.seconds,
  });
  return { ...figures, ...(await measureMessageBytes(server, figures, options)) };
}

/**
 * Measures bytes per message after waiting for all data to be flushed. The WAL has a size limit, so it is reported but
 * not included in the result.
 */
async function measureMessageBytes(
  server: ServerUnderLoad,
  figures: Measurements,
  options: BenchOptions,
): Promise<Report> {
  await waitForFlush();
  const { state, wal } = server.bytesOnDisk();
  const messages = figures.sendsPerSecond * (options.seconds + options.warm);
  return { bytesOnDiskPerMessage: Math.round(state / Math.max(messages, 1)), walBytes: wal };
}

/** Generates a total of `rate` sends per second without waiting for responses. */
function buildRateLoads(
  server: ServerUnderLoad,
  users: readonly Account[],
  options: BenchOptions,
): SendLoad[] {
  return buildPairLoads(server, users, options).map((load, _, all) => ({
    ...load,
    window: 0,
    ratePerSecond: options.rate / all.length,
  }));
}

async function prepareRate(server: ServerUnderLoad, options: BenchOptions): Promise<SendLoad[]> {
  return buildRateLoads(server, await createUsers(server.url, 'rate', options.pairs * 2), options);
}

async function runRate(server: ServerUnderLoad, options: BenchOptions): Promise<Report> {
  const before = await fetchWrittenBytes(server);
  const figures = await runLoads(server, await prepareRate(server, options), {
    warmSeconds: options.warm,
    seconds: options.seconds,
  });
  await waitForFlush();
  const nodes = server.cluster?.nodes.length ?? 1;
  return {
    offeredPerSecond: options.rate,
    ...figures,
    writtenMbPerNode: round(((await fetchWrittenBytes(server)) - before) / nodes / 1e6),
  };
}

/** Returns the total number of bytes of log and state data written by all nodes. */
async function fetchWrittenBytes(server: ServerUnderLoad): Promise<number> {
  const log = await sumMetric(server, 'parley_store_frame_bytes_total');
  return log + (await sumMetric(server, 'parley_store_flush_bytes_total'));
}

async function prepareGroup(server: ServerUnderLoad, options: BenchOptions): Promise<SendLoad[]> {
  const users = await createUsers(server.url, 'group', options.members);
  const conversation = await createGroup(server.url, users);
  return buildGroupLoads(buildSendLoad(options, server), users, conversation, options.processes);
}

export function buildGroupLoads(
  common: Omit<SendLoad, 'users' | 'senders'>,
  users: readonly Account[],
  conversation: string,
  processes: number,
): SendLoad[] {
  const share = Math.ceil(users.length / processes);
  const senders = Math.min(4, users.length);
  return Array.from({ length: processes }, (_, p): SendLoad => {
    const online = users.slice(p * share, (p + 1) * share);
    return {
      ...common,
      users: online,
      // Run all senders in the first process, because a process can only track outstanding deliveries to its own
      // members.
      senders:
        p === 0
          ? Array.from({ length: senders }, (_, i) => ({ user: i, targets: [conversation] }))
          : [],
      window: 2,
      focus: [conversation],
      groupMembers: users.length,
      deliveriesPerSend: p === 0 ? online.length - 1 : 0,
    };
  });
}

async function runGroup(server: ServerUnderLoad, options: BenchOptions): Promise<Report> {
  const figures = await runLoads(server, await prepareGroup(server, options), {
    warmSeconds: options.warm,
    seconds: options.seconds,
  });
  return { members: options.members, ...figures };
}

export type SendLoadName = 'pairs' | 'rate' | 'group' | 'broker';

/** The scenarios that are one steady load. Each function creates the load's users. */
export const SEND_LOADS: Readonly<Record<SendLoadName, typeof preparePairs>> = {
  pairs: preparePairs,
  rate: prepareRate,
  group: prepareGroup,
  broker: prepareBroker,
};

export const SCENARIOS: Readonly<Record<string, Scenario>> = {
  pairs: runPairs,
  team: runTeam,
  broker: async (server, options) => ({
    ...(await runLoads(server, await prepareBroker(server, options), {
      warmSeconds: options.warm,
      seconds: options.seconds,
    })),
  }),
  rate: runRate,
  spread: runSpread,
  group: runGroup,
  idle: runIdle,
  quiet: runQuiet,
  failover: runFailover,
  resize: runResize,
  'push-rows': runPushRows,
  presence: runPresence,
};
