/**
 * Compares one gRPC Publish stream with one WebSocket per sender. Both use the same text, window and number of
 * conversations. The recipients stay on WebSockets.
 */
import { call, createUsers, mapParallel } from '../../tests/harness/users/accounts.ts';
import { round, runLoads, type Measurements } from '../load/fleet.ts';
import type { PublishTarget, SendLoad } from '../load/load.ts';
import { computeMedians } from '../compare/medians.ts';
import type { BenchOptions, Report } from '../options.ts';
import { buildSendLoad, toDirectTarget } from '../load/send-load.ts';
import type { ServerUnderLoad } from '../load/server-process.ts';

const MODES = ['websocket', 'publish', 'publishOutbox'] as const;

export async function runPublish(server: ServerUnderLoad, options: BenchOptions): Promise<Report> {
  if (options.turns === 0) throw new TypeError('--turns must be at least 1');
  const { address, token } = await createTarget(server, options);
  // Each mode has its own users, so that the state that one mode leaves in a conversation cannot slow down another.
  const createLoad = async (name: string): Promise<SendLoad> => {
    const users = await createUsers(server.url, name, options.pairs * 2);
    const senders = users.flatMap((_, user) =>
      user % 2 === 0 ? [{ user, targets: [toDirectTarget(users[user + 1])] }] : [],
    );
    return { ...buildSendLoad(options, server), transport: 'websocket', users, senders };
  };
  const loads = {
    websocket: await createLoad('socket'),
    publish: { ...(await createLoad('publish')), publish: { address, token, usesOutbox: false } },
    publishOutbox: {
      ...(await createLoad('outbox')),
      publish: { address, token, usesOutbox: true },
    },
  };
  const timing = { warmSeconds: options.warm, seconds: options.seconds };
  const turns: Report[] = [];
  for (let turn = 0; turn < options.turns; turn++) {
    const results: Partial<Record<keyof typeof loads, Partial<Measurements>>> = {};
    // Rotate the order, because the server's speed changes as it warms up and its data grows.
    const first = turn % MODES.length;
    for (const mode of [...MODES.slice(first), ...MODES.slice(0, first)])
      results[mode] = summarize(mode, await runLoads(server, [loads[mode]], timing));
    const share = (mode: keyof typeof loads): number =>
      round((results[mode]?.sendsPerSecond ?? 0) / (results.websocket?.sendsPerSecond ?? 1));
    turns.push({
      publishShare: share('publish'),
      publishOutboxShare: share('publishOutbox'),
      ...results,
    });
  }
  return { ...(computeMedians(turns) as Report), turns };
}

/** The load of `pairs` with no user online: one Publish stream sends, and one Subscribe stream receives. */
export async function prepareBroker(
  server: ServerUnderLoad,
  options: BenchOptions,
): Promise<SendLoad[]> {
  const target = await createTarget(server, options);
  const users = await createUsers(server.url, 'publisher', options.pairs);
  const recipients = await createUsers(server.url, 'recipient', options.pairs);
  const subscriptions = await mapParallel(options.pairs, async (pair) => {
    const path = `/v1/conversations/${toDirectTarget(recipients[pair])}/messages`;
    const { status, body } = await call(server.url, 'POST', path, {
      body: { body: { message: { text: { body: 'Hello' } } } },
      token: users[pair]?.accessToken ?? '',
    });
    if (status >= 300) throw new TypeError(`cannot start a DM: ${status} ${JSON.stringify(body)}`);
    return String(body['conversationId']);
  });
  const senders = subscriptions.map((id, user) => ({ user, targets: [id] }));
  const publish = { ...target, usesOutbox: true, subscriptions };
  return [{ ...buildSendLoad(options, server), users, senders, publish }];
}

async function createTarget(
  server: ServerUnderLoad,
  options: BenchOptions,
): Promise<Pick<PublishTarget, 'address' | 'token'>> {
  if (options.tls) throw new TypeError('this scenario compares plaintext ports: omit --tls');
  const { grpc: address } = await server.runJsonCommand<{ grpc: string }>(['status']);
  return { address, token: await server.createServiceToken('broker,act_as') };
}

function summarize(mode: string, measured: Measurements): Partial<Measurements> {
  const { sendsPerSecond, ackMs, serverCpuUsPerSend, serverCores, generatorCores, refusals } =
    measured;
  if (sendsPerSecond === 0 || measured.lost + measured.duplicates + measured.disorder > 0)
    throw new TypeError(
      `${mode} did not deliver every row once and in order: ${JSON.stringify(measured)}`,
    );
  return { sendsPerSecond, ackMs, serverCpuUsPerSend, serverCores, generatorCores, refusals };
}
