/**
 * All devices reconnect at once, as they would after a network outage. Each device resumes from its sync token and
 * sends a message once it is live. The benchmark then measures the reconnect traffic of a single device that has not
 * missed any messages.
 */
import { setTimeout } from 'node:timers/promises';
import { createUsers, type Account } from './accounts.ts';
import { round, runLoads } from './fleet.ts';
import { LoadClient } from './load-client.ts';
import type { SendLoad } from './load.ts';
import type { BenchOptions, Report } from './options.ts';
import { createTextGenerator } from './search-text.ts';
import { listAll, createSocketLister } from './resume.ts';
import { toDirectTarget, waitForFlush, buildSendLoad } from './send-load.ts';
import type { ServerUnderLoad } from './server-process.ts';
import { dial, type DialResult } from './tls.ts';

const TEXT = createTextGenerator(100);
interface ReconnectResult {
  readonly liveMs: number;
  /** The time from the first attempt to the commit. */
  readonly sendMs: number;
  readonly refusals: number;
}

const DEVICES = 2000;
const CONVERSATIONS = 200;
const CONNECTS_AT_ONCE = 64;
const RETRY_MS = 100;
const TRIES_MAX = 300;
const TICKETS_MS = 300;

const noopEvents = { onRow: () => undefined, closed: () => undefined };

export async function runReconnect(
  server: ServerUnderLoad,
  options: BenchOptions,
): Promise<Report> {
  const devices = options.devices === 0 ? DEVICES : options.devices;
  const users = await createUsers(server.url, 'back', devices);
  const each = Math.min(CONVERSATIONS, devices - 1);
  await seedConversations(server, users, options, Math.ceil(each / 2));
  await waitForFlush();
  const tokens = await fetchSyncTokens(server, users);
  const began = performance.now();
  const back = await Promise.all(
    users.map((user, i) =>
      reconnectDevice(server, user, tokens[i] ?? '', users[(i + 1) % devices]),
    ),
  );
  const allMs = performance.now() - began;
  const sorted = (of: (one: ReconnectResult) => number): number[] =>
    back.map(of).sort((a, b) => a - b);
  const live = sorted(({ liveMs }) => liveMs);
  return {
    devices,
    conversationsEach: each,
    liveMs: { p50: round(live[devices >> 1] ?? 0), max: round(live.at(-1) ?? 0) },
    longestSendMs: round(sorted(({ sendMs }) => sendMs).at(-1) ?? 0),
    refusedSends: back.reduce((sum, { refusals: rejections }) => sum + rejections, 0),
    allMs: round(allMs),
    quiet: await measureIdleReconnect(server, users[0] as Account),
  };
}

/** Each user messages the next `each` users, so every user ends up in 2 × `each` conversations. */
export async function seedConversations(
  server: ServerUnderLoad,
  users: readonly Account[],
  options: BenchOptions,
  each: number,
): Promise<void> {
  const load: SendLoad = {
    ...buildSendLoad(options, server),
    transport: 'websocket',
    users,
    senders: users.map((_, user) => ({
      user,
      targets: Array.from({ length: each }, (_unused, k) =>
        toDirectTarget(users[(user + 1 + k) % users.length]),
      ),
    })),
    window: 1,
    marks: false,
    sendsMax: each,
  };
  const { closed, lost } = await runLoads(server, [load], { warmSeconds: 0, seconds: 200 });
  if (closed + lost > 0) throw new TypeError('some conversations could not be created');
}

/** Returns the sync tokens that the users' devices would have stored. */
async function fetchSyncTokens(
  server: ServerUnderLoad,
  users: readonly Account[],
): Promise<readonly string[]> {
  const tokens: string[] = [];
  for (let from = 0; from < users.length; from += CONNECTS_AT_ONCE) {
    const some = users.slice(from, from + CONNECTS_AT_ONCE);
    tokens.push(...(await Promise.all(some.map((user) => fetchSyncToken(server, user)))));
  }
  return tokens;
}

async function fetchSyncToken(server: ServerUnderLoad, user: Account): Promise<string> {
  const client = new LoadClient(noopEvents);
  await client.connect(server, user, { marks: false });
  const { syncToken } = await listAll(createSocketLister(client));
  client.close();
  return syncToken;
}

async function reconnectDevice(
  server: ServerUnderLoad,
  user: Account,
  syncToken: string,
  peer: Account | undefined,
): Promise<ReconnectResult> {
  const began = performance.now();
  const client = new LoadClient(noopEvents);
  await client.connect(server, user, { marks: false, syncToken });
  await client.caughtUp;
  const liveAt = performance.now();
  let rejections = 0;
  const text = Buffer.from(TEXT.nextMessage());
  while ((await sendAndWait(client, toDirectTarget(peer), text)) !== 'commit') {
    if (++rejections > TRIES_MAX) throw new TypeError('a send was rejected on every retry');
    await setTimeout(RETRY_MS);
  }
  const sendMs = performance.now() - liveAt;
  client.close();
  return { liveMs: liveAt - began, sendMs, refusals: rejections };
}

function sendAndWait(client: LoadClient, to: string, text: Buffer): Promise<string> {
  return new Promise((done) => client.send(to, text, done));
}

/** Counts bytes in both directions. */
async function measureIdleReconnect(server: ServerUnderLoad, user: Account): Promise<Report> {
  const syncToken = await fetchSyncToken(server, user);
  const client = new LoadClient(noopEvents);
  const began = performance.now();
  await client.connect(server, user, { marks: false, syncToken });
  await client.caughtUp;
  const liveMs = round(performance.now() - began);
  const bytes = client.wireBytes;
  client.close();
  const handshake = await measureHandshake(new URL(server.webSocketUrls[0] ?? server.url));
  return { liveMs, bytes: bytes - handshake, bytesWithTlsHandshake: bytes };
}

/** Measures the TLS traffic before the first request: the handshake and the session tickets that follow it. */
async function measureHandshake(url: URL): Promise<number> {
  const { socket, wireBytes } = await new Promise<DialResult>((done) => {
    const dialled = dial(url, () => done(dialled));
  });
  await setTimeout(TICKETS_MS);
  const bytes = wireBytes();
  socket.destroy();
  return bytes;
}
