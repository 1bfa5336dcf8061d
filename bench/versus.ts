/** `versus`: runs the same loads against Parley and NATS JetStream in alternating turns, each on a new server. */
import { createGroup, createUsers, type Account } from './accounts.ts';
import { startCluster, waitForBalance } from './cluster-process.ts';
import {
  getWebSocketLibrary,
  round,
  runLoads,
  type MeasuredServer,
  type Measurements,
} from './fleet.ts';
import type { SendLoad } from './load.ts';
import { computeMedians } from './medians.ts';
import { getNatsVersion, startNats } from './nats-server.ts';
import { NATS_SETUPS, selectFastestDurable, type LoadName, type NatsSetup } from './nats-setups.ts';
import type { BenchOptions, Report } from './options.ts';
import { buildSendLoad, toDirectTarget } from './send-load.ts';
import { startServer } from './server-process.ts';

/** A running system with its users. In each pair, the even-numbered user sends to the next one. */
interface Contender {
  readonly server: MeasuredServer;
  readonly load: Omit<SendLoad, 'senders'>;
  readonly getTarget: (recipient: Account, pair: number) => string;
  readonly group: string;
}

type Results = Record<string, Measurements>;

interface Turn {
  readonly webSocketLibrary: string;
  readonly parley: Results;
  readonly natsSetups: Record<string, Results>;
}

/** Full load comes last, because Parley's search index takes a while to catch up with it. */
const LOADS: readonly LoadName[] = ['rate', 'group', 'pairs'];

const PARLEY_ONLY = new Set([
  'coresPerNode',
  'syncsPer1000Sends',
  'searchLagSeconds',
  'duplicates',
  'disorder',
  'skips',
]);

type VersusOptions = BenchOptions & { readonly natsStreams: number; readonly natsWarm?: number };

export async function runVersus(options: VersusOptions): Promise<Report> {
  const version = getNatsVersion();
  process.stderr.write(`Comparing with ${version}\n`);
  const turns: Turn[] = [];
  while (turns.length < options.turns) {
    const turn: Turn = { ...(await measureParley(options)), natsSetups: {} };
    for (const [name, setup] of Object.entries(NATS_SETUPS))
      turn.natsSetups[name] = await measureNats(setup, options);
    turns.push(turn);
    process.stderr.write(`${JSON.stringify(formatTurns([turn]))}\n`);
  }
  const invalidRuns = turns
    .flatMap(({ parley, natsSetups }) => [parley, ...Object.values(natsSetups)])
    .flatMap((results) => Object.values(results))
    .filter(isInvalid).length;
  return { version, invalidRuns, ...formatTurns(turns) };
}

function formatTurns(turns: Turn[]): Report {
  const { webSocketLibrary, parley, natsSetups } = computeMedians(turns) as Turn;
  const nats = LOADS.map(
    (load) => [load, selectFastestDurable<Measurements>(load, natsSetups)] as const,
  );
  // Each ratio is taken within a turn, because the host's speed changes between turns.
  const ratios = nats.map(([load, { setup }]) => {
    const ofTurns = turns.map((turn) =>
      divide(turn.parley[load] as Measurements, turn.natsSetups[setup]?.[load] as Measurements),
    );
    return [load, { setup, ...(computeMedians(ofTurns) as Report) }];
  });
  const setups = Object.entries(natsSetups).map(([name, one]) => [name, omitUnmeasured(one)]);
  return {
    webSocketLibrary,
    ratios: Object.fromEntries(ratios),
    parley,
    nats: omitUnmeasured(Object.fromEntries(nats)),
    natsSetups: Object.fromEntries(setups),
  };
}

async function measureParley(
  options: BenchOptions,
): Promise<{ webSocketLibrary: string; parley: Results }> {
  const { nodes, pairs, members } = options;
  const server = await (nodes === 1 ? startServer() : startCluster({}, nodes).then(waitForBalance));
  try {
    const users = await createUsers(server.url, 'versus', Math.max(2 * pairs, members));
    const group = await createGroup(server.url, users.slice(0, members));
    const load = { ...buildSendLoad(options, server), users };
    const parley = await measure(
      { server, load, group, getTarget: toDirectTarget },
      LOADS,
      options,
    );
    return { webSocketLibrary: getWebSocketLibrary(server), parley };
  } finally {
    await server.stop();
  }
}

async function measureNats(setup: NatsSetup, options: VersusOptions): Promise<Results> {
  const { nodes, pairs, members, natsStreams, natsWarm = options.warm } = options;
  const server = await startNats(nodes, setup.usesBatches ? natsStreams : 1, setup);
  try {
    const users = Array.from({ length: Math.max(2 * pairs, members) }, (_, i) => ({
      userId: `user${i}`,
      deviceId: '',
      accessToken: '',
      refreshToken: '',
    }));
    const getTarget = (_: Account, pair: number): string => server.getSubject(pair);
    const recipients = users.slice(0, 2 * pairs).filter((_, i) => i % 2 === 1);
    await Promise.all(
      recipients.map((user, pair) => server.addConsumer(user.userId, pair, options.marks)),
    );
    const common = buildSendLoad(options, { url: '', webSocketUrls: [] });
    const load = { ...common, users, natsPorts: server.ports, usesNatsBatches: setup.usesBatches };
    const contender = { server, load, group: server.getSubject(pairs), getTarget };
    // The less durable setup only shows how much throughput the synced positions cost.
    const loads = setup.syncsPositions ? LOADS : (['pairs'] as const);
    return await measure(contender, loads, { ...options, warm: natsWarm });
  } finally {
    await server.stop();
  }
}

async function measure(
  { server, load, group, getTarget }: Contender,
  names: readonly LoadName[],
  { pairs, members, rate, warm, seconds }: BenchOptions,
): Promise<Results> {
  const users = load.users.slice(0, 2 * pairs);
  const senders = users.flatMap((user, i) =>
    i % 2 === 1 ? [{ user: i - 1, targets: [getTarget(user, i >> 1)] }] : [],
  );
  const loads: Record<LoadName, SendLoad> = {
    rate: { ...load, users, senders, window: 0, ratePerSecond: rate },
    group: {
      ...load,
      users: load.users.slice(0, members),
      senders: Array.from({ length: Math.min(4, members) }, (_, user) => ({
        user,
        targets: [group],
      })),
      window: 2,
      focus: [group],
      deliveriesPerSend: members - 1,
    },
    pairs: { ...load, users, senders },
  };
  const results: Results = {};
  for (const name of names)
    results[name] = await runLoads(server, [loads[name]], { warmSeconds: warm, seconds });
  return results;
}

function isInvalid({ lost, skips, duplicates, disorder, closed }: Measurements): boolean {
  return lost + skips + duplicates + disorder + closed > 0;
}

function omitUnmeasured(nats: Results): Report {
  const omit = (one: Measurements): Report =>
    Object.fromEntries(Object.entries(one).filter(([field]) => !PARLEY_ONLY.has(field)));
  return Object.fromEntries(Object.entries(nats).map(([name, one]) => [name, omit(one)]));
}

function divide(parley: Measurements, nats: Measurements): Report {
  const ratio = (of: (one: Measurements) => number): number => round(of(parley) / of(nats));
  return {
    sends: ratio((one) => one.sendsPerSecond),
    deliveries: ratio((one) => one.deliveriesPerSecond),
    ackP50: ratio((one) => one.ackMs.p50),
    ackP99: ratio((one) => one.ackMs.p99),
    cpu: ratio((one) => one.serverCores),
    memory: ratio((one) => one.serverRssMb),
  };
}
