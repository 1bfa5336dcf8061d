/** `sustained --centrifugo`: the same users, conversations and rates on Centrifugo, without searches. */
import { execFileSync, spawn } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import { readCpuSeconds, readSocketLimits } from '../../../tests/harness/machine.ts';
import {
  COMMUNITY_USERS,
  DIRECTS,
  GROUPS,
  listDirectMembers,
  listGroupMembers,
} from '../../load/community.ts';
import type { Report } from '../../options.ts';
import { Children } from './children.ts';
import { toConversation, type Community, type Conversation } from './dataset.ts';
import { endMinute, Generators } from './generators.ts';
import { findFreePorts } from './holders.ts';
import { describeLatency, findWorstP99Ms, type Latency } from './latency.ts';
import type { SustainedOptions } from './node.ts';
import { planProcesses } from './plan.ts';
import { getRates, MIXES, readRefreshSeconds } from './rates.ts';
import { readRssBytes, toThreeDigits } from './samples.ts';
import type { Endpoint } from './session.ts';

const START_MS_MAX = 30_000;
const POLL_MS = 100;
/** The default memory engine, without history, presence or compression, and with the smallest practical buffers. */
const SETTINGS = {
  CENTRIFUGO_HTTP_SERVER_ADDRESS: '127.0.0.1',
  CENTRIFUGO_CHANNEL_WITHOUT_NAMESPACE_ALLOW_PUBLISH_FOR_CLIENT: 'true',
  CENTRIFUGO_WEBSOCKET_USE_WRITE_BUFFER_POOL: 'true',
  CENTRIFUGO_WEBSOCKET_READ_BUFFER_SIZE: '512',
  CENTRIFUGO_HEALTH_ENABLED: 'true',
  CENTRIFUGO_LOG_LEVEL: 'error',
  CENTRIFUGO_USAGE_STATS_DISABLED: 'true',
};

export async function measureCentrifugo(options: SustainedOptions): Promise<Report> {
  checkInstalled();
  const plan = planProcesses(options, readSocketLimits());
  const key = randomUUID();
  const servers = new Children('Centrifugo process');
  const generators = new Generators(plan);
  const work = async (): Promise<Report> => {
    // Communities have no contact, so processes that share the users because of the open-file limit need no broker.
    const ports = await findFreePorts(Math.max(1, plan.holders));
    const endpoints = await Promise.all(ports.map((port) => startServer(servers, port, key)));
    const communities = Array.from({ length: options.users / COMMUNITY_USERS }, (_, i) =>
      buildCommunity(i),
    );
    await generators.prepare(communities, endpoints, key);
    await generators.connect();
    process.stderr.write(`Connected ${options.users} users\n`);
    const load = await measureLoad(generators, servers.pids, options);
    return { processes: ports.length, generators: plan.generators, ...load };
  };
  try {
    return await Promise.race([work(), generators.children.failure, servers.failure]);
  } finally {
    await generators.children.stop();
    await servers.stop();
  }
}

function checkInstalled(): void {
  try {
    execFileSync('centrifugo', ['version']);
  } catch (cause) {
    throw new TypeError('centrifugo is not on the PATH: see bench/README.md to install it', {
      cause,
    });
  }
}

async function startServer(servers: Children, port: number, key: string): Promise<Endpoint> {
  const env = {
    PATH: process.env['PATH'],
    ...SETTINGS,
    CENTRIFUGO_HTTP_SERVER_PORT: String(port),
    CENTRIFUGO_CLIENT_TOKEN_HMAC_SECRET_KEY: key,
  };
  // The server's log goes to standard error, because standard output is reserved for the result.
  servers.add(spawn('centrifugo', { env, stdio: ['ignore', 2, 2] }));
  const httpUrl = `http://127.0.0.1:${port}`;
  const deadline = AbortSignal.timeout(START_MS_MAX);
  while ((await fetch(`${httpUrl}/health`).catch(() => undefined))?.ok !== true) {
    if (deadline.aborted) throw new TypeError('Centrifugo did not start: see its output above');
    await sleep(POLL_MS);
  }
  return { httpUrl, webSocketUrl: `ws://127.0.0.1:${port}/connection/websocket` };
}

/** Centrifugo has no accounts, and each device signs its own token. */
function buildCommunity(index: number): Community {
  const list = (kind: string, length: number, members: (i: number) => number[]): Conversation[] =>
    Array.from({ length }, (_, i) =>
      toConversation({ conversationId: `${kind}-${index}-${i}` }, members(i)),
    );
  return {
    online: Array.from({ length: COMMUNITY_USERS }, (_, i) => ({
      userId: `user-${index}-${i}`,
      deviceId: '',
      accessToken: '',
      refreshToken: '',
    })),
    offline: [],
    directs: list('direct', DIRECTS, listDirectMembers),
    groups: list('group', GROUPS, listGroupMembers),
  };
}

async function measureLoad(
  generators: Generators,
  pids: readonly number[],
  options: SustainedOptions,
): Promise<Report> {
  const rates = getRates(options.workload, options.users, await readRefreshSeconds(), options.rate);
  await generators.start({ rates: { ...rates, searches: 0 }, mix: MIXES.chat });
  await sleep(options.warm * 1000);
  // This discards the latencies of the warm-up.
  await generators.observe();
  const minutes: Latency[] = [];
  let lost = 0;
  while (minutes.length < options.minutes) {
    const [cpuSeconds, beganMs] = [readCpuSeconds(pids), performance.now()];
    await sleep(60_000);
    const seconds = (performance.now() - beganMs) / 1000;
    const cores = { total: toThreeDigits((readCpuSeconds(pids) - cpuSeconds) / seconds) };
    const rssMb = Math.round(readRssBytes(pids) / 1e6);
    const end = await endMinute(generators, minutes.length + 1 >= options.minutes);
    lost += end.lost;
    const minute = { ...describeLatency(end.latencies), cores, rssMb, online: end.online };
    process.stderr.write(`Minute ${minutes.push(minute)}: ${JSON.stringify(minute)}\n`);
  }
  const { counts, failures } = await generators.observe();
  return { worstP99Ms: findWorstP99Ms(minutes), lost, minutes, counts, failures };
}
