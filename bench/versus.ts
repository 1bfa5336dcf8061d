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
import { getNatsVersion, startNats, STREAM } from './nats-server.ts';
import type { BenchOptions, Report } from './options.ts';
import { buildSendLoad, toDirectTarget } from './send-load.ts';
import { startServer } from './server-process.ts';

/** A running system with its users. In each pair, the even-numbered user sends to the next one. */
interface Contender {
  readonly server: MeasuredServer;
  readonly load: Omit<SendLoad, 'senders'>;
  readonly getTarget: (recipient: Account) => string;
  readonly group: string;
}

type Results = Record<string, Measurements>;

const PARLEY_ONLY = new Set([
  'coresPerNode',
  'syncsPer1000Sends',
  'searchLagSeconds',
  'duplicates',
  'disorder',
  'skips',
]);

export async function runVersus(options: BenchOptions): Promise<Report> {
  const version = getNatsVersion();
  const turns: Report[] = [];
  let invalidRuns = 0;
  for (let turn = 0; turn < options.turns; turn++) {
    const { webSocketLibrary, parley } = await measureParley(options);
    const nats = await measureNats(options);
    invalidRuns += [...Object.values(parley), ...Object.values(nats)].filter(isInvalid).length;
    const ratios = Object.entries(parley).map(([name, one]) => [
      name,
      divide(one, nats[name] as Measurements),
    ]);
    turns.push({
      webSocketLibrary,
      ratios: Object.fromEntries(ratios),
      parley,
      nats: omitUnmeasured(nats),
    });
    process.stderr.write(`${JSON.stringify(turns.at(-1))}\n`);
  }
  return { version, invalidRuns, ...(computeMedians(turns) as Report) };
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
    const parley = await measure({ server, load, group, getTarget: toDirectTarget }, options);
    return { webSocketLibrary: getWebSocketLibrary(server), parley };
  } finally {
    await server.stop();
  }
}

async function measureNats(options: BenchOptions): Promise<Results> {
  const { nodes, pairs, members } = options;
  const server = await startNats(nodes);
  try {
    const users = Array.from({ length: Math.max(2 * pairs, members) }, (_, i) => ({
      userId: `user${i}`,
      deviceId: '',
      accessToken: '',
      refreshToken: '',
    }));
    const getTarget = ({ userId }: Account): string => `${STREAM}.${userId}`;
    const recipients = users.slice(0, 2 * pairs).filter((_, i) => i % 2 === 1);
    await Promise.all(
      recipients.map((user) => server.addConsumer(user.userId, getTarget(user), options.marks)),
    );
    const common = buildSendLoad(options, { url: '', webSocketUrls: [] });
    const load = { ...common, users, natsPorts: server.ports };
    return await measure({ server, load, group: `${STREAM}.group`, getTarget }, options);
  } finally {
    await server.stop();
  }
}

/** Full load comes last, because Parley's search index takes a while to catch up with it. */
async function measure(
  { server, load, group, getTarget }: Contender,
  { pairs, members, rate, warm, seconds }: BenchOptions,
): Promise<Results> {
  const run = (one: SendLoad): Promise<Measurements> =>
    runLoads(server, [one], { warmSeconds: warm, seconds });
  const users = load.users.slice(0, 2 * pairs);
  const senders = users.flatMap((user, i) =>
    i % 2 === 1 ? [{ user: i - 1, targets: [getTarget(user)] }] : [],
  );
  return {
    rate: await run({ ...load, users, senders, window: 0, ratePerSecond: rate }),
    group: await run({
      ...load,
      users: load.users.slice(0, members),
      senders: Array.from({ length: Math.min(4, members) }, (_, user) => ({
        user,
        targets: [group],
      })),
      window: 2,
      focus: [group],
      deliveriesPerSend: members - 1,
    }),
    pairs: await run({ ...load, users, senders }),
  };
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
