/**
 * The `heavy-application` scenario: measures sign-ins and one application's calls, first alone and then while another
 * application's backend sends its most expensive valid calls. The backend ignores the server's retry delays.
 */
import { randomInt } from 'node:crypto';
import { connect, type ClientHttp2Session, type IncomingHttpHeaders } from 'node:http2';
import { setTimeout as sleep } from 'node:timers/promises';
import { SERVER_METHODS } from '../../api/codecs/server-methods.ts';
import { call, createUsers } from '../../tests/harness/users/accounts.ts';
import { createApplication, openAdmin, type Api } from '../load/applications.ts';
import { round } from '../load/fleet.ts';
import {
  createEntityBatch,
  HEAVY_CALLS,
  HEAVY_GROUP,
  HEAVY_USERS,
  type HeavyCall,
} from './heavy-calls.ts';
import type { BenchOptions, Report } from '../options.ts';
import type { ServerUnderLoad } from '../load/server-process.ts';

interface Latency {
  readonly count: number;
  readonly failed: number;
  readonly p50Ms: number;
  readonly p99Ms: number;
  readonly maxMs: number;
}

interface EncodedCall {
  readonly path: string;
  readonly type: string;
  readonly body: Uint8Array;
}

const SIGN_IN_USERS = 20;
const SIGN_IN_INTERVAL_MS = 200;
const CALL_INTERVAL_MS = 19;
const RETRY_MS = 1000;
const RPC_PATH = '/parley.server.v1.ServerService/';

export async function runHeavyApplication(
  server: ServerUnderLoad,
  { requests, seconds, warm }: BenchOptions,
): Promise<Report> {
  const admin = await openAdmin(server);
  const measure = await prepareOthers(server, admin);
  const token = await prepareHeavy(server, admin);
  const { grpc } = await server.runJsonCommand<{ grpc: string }>(['status']);
  const loads = Object.entries(HEAVY_CALLS)
    .filter(([name]) => requests?.includes(name) !== false)
    .map(([name, kind]) => ({ name, kind, variants: [encode(kind, 0), encode(kind, 1)] as const }));
  await measure(warm);
  const alone = await measure(seconds / 2);
  const replies: Record<string, Record<string, number>> = {};
  const stopped = new AbortController();
  const senders = loads.flatMap(({ name, kind, variants }) =>
    Array.from({ length: kind.concurrency ?? 2 }, async (_, first) => {
      const counts = (replies[name] ??= {});
      const session = connect(kind.transport === 'grpc' ? `http://${grpc}` : server.url);
      // The streams report the failure.
      session.on('error', () => undefined);
      stopped.signal.addEventListener('abort', () => session.destroy());
      await sleep(randomInt(RETRY_MS));
      for (let i = first; !session.destroyed && !session.closed; i++) {
        const outcome = await send(session, token, variants[i % 2 === 0 ? 0 : 1]);
        const label = stopped.signal.aborted ? 'unfinished' : outcome;
        counts[label] = (counts[label] ?? 0) + 1;
        if (outcome !== 'ok') await sleep(RETRY_MS);
      }
    }),
  );
  const loaded = await measure(seconds).finally(() => stopped.abort());
  await Promise.all(senders);
  return {
    signInP99Ratio: round(loaded.signIns.p99Ms / alone.signIns.p99Ms),
    callP99Ratio: round(loaded.calls.p99Ms / alone.calls.p99Ms),
    alone,
    loaded,
    replies,
  };
}

/** The other application alternates between a send, which uses the store, and a read from the database. */
async function prepareOthers(
  server: ServerUnderLoad,
  admin: Api,
): Promise<(seconds: number) => Promise<Record<'signIns' | 'calls', Latency>>> {
  await createUsers(server.url, 'member', SIGN_IN_USERS);
  const backend = await createApplication(server, admin, 'calm');
  await backend('users/ada', {}, 'PUT');
  await backend('conversations/calm', { name: 'Calm', members: [{ user: 'ada' }] }, 'PUT');
  const signIn = async (i: number): Promise<void> => {
    const body = { username: `member${i % SIGN_IN_USERS}`, password: 'correct horse battery' };
    const { status } = await call(server.url, 'POST', '/v1/auth/login', { body });
    if (status !== 200) throw new TypeError(`sign-in failed with status ${status}`);
  };
  const callBackend = (i: number): Promise<unknown> =>
    i % 2 === 0
      ? backend('messages', { conversation: 'calm', sender: 'ada', text: 'See you at noon.' })
      : backend('users:batchGet', { users: ['ada'] });
  await Promise.all([signIn(0), callBackend(0), callBackend(1)]);
  return async (seconds) => {
    const [signIns, calls] = await Promise.all([
      measureLatency(signIn, { seconds, intervalMs: SIGN_IN_INTERVAL_MS }),
      measureLatency(callBackend, { seconds, intervalMs: CALL_INTERVAL_MS }),
    ]);
    return { signIns, calls };
  };
}

/** Returns the application's token. */
async function prepareHeavy(server: ServerUnderLoad, admin: Api): Promise<string> {
  const backend = await createApplication(server, admin, 'heavy');
  const users = Array.from({ length: HEAVY_USERS }, (_, i) => ({ id: `user-${i}` }));
  await backend('users:batchUpsert', { users });
  await backend(
    `conversations/${HEAVY_GROUP}`,
    { name: 'Heavy', members: [{ user: 'user-0' }] },
    'PUT',
  );
  await backend('messages:batchSend', createEntityBatch(10));
  const request = { name: 'load', scopes: ['server'], application: 'heavy' };
  return (await admin<{ text: string }>('CreateToken', request)).text;
}

/** Calls on a schedule without waiting for replies, so that a stall counts for every call that it delays. */
async function measureLatency(
  run: (i: number) => Promise<unknown>,
  { seconds, intervalMs }: Readonly<Record<'seconds' | 'intervalMs', number>>,
): Promise<Latency> {
  const startMs = performance.now();
  const durations: Promise<number>[] = [];
  let failed = 0;
  const measure = async (i: number): Promise<number> => {
    const sentMs = performance.now();
    await run(i).catch(() => failed++);
    return performance.now() - sentMs;
  };
  for (let i = 0; i * intervalMs < seconds * 1000; i++) {
    await sleep(Math.max(0, startMs + i * intervalMs - performance.now()));
    durations.push(measure(i));
  }
  const sorted = (await Promise.all(durations)).toSorted((a, b) => a - b);
  const at = (share: number): number =>
    round(sorted[Math.ceil(share * sorted.length) - 1] ?? Number.NaN);
  return { count: sorted.length, failed, p50Ms: at(0.5), p99Ms: at(0.99), maxMs: at(1) };
}

function encode(kind: HeavyCall, variant: number): EncodedCall {
  const method = SERVER_METHODS.find(({ descriptor }) => descriptor.name === kind.method);
  if (method === undefined) throw new TypeError(`unknown method ${kind.method}`);
  const { transport } = kind;
  const request = kind.createRequest(variant);
  const path = transport === 'rest' ? method.http.path : RPC_PATH + kind.method;
  if (transport === 'rest' || transport === 'connect-json')
    return { path, type: 'application/json', body: Buffer.from(JSON.stringify(request)) };
  const body = method.input.encode(request);
  if (transport === 'connect-proto') return { path, type: 'application/proto', body };
  const prefix = Buffer.alloc(5);
  prefix.writeUInt32BE(body.length, 1);
  return { path, type: 'application/grpc', body: Buffer.concat([prefix, body]) };
}

/** Resolves to `ok` or the status. The response is discarded, so that it does not delay this process's measurements. */
function send(
  session: ClientHttp2Session,
  token: string,
  { path, type, body }: EncodedCall,
): Promise<string> {
  return new Promise((resolve) => {
    let outcome = 'closed';
    const onHeaders = (headers: IncomingHttpHeaders): void => {
      const status = String(headers['grpc-status'] ?? headers[':status']);
      outcome = status === '0' || status === '200' ? 'ok' : `status ${status}`;
    };
    const stream = session.request({
      ':method': 'POST',
      ':path': path,
      'content-type': type,
      te: 'trailers',
      authorization: `Bearer ${token}`,
    });
    stream
      .on('response', onHeaders)
      .on('trailers', onHeaders)
      .on('error', () => resolve(outcome))
      .on('close', () => resolve(outcome))
      .on('end', () => stream.destroy())
      .resume()
      .end(body);
  });
}
