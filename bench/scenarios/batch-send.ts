/** The `batch-send` scenario: times the full batches of one named application, as in an import. */
import { setTimeout as sleep } from 'node:timers/promises';
import { getCodec } from '../../proto/codec.ts';
import { ServerService } from '../../proto/gen/parley/server/v1/server_pb.ts';
import { call } from '../../tests/harness/users/accounts.ts';
import { withOtherSide, type AgainstOptions } from '../compare/against.ts';
import { createApplication, openAdmin, signInUsers } from '../load/applications.ts';
import { estimateTotalRatio } from '../compare/intervals.ts';
import { getProcessTree } from '../../tests/harness/machine.ts';
import { computeMedians } from '../compare/medians.ts';
import type { Report } from '../options.ts';
import { startServer, type ServerUnderLoad } from '../load/server-process.ts';
import { resumeOnExit, signalAll } from '../compare/slices.ts';
import { generateWord } from '../load/words.ts';

type Transport = (typeof TRANSPORTS)[number];

interface Side {
  readonly server: ServerUnderLoad;
  readonly token: string;
  readonly userToken: string;
  failedSends: number;
}

const TRANSPORTS = ['connect', 'rest'] as const;
const LENGTHS = [200, 1000, 4000, 7500];
const BATCH_ITEMS = 1000;
const WARM_TURNS = 2;
/** All servers run for this long between batches, to exchange heartbeats. */
const GAP_MS = 50;
const USER_INTERVAL_MS = 100;
const { input, output } = ServerService.method.batchSendMessages;

export async function runBatchSend(
  server: ServerUnderLoad,
  options: AgainstOptions,
): Promise<Report> {
  const own = await prepareSide(server);
  if (options.against === undefined) return measureTurns([own], options);
  const other = await withOtherSide(options, async () => {
    const started = await startServer();
    return prepareSide(started).catch(async (error: unknown) => {
      await started.stop();
      throw error;
    });
  });
  try {
    return await measureTurns([own, other], options);
  } finally {
    await other.server.stop();
  }
}

async function prepareSide(server: ServerUnderLoad): Promise<Side> {
  const admin = await openAdmin(server);
  const backend = await createApplication(server, admin, 'importer');
  const [user] = await signInUsers(backend, 1);
  await backend('conversations/room', { name: 'Room', members: [{ user: 'user-0' }] }, 'PUT');
  const request = { name: 'load', scopes: ['server', 'act_as'], application: 'importer' };
  const { text: token } = await admin<{ text: string }>('CreateToken', request);
  return { server, token, userToken: user?.accessToken ?? '', failedSends: 0 };
}

async function measureTurns(
  sides: readonly Side[],
  { turns, activeUser = false }: AgainstOptions,
): Promise<Report> {
  const loads = LENGTHS.flatMap((length) =>
    TRANSPORTS.map((transport) => ({
      name: `${transport}${length}`,
      transport,
      body: createBatch(transport, length),
      durations: sides.map((): number[] => []),
    })),
  );
  const order = [...sides.entries()];
  for (let turn = activeUser ? 0 : -WARM_TURNS; turn < turns; turn++)
    for (const { transport, body, durations } of loads)
      for (const [i, side] of turn % 2 === 0 ? order : order.toReversed()) {
        const send = (): Promise<number> => timeBatch(side, transport, body);
        const others = sides.filter((other) => other !== side);
        const ms = await (activeUser ? runBesideUser(side, send) : runAlone(others, send));
        if (turn >= 0) durations[i]?.push(ms);
      }
  const [own, against] = sides.map(({ failedSends }, i) => ({
    batchMs: Object.fromEntries(
      loads.map(({ name, durations }) => [name, computeMedians(durations[i] ?? [])]),
    ),
    failedSends,
  }));
  if (against === undefined) return { ...own };
  const ratios = loads.map(({ name, durations: [ours = [], theirs = []] }) => [
    name,
    estimateTotalRatio(ours.map((ms, turn) => [ms, theirs[turn] ?? Number.NaN])),
  ]);
  return { ...own, against, ratios: Object.fromEntries(ratios) };
}

/** Suspends the other servers, which would otherwise index their last batch meanwhile. */
async function runAlone(others: readonly Side[], run: () => Promise<number>): Promise<number> {
  await sleep(GAP_MS);
  const pids = others.flatMap(({ server: { pid } }) =>
    pid === undefined ? [] : getProcessTree(pid),
  );
  const resume = (): void => signalAll(pids, 'SIGCONT');
  const cancel = resumeOnExit(resume);
  signalAll(pids, 'SIGSTOP');
  return run().finally(resume).finally(cancel);
}

async function runBesideUser(
  { server, userToken }: Side,
  run: () => Promise<number>,
): Promise<number> {
  const finished = new AbortController();
  const keepCalling = async (): Promise<void> => {
    for (; !finished.signal.aborted; await sleep(USER_INTERVAL_MS))
      await call(server.url, 'GET', '/v1/conversations', { token: userToken });
  };
  const [, ms] = await Promise.all([keepCalling(), run().finally(() => finished.abort())]);
  return ms;
}

function createBatch(transport: Transport, length: number): Uint8Array {
  const messages = Array.from({ length: BATCH_ITEMS }, () => {
    let text = generateWord();
    while (text.length < length) text += ` ${generateWord()}`;
    return { conversation: 'room', sender: 'user-0', text: text.slice(0, length) };
  });
  return transport === 'rest'
    ? Buffer.from(JSON.stringify({ messages }))
    : getCodec(input).encode({ messages });
}

/** Does not retry. Every message without a new commit counts as failed. */
async function timeBatch(side: Side, transport: Transport, body: Uint8Array): Promise<number> {
  const [path, type] =
    transport === 'rest'
      ? ['/v1/server/messages:batchSend', 'application/json']
      : [`/${ServerService.typeName}/BatchSendMessages`, 'application/proto'];
  const headers = { authorization: `Bearer ${side.token}`, 'content-type': type };
  const startMs = performance.now();
  const response = await fetch(side.server.url + path, { method: 'POST', headers, body });
  const bytes = Buffer.from(await response.arrayBuffer());
  const ms = Math.round(performance.now() - startMs);
  const { results = [] } = (
    transport === 'connect' && response.ok
      ? getCodec(output).toJson(bytes)
      : JSON.parse(bytes.toString())
  ) as { results?: { commit?: { replayed?: boolean } }[] };
  side.failedSends +=
    BATCH_ITEMS - results.filter(({ commit }) => commit && commit.replayed !== true).length;
  return ms;
}
