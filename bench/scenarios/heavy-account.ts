/**
 * The `heavy-account` scenario: measures the send latency of ordinary users, first alone and then while one account sends
 * its most expensive requests at its rate limit.
 */
import { once } from 'node:events';
import { setTimeout as sleep } from 'node:timers/promises';
import { BinaryReader, BinaryWriter } from '@bufbuild/protobuf/wire';
import { WebSocket } from 'ws';
import { getCodec } from '../../proto/codec.ts';
import {
  ClientFrameSchema,
  ServerFrameSchema,
} from '../../proto/gen/parley/client/v1/session_pb.ts';
import {
  createDevices,
  createGroup,
  createUsers,
  type Account,
} from '../../tests/harness/users/accounts.ts';
import { createSend, HEAVY_REQUESTS } from './heavy-requests.ts';
import { readCpuSeconds } from '../../tests/harness/machine.ts';
import type { BenchOptions, Report } from '../options.ts';
import type { ServerUnderLoad } from '../load/server-process.ts';

const FRAME_RATE = 200;
export const DEFAULT_RATE_SETTINGS: Readonly<Record<string, string>> = {
  PARLEY_FRAME_RATE: String(FRAME_RATE),
  PARLEY_FRAME_BURST: '1000',
  PARLEY_REQUEST_RATE: '600',
};
const USERS = 20;
const SEND_INTERVAL_MS = 5;
/** The heavy account cycles through this many frames of each kind, which is more than the server's caches hold. */
const VARIANTS = 16;

const clientFrames = getCodec(ClientFrameSchema);
const serverFrames = getCodec(ServerFrameSchema);

type Counts = Record<string, number>;

export async function runHeavyAccount(
  server: ServerUnderLoad,
  options: BenchOptions,
): Promise<Report> {
  const accounts = await createUsers(server.url, 'heavy', USERS + 1);
  const [heavy, ...users] = accounts as [Account, ...Account[]];
  const clients: Client[] = [];
  const connect = async ({ accessToken }: Account, format: Client['format']): Promise<Client> => {
    const client = new Client(server.webSocketUrls[0] ?? '', format);
    clients.push(client);
    await once(client.socket, 'open');
    await client.require({ hello: { token: accessToken } });
    return client;
  };
  const timers: NodeJS.Timeout[] = [];
  try {
    const loads = [];
    const writer = await connect(heavy, 'proto');
    for (const [name, kind] of Object.entries(HEAVY_REQUESTS)) {
      if (options.requests?.includes(name) === false) continue;
      const to = await createGroup(server.url, [heavy]);
      // A second connection of the same device would replace the first.
      const [device = heavy] = await createDevices(server.url, 'heavy0', 1);
      loads.push({ name, kind, to, client: await connect(device, kind.format) });
    }
    for (const { kind, to } of loads)
      for (const frame of kind.createHistory?.(to) ?? []) await writer.require(frame);
    writer.socket.close();
    const senders = await Promise.all(
      users.map(async (user, i) => {
        const client = await connect(user, 'proto');
        const frame = createSend(`direct:${users[i ^ 1]?.userId}`, { body: 'See you at noon.' });
        return () => client.request(client.encode(frame));
      }),
    );
    await measureSends(server, senders, options.warm);
    const alone = await measureSends(server, senders, options.seconds / 2);
    const replies: Record<string, Counts> = {};
    for (const { name, kind, to, client } of loads) {
      const frames = Array.from({ length: VARIANTS }, () => client.encode(kind.createFrame(to)));
      timers.push(startLoad(client, frames, FRAME_RATE / loads.length, (replies[name] = {})));
    }
    const loaded = await measureSends(server, senders, options.seconds);
    return {
      p99Ratio: round(loaded.p99Ms / alone.p99Ms),
      alone,
      loaded,
      replies: structuredClone(replies),
    };
  } finally {
    for (const timer of timers) clearInterval(timer);
    for (const { socket } of clients) socket.terminate();
  }
}

/** Sends each frame again when it has been answered, at no more than `rate` frames per second in total. */
function startLoad(
  client: Client,
  frames: EncodedFrame[],
  rate: number,
  replies: Counts,
): NodeJS.Timeout {
  return setInterval(() => {
    const frame = frames.shift();
    if (frame === undefined) return;
    void client.request(frame).then((outcome) => {
      replies[outcome] = (replies[outcome] ?? 0) + 1;
      if (!outcome.startsWith('closed')) frames.push(frame);
    });
  }, 1000 / rate);
}

/** Sends on a schedule without waiting for replies, so that a stall counts for every send that it delays. */
async function measureSends(
  { pid }: ServerUnderLoad,
  senders: readonly (() => Promise<string>)[],
  seconds: number,
): Promise<Report & { readonly p99Ms: number }> {
  const readCpu = (): number => (pid === undefined ? Number.NaN : readCpuSeconds([pid]));
  const [startMs, cpuBefore] = [performance.now(), readCpu()];
  const sends: Promise<number>[] = [];
  let failed = 0;
  const measure = async (i: number): Promise<number> => {
    const sentMs = performance.now();
    if ((await senders[i % senders.length]?.()) !== 'ok') failed++;
    return performance.now() - sentMs;
  };
  for (let i = 0; i * SEND_INTERVAL_MS < seconds * 1000; i++) {
    const waitMs = startMs + i * SEND_INTERVAL_MS - performance.now();
    if (waitMs > 0) await sleep(waitMs);
    sends.push(measure(i));
  }
  const serverCores = round((readCpu() - cpuBefore) / seconds);
  const sorted = (await Promise.all(sends)).toSorted((a, b) => a - b);
  const at = (share: number): number =>
    round(sorted[Math.ceil(share * sorted.length) - 1] ?? Number.NaN);
  return {
    sends: sorted.length,
    failed,
    p50Ms: at(0.5),
    p99Ms: at(0.99),
    maxMs: at(1),
    serverCores,
  };
}

function round(value: number): number {
  return Math.round(value * 100) / 100;
}

interface EncodedFrame {
  readonly id: number;
  readonly bytes: Uint8Array;
}

/** Reads only the outcome of each reply, so that large replies do not delay the measured sends of this process. */
class Client {
  readonly socket: WebSocket;
  readonly format: 'json' | 'proto';
  readonly #waiting = new Map<number, (outcome: string) => void>();
  #lastId = 0;

  constructor(url: string, format: 'json' | 'proto') {
    this.format = format;
    this.socket = new WebSocket(url, `parley.v1.${format}`, {
      skipUTF8Validation: true,
      generateMask: (mask) => void mask.fill(0),
    });
    this.socket.on('message', (data: Buffer) =>
      format === 'json' ? this.#readJson(data) : this.#readProtobuf(data),
    );
    // A close event follows.
    this.socket.on('error', () => undefined);
    this.socket.on('close', (code, reason) => {
      for (const id of this.#waiting.keys())
        this.#settle(id, `closed: ${code} ${reason.toString()}`);
    });
  }

  encode(fields: object, id: number = ++this.#lastId): EncodedFrame {
    const frame = { id, ...fields };
    if (this.format === 'json') return { id, bytes: Buffer.from(JSON.stringify(frame)) };
    return { id, bytes: new BinaryWriter().bytes(clientFrames.encode(frame)).finish() };
  }

  /** Resolves to `ok`, the reason of the error, or a text that starts with `closed`. */
  request({ id, bytes }: EncodedFrame): Promise<string> {
    if (this.socket.readyState !== WebSocket.OPEN) return Promise.resolve('closed');
    this.socket.send(bytes, { binary: this.format === 'proto' });
    return new Promise((resolve) => {
      if (id > 0) this.#waiting.set(id, resolve);
    });
  }

  async require(frame: object): Promise<void> {
    const outcome = await this.request(this.encode(frame));
    if (outcome !== 'ok') throw new TypeError(`${Object.keys(frame).join()} failed: ${outcome}`);
  }

  #readProtobuf(data: Buffer): void {
    for (const reader = new BinaryReader(data); reader.pos < reader.len; ) {
      const bytes = reader.bytes();
      const { id, error, ping } = serverFrames.openResponse(bytes);
      if (ping !== undefined) void this.request(this.encode({ pong: {} }, 0));
      this.#settle(id, error && serverFrames.decodeResponse(bytes).error?.reason);
    }
  }

  #readJson(data: Buffer): void {
    // Searches start at a letter that is rare in the replies.
    if (data.includes('ing":{}')) void this.request(this.encode({ pong: {} }, 0));
    for (let at = data.indexOf('id":'); at >= 0; at = data.indexOf('id":', at + 1)) {
      const head = data.toString('latin1', at, at + 120);
      const [, id, reason] = /^id":(\d+)(?:,"error".*?"reason":"(\w+))?/.exec(head) ?? [];
      this.#settle(Number(id), reason);
    }
  }

  #settle(id: number, outcome = 'ok'): void {
    this.#waiting.get(id)?.(outcome);
    this.#waiting.delete(id);
  }
}
