/**
 * Measures the cost of each transport against a WebSocket baseline taken in the same minute. Covers long-polling,
 * Connect with multiple frames per Submit, WebSockets over TLS (on a second server), and one unary Connect call per
 * send.
 */
import { randomUUID } from 'node:crypto';
import { findFreePort } from '../core/testing/free-port.ts';
import { createUsers, type Account } from './accounts.ts';
import { round, runLoads } from './fleet.ts';
import { encodeSendRequest } from './frames.ts';
import type { Transport } from './load.ts';
import { computeMedians } from './medians.ts';
import type { BenchOptions, Report } from './options.ts';
import { createTextGenerator } from './search-text.ts';
import { HttpConnection } from './polling-client.ts';
import { toDirectTarget, buildSendLoad } from './send-load.ts';
import { startServer, type ServerUnderLoad } from './server-process.ts';
import { setUpTls } from './tls.ts';

const WARM_SECONDS = 2;
const UNARY = '/parley.client.v1.MessagesService/Send';

export async function runTransports(
  server: ServerUnderLoad,
  options: BenchOptions,
): Promise<Report> {
  if (options.url !== undefined)
    throw new TypeError('this scenario starts both servers: omit --url');
  if (options.turns === 0) throw new TypeError('--turns must be at least 1');
  const secured = await startServer({
    ...setUpTls(),
    PARLEY_WS_PORT: String(await findFreePort()),
  });
  try {
    const users = await createUsers(server.url, 'carried', options.pairs * 2);
    const securedUsers = await createUsers(secured.url, 'carried', options.pairs * 2);
    const turns: Report[] = [];
    for (let turn = 0; turn < options.turns; turn++) {
      const sends = (transport: Transport): Promise<number> =>
        measureSendRate(server, users, { ...options, transport });
      const websocket = await sends('websocket');
      const tls = await measureSendRate(secured, securedUsers, {
        ...options,
        transport: 'websocket',
      });
      const poll = await sends('poll');
      const connect = await sends('connect');
      const share = (one: number): number => round(one / Math.max(websocket, 1));
      turns.push({
        websocket,
        pollShare: share(poll),
        connectShare: share(connect),
        tlsShare: share(tls),
        unarySendsPerSecond: await measureUnaryRate(server, users, options),
      });
    }
    return { ...(computeMedians(turns) as Report), turns };
  } finally {
    await secured.stop();
  }
}

async function measureSendRate(
  server: ServerUnderLoad,
  users: readonly Account[],
  options: BenchOptions,
): Promise<number> {
  const senders = users.flatMap((_, user) =>
    user % 2 === 0 ? [{ user, targets: [toDirectTarget(users[user + 1])] }] : [],
  );
  const load = { ...buildSendLoad(options, server), users, senders };
  const timing = { warmSeconds: WARM_SECONDS, seconds: options.seconds };
  const figures = await runLoads(server, [load], timing);
  if (figures.lost + figures.duplicates + figures.disorder > 0)
    throw new TypeError(`${options.transport} lost, duplicated or reordered rows`);
  return figures.sendsPerSecond;
}

/** Each sender waits for a response before sending again. */
async function measureUnaryRate(
  { url }: ServerUnderLoad,
  users: readonly Account[],
  { seconds, bytes }: BenchOptions,
): Promise<number> {
  const words = createTextGenerator(bytes);
  const texts = Array.from({ length: 1000 }, () => Buffer.from(words.nextMessage()));
  const fromMs = performance.now() + WARM_SECONDS * 1000;
  const untilMs = fromMs + seconds * 1000;
  let sends = 0;
  await Promise.all(
    users.map(async (user, i) => {
      const to = toDirectTarget(users[i ^ 1]);
      const line = new HttpConnection(new URL(url), user.accessToken, 'application/proto');
      while (performance.now() < untilMs) {
        const text = texts[Math.floor(Math.random() * texts.length)] as Buffer;
        await line.post(UNARY, encodeSendRequest({ to, clientMessageId: randomUUID(), text }));
        if (performance.now() >= fromMs && performance.now() < untilMs) sends++;
      }
      line.close();
    }),
  );
  return Math.round(sends / seconds);
}
