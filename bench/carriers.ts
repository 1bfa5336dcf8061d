/**
 * Measures the cost of each transport relative to WebSockets in the same minute: long-polling, Connect with many frames
 * per Submit, WebSockets over TLS (on a second server), and individual sends as unary Connect calls.
 */
import { randomUUID } from 'node:crypto';
import { freePort } from '../core/testing/free-port.ts';
import { makeUsers, type Account } from './accounts.ts';
import { round, runLoads } from './fleet.ts';
import { sendRequest } from './frames.ts';
import type { Carrier } from './load.ts';
import { medians } from './medians.ts';
import type { BenchOptions, Report } from './options.ts';
import { HttpLine } from './poll-wire.ts';
import { direct, sendLoad } from './send-load.ts';
import { startServer, type ServerUnderLoad } from './server-process.ts';
import { tlsSettings } from './tls.ts';

const WARM_SECONDS = 2;
const UNARY = '/parley.client.v1.MessagesService/Send';

export async function carriers(server: ServerUnderLoad, options: BenchOptions): Promise<Report> {
  if (options.url !== undefined)
    throw new TypeError('this scenario starts both servers: omit --url');
  if (options.turns === 0) throw new TypeError('--turns must be at least 1');
  const secured = await startServer({
    ...tlsSettings(),
    PARLEY_WS_PORT: String(await freePort()),
  });
  try {
    const users = await makeUsers(server.url, 'carried', options.pairs * 2);
    const securedUsers = await makeUsers(secured.url, 'carried', options.pairs * 2);
    const turns: Report[] = [];
    for (let turn = 0; turn < options.turns; turn++) {
      const sends = (carrier: Carrier): Promise<number> =>
        sendsPerSecond(server, users, { ...options, carrier });
      const websocket = await sends('websocket');
      const tls = await sendsPerSecond(secured, securedUsers, { ...options, carrier: 'websocket' });
      const poll = await sends('poll');
      const connect = await sends('connect');
      const share = (one: number): number => round(one / Math.max(websocket, 1));
      turns.push({
        websocket,
        pollShare: share(poll),
        connectShare: share(connect),
        tlsShare: share(tls),
        unarySendsPerSecond: await unarySendsPerSecond(server, users, options),
      });
    }
    return { ...(medians(turns) as Report), turns };
  } finally {
    await secured.stop();
  }
}

async function sendsPerSecond(
  server: ServerUnderLoad,
  users: readonly Account[],
  options: BenchOptions,
): Promise<number> {
  const senders = users.flatMap((_, user) =>
    user % 2 === 0 ? [{ user, targets: [direct(users[user + 1])] }] : [],
  );
  const load = { ...sendLoad(options, server), users, senders };
  const timing = { warmSeconds: WARM_SECONDS, seconds: options.seconds };
  const figures = await runLoads(server, [load], timing);
  if (figures.lost + figures.duplicates + figures.disorder > 0)
    throw new TypeError(`${options.carrier} lost, duplicated or reordered rows`);
  return figures.sendsPerSecond;
}

/** Each sender waits for a response before sending again. */
async function unarySendsPerSecond(
  { url }: ServerUnderLoad,
  users: readonly Account[],
  { seconds, bytes }: BenchOptions,
): Promise<number> {
  const text = Buffer.alloc(bytes, 'a');
  const fromMs = performance.now() + WARM_SECONDS * 1000;
  const untilMs = fromMs + seconds * 1000;
  let sends = 0;
  await Promise.all(
    users.map(async (user, i) => {
      const to = direct(users[i ^ 1]);
      const line = new HttpLine(new URL(url), user.accessToken, 'application/proto');
      while (performance.now() < untilMs) {
        await line.post(UNARY, sendRequest({ to, clientMessageId: randomUUID(), text }));
        if (performance.now() >= fromMs && performance.now() < untilMs) sends++;
      }
      line.close();
    }),
  );
  return Math.round(sends / seconds);
}
