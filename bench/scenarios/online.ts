/**
 * `online`: the CPU cost of distinct users who are connected but silent, and of their reconnects. Access tokens have their
 * default lifetime, and are renewed on the server's warning, as in the SDKs.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import {
  createTokenRefresher,
  createUsers,
  mapParallel,
  type Account,
} from '../../tests/harness/users/accounts.ts';
import { fetchSearchLag, getServerRss, round, runLoads } from '../load/fleet.ts';
import { encodeAuth, encodeListConversations, ProtoReader } from '../load/frames.ts';
import { LoadClient } from '../load/load-client.ts';
import type { SendLoad } from '../load/load.ts';
import { getProcessTree, readCpuSeconds } from '../../tests/harness/machine.ts';
import { computeMedians } from '../compare/medians.ts';
import type { BenchOptions, Report } from '../options.ts';
import { buildSendLoad, toDirectTarget, waitForFlush } from '../load/send-load.ts';
import type { ServerUnderLoad } from '../load/server-process.ts';

export const ONLINE_SETTINGS = { PARLEY_ACCESS_TOKEN_TTL_MS: '600000' };

const DMS_PER_USER = 10;
/** All of a user's conversations fit on one page. */
const PAGE_SIZE = 200;
/** Users connect over one renewal period, so that their periodic work is spread out as in production. */
const ARRIVAL_MS = 540_000;
const AT_ONCE = 128;
const SETTLE_MS = 5000;
const INDEXING_MS_MAX = 900_000;
const RETRY_MS = 1000;
const TRIES_MAX = 10;

class Device {
  readonly #server: ServerUnderLoad;
  readonly #turn: number;
  readonly #refresh: () => Promise<string>;
  #account: Account;
  #client: LoadClient | undefined;
  #syncToken = '';
  #renewal: Promise<void> | undefined;
  renewals = 0;
  /** Lost connections, failed attempts to connect, and failed renewals. */
  failures = 0;

  constructor(server: ServerUnderLoad, account: Account, turn: number) {
    this.#server = server;
    this.#account = account;
    this.#turn = turn;
    const url = server.nodeUrls[turn % server.nodeUrls.length] ?? server.url;
    this.#refresh = createTokenRefresher(url, account);
  }

  async arrive(): Promise<void> {
    await this.renew();
    const client = await this.#connect();
    const request = encodeListConversations(PAGE_SIZE);
    this.#syncToken = await client.call('Sync.ListConversations', request, readSyncToken);
    if (this.#syncToken === '') throw new TypeError('the conversation list has no sync token');
  }

  renew(): Promise<void> {
    this.#renewal ??= this.#refresh()
      .then((accessToken) => {
        this.renewals++;
        this.#account = { ...this.#account, accessToken };
        return this.#client?.sendRaw(encodeAuth(accessToken));
      })
      .catch(() => void this.failures++)
      .finally(() => (this.#renewal = undefined));
    return this.#renewal;
  }

  async resume(): Promise<void> {
    for (let tries = 0; tries < TRIES_MAX; tries++) {
      const isLive = await new Promise<boolean>((done) => {
        void this.#connect(() => done(false))
          .then((client) => client.caughtUp)
          .then(
            () => done(true),
            () => done(false),
          );
      });
      if (isLive) return;
      this.failures++;
      await sleep(RETRY_MS * (1 + Math.random()));
    }
    throw new TypeError(`a device could not reconnect in ${TRIES_MAX} tries`);
  }

  close(): void {
    const client = this.#client;
    this.#client = undefined;
    client?.close();
  }

  async #connect(onLost = (): void => void this.failures++): Promise<LoadClient> {
    const client: LoadClient = new LoadClient({
      onRow: () => undefined,
      onExpiring: () => void this.renew(),
      closed: () => (this.#client === client ? onLost() : undefined),
    });
    this.#client = client;
    const options = { marks: false, turn: this.#turn, syncToken: this.#syncToken };
    await client.connect(this.#server, this.#account, options);
    return client;
  }
}

export async function runOnline(server: ServerUnderLoad, options: BenchOptions): Promise<Report> {
  const { pid } = server;
  if (pid === undefined) throw new TypeError('this scenario starts its own server: omit --url');
  const users = await createUsers(server.url, 'online', options.connections);
  reportStep('Creating conversations');
  await seedConversations(server, users, { ...options, bytes: 100 }, DMS_PER_USER / 2);
  reportStep('Waiting for the search index');
  await waitForBackgroundWork(server);
  const devices = users.map((user, i) => new Device(server, user, i));
  const sum = (field: 'renewals' | 'failures'): number =>
    devices.reduce((total, device) => total + device[field], 0);
  try {
    const emptyCores = await measureCores(pid, options.seconds / 10);
    reportStep('Connecting the users');
    await connectEvenly(devices, Math.min(ARRIVAL_MS, options.seconds * 1000));
    await sleep(SETTLE_MS);
    reportStep('Measuring idle users');
    const renewalsBefore = sum('renewals');
    const cores = await measureCores(pid, options.seconds);
    const idle = {
      users: devices.length,
      emptyCores: Number(emptyCores.toFixed(3)),
      serverCores: Number(cores.toFixed(3)),
      cpuMsPerUserHour: round(((cores - emptyCores) * 3_600_000) / devices.length),
      renewals: sum('renewals') - renewalsBefore,
      serverRssMb: Math.round(getServerRss(server) / 1e6),
    };
    reportStep(`Measuring reconnects, after ${JSON.stringify(idle)}`);
    // No token may expire while its device is disconnected.
    await mapParallel(devices.length, async (i) => devices[i]?.renew(), AT_ONCE);
    const storms: Report[] = [];
    while (storms.length < options.turns) storms.push(await measureStorm(pid, devices, emptyCores));
    return { ...idle, ...(computeMedians(storms) as Report), failures: sum('failures') };
  } finally {
    for (const device of devices) device.close();
  }
}

/** Each user messages the next `each` users, so every user ends up in 2 × `each` conversations. */
async function seedConversations(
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

/** `result{response}` holds a ListConversationsResponse. */
function readSyncToken(bytes: Buffer, start: number, end: number): string {
  const result = new ProtoReader(bytes, start, end);
  while (result.next()) {
    const response = result.nested();
    while (response.next()) if (response.field === 5) return response.text();
  }
  return '';
}

function reportStep(step: string): void {
  process.stderr.write(`${Math.round(process.uptime())} s: ${step} ...\n`);
}

async function waitForBackgroundWork(server: ServerUnderLoad): Promise<void> {
  const untilMs = performance.now() + INDEXING_MS_MAX;
  while ((await fetchSearchLag(server)) > SETTLE_MS / 1000) {
    if (performance.now() > untilMs) throw new TypeError('the search index did not catch up');
    await sleep(SETTLE_MS);
  }
  await waitForFlush();
}

async function connectEvenly(devices: readonly Device[], periodMs: number): Promise<void> {
  const beganMs = performance.now();
  const arrive = async (i: number): Promise<void> => {
    await sleep(Math.max(0, beganMs + (i * periodMs) / devices.length - performance.now()));
    await devices[i]?.arrive();
  };
  await mapParallel(devices.length, arrive, AT_ONCE);
}

async function measureCores(pid: number, seconds: number): Promise<number> {
  const before = readCpuSeconds(getProcessTree(pid));
  await sleep(seconds * 1000);
  return (readCpuSeconds(getProcessTree(pid)) - before) / seconds;
}

async function measureStorm(
  pid: number,
  devices: readonly Device[],
  emptyCores: number,
): Promise<Report> {
  for (const device of devices) device.close();
  await sleep(SETTLE_MS);
  const [before, beganMs] = [readCpuSeconds(getProcessTree(pid)), performance.now()];
  const liveMs: number[] = [];
  await Promise.all(
    devices.map((device) => device.resume().then(() => liveMs.push(performance.now() - beganMs))),
  );
  const cpuMs = (readCpuSeconds(getProcessTree(pid)) - before) * 1000;
  const allMs = liveMs.at(-1) ?? 0;
  return {
    cpuMsPerReconnect: round((cpuMs - emptyCores * allMs) / devices.length),
    liveMs: { p50: Math.round(liveMs[liveMs.length >> 1] ?? 0), max: Math.round(allMs) },
  };
}
