/** Prepares a Parley server or a NATS server for the same send load. */
import { startCluster, waitForBalance } from '../load/local-cluster.ts';
import { checkLibrary } from '../load/libraries.ts';
import { startNats } from '../load/nats-server.ts';
import { NATS_SETUPS, type LoadName, type NatsSetup } from '../load/nats-setups.ts';
import type { BenchOptions } from '../options.ts';
import { buildGroupLoads, SEND_LOADS, type SendLoadName } from '../scenarios/scenarios.ts';
import { buildSendLoad } from '../load/send-load.ts';
import { startServer } from '../load/server-process.ts';
import type { Contender } from './slices.ts';

export type NatsOptions = BenchOptions & {
  readonly natsStreams: number;
  readonly natsWarm: number;
};

export async function startParleyContender(
  name: string,
  load: SendLoadName,
  options: BenchOptions,
  settings: Readonly<Record<string, string>> = {},
): Promise<Contender> {
  const { nodes, warm } = options;
  const server = await (nodes === 1
    ? startServer(settings)
    : startCluster(settings, nodes).then(waitForBalance));
  try {
    checkLibrary(server);
    return { name, server, loads: await SEND_LOADS[load](server, options), warmSeconds: warm };
  } catch (error) {
    await server.stop();
    throw error;
  }
}

export async function startNatsContender(
  name: string,
  load: LoadName,
  options: NatsOptions,
): Promise<Contender> {
  const { nodes, pairs, members, natsStreams, natsWarm, rate } = options;
  // Subscribe stores no positions.
  const marks = options.marks && load !== 'broker';
  const setup = NATS_SETUPS[name] as NatsSetup;
  const server = await startNats(nodes, setup.usesBatches ? natsStreams : 1, setup);
  const users = Array.from({ length: load === 'group' ? members : 2 * pairs }, (_, i) => ({
    userId: `user${i}`,
    deviceId: '',
    accessToken: '',
    refreshToken: '',
  }));
  const common = {
    ...buildSendLoad(options, { url: '', webSocketUrls: [] }),
    natsPorts: server.ports,
    usesNatsBatches: setup.usesBatches,
  };
  const contender = { name, server, warmSeconds: natsWarm };
  if (load === 'group')
    return { ...contender, loads: buildGroupLoads(common, users, server.getSubject(0), 1) };
  // In each pair, the even-numbered user sends to the next one.
  const senders = Array.from({ length: pairs }, (_, pair) => ({
    user: 2 * pair,
    targets: [server.getSubject(pair)],
  }));
  try {
    await Promise.all(
      senders.map(({ user }, pair) => server.addConsumer(`user${user + 1}`, pair, marks)),
    );
  } catch (error) {
    await server.stop();
    throw error;
  }
  if (load === 'broker') {
    // One connection receives from every consumer.
    const focus = senders.map(({ user }) => `user${user + 1}`);
    const shared = {
      users: users.slice(0, 1),
      senders: senders.map(({ targets }) => ({ user: 0, targets })),
    };
    return { ...contender, loads: [{ ...common, ...shared, focus, marks }] };
  }
  const pace = load === 'rate' ? { window: 0, ratePerSecond: rate } : {};
  return { ...contender, loads: [{ ...common, users, senders, ...pace }] };
}
