/** Drives the devices at fixed rates, however slowly the server responds, and counts what they observe. */
import { setTimeout as sleep } from 'node:timers/promises';
import { mapParallel } from '../accounts.ts';
import { Histogram } from '../histogram.ts';
import { createTextGenerator } from '../search-text.ts';
import type { ServerUnderLoad } from '../server-process.ts';
import { WORKLOADS } from '../sizing-workloads.ts';
import { COMMUNITY_USERS, type Community, type Conversation } from './dataset.ts';
import { Device, type Cursor, type DeviceEvents } from './device.ts';

/** The default token lifetime, less the server's advance warning. */
const REFRESH_SECONDS = 540;
const SEARCHES_PER_MESSAGE = 0.005;
const MESSAGE_BYTES = 200;
const CONTACT_OFFSETS = [-4, -3, -2, -1, 1, 2, 3, 4];
const CONNECTS_AT_ONCE = 64;
const TICK_MS = 5;
const TYPING_MS = 1000;
const READ_AFTER_MS = 500;
const LATE_MS = 10_000;
/** A prime, so that a walk with this step visits every device before it repeats. */
const STRIDE = 7919;
const TEXT = createTextGenerator(MESSAGE_BYTES);
const ACTIONS = ['messages', 'reconnects', 'refreshes', 'searches'] as const;

/** Actions per second. */
export type Rates = Readonly<Record<(typeof ACTIONS)[number], number>>;

export const MIXES: Readonly<Record<'chat' | 'onlineDirects' | 'offlineDirects', Mix>> = {
  chat: { groupShare: WORKLOADS.chat.groupShare, offlineShare: 0.2 },
  onlineDirects: { groupShare: 0, offlineShare: 0 },
  offlineDirects: { groupShare: 0, offlineShare: 1 },
};

export interface Mix {
  readonly groupShare: number;
  /** Groups always have the dataset's share of offline recipients. */
  readonly offlineShare: number;
}

export function getChatRates(
  users: number,
  messages: number = users / WORKLOADS.chat.usersPerRate,
): Rates {
  return {
    messages,
    reconnects: (users * WORKLOADS.chat.reconnectsPerHour) / 3600,
    refreshes: users / REFRESH_SECONDS,
    searches: messages * SEARCHES_PER_MESSAGE,
  };
}

interface Message {
  readonly sentMs: number;
  /** The online recipients who have not received it. */
  missing: number;
}

export class Workload implements DeviceEvents {
  readonly counts = {
    messages: 0,
    deliveries: 0,
    offlineRecipients: 0,
    notifications: 0,
    presenceUpdates: 0,
    reconnects: 0,
    refreshes: 0,
    searches: 0,
    incomplete: 0,
    notFound: 0,
    closed: 0,
    failedRequests: 0,
  };
  /** Failed requests and closed connections, by cause. */
  readonly failures: Record<string, number> = {};
  readonly #communities: readonly Community[];
  readonly #devices: readonly Device[];
  readonly #undelivered = new Map<string, Message>();
  readonly #turns = { messages: 0, reconnects: 0, refreshes: 0, searches: 0 };
  #latencies = new Histogram();
  #lastCommitted: { readonly device: Device; readonly word: string } | undefined;
  #mix = MIXES.chat;
  #connected = 0;
  #inFlight = 0;
  #timer: NodeJS.Timeout | undefined;

  constructor(server: ServerUnderLoad, communities: readonly Community[]) {
    this.#communities = communities;
    this.#devices = communities.flatMap(({ online }) =>
      online.map((account, i) => {
        const contacts = CONTACT_OFFSETS.map(
          (by) => online.at((i + by) % online.length)?.userId ?? '',
        );
        return new Device(server, account, contacts, this);
      }),
    );
  }

  /** Connects devices until `count` are online. */
  async connect(count: number = this.#devices.length): Promise<void> {
    await mapParallel(
      count - this.#connected,
      () => (this.#devices[this.#connected++] as Device).connect(),
      CONNECTS_AT_ONCE,
    );
  }

  start(rates: Rates, mix: Mix = MIXES.chat): void {
    this.#mix = mix;
    clearInterval(this.#timer);
    const beganMs = performance.now();
    const first = { ...this.#turns };
    this.#timer = setInterval(() => {
      const seconds = (performance.now() - beganMs) / 1000;
      for (const action of ACTIONS)
        while (this.#turns[action] - first[action] < seconds * rates[action])
          void this.#perform(action, this.#turns[action]++);
    }, TICK_MS);
  }

  /** Stops the load, and returns the number of deliveries that do not arrive. */
  async finish(): Promise<number> {
    clearInterval(this.#timer);
    const deadline = AbortSignal.timeout(LATE_MS);
    while (this.#inFlight > 0 || (this.#undelivered.size > 0 && !deadline.aborted))
      await sleep(100);
    return [...this.#undelivered.values()].reduce((sum, { missing }) => sum + missing, 0);
  }

  /** Returns the delivery latencies since the last call. */
  takeLatencies(): Histogram {
    const latencies = this.#latencies;
    this.#latencies = new Histogram();
    return latencies;
  }

  close(): void {
    clearInterval(this.#timer);
    for (const device of this.#devices) device.close();
  }

  onMessage(device: Device, text: string, cursor: Cursor): void {
    const word = text.slice(0, text.indexOf(' '));
    const message = this.#undelivered.get(word);
    if (message === undefined) return;
    if (--message.missing === 0) this.#undelivered.delete(word);
    this.counts.deliveries++;
    this.#latencies.add((performance.now() - message.sentMs) * 1000);
    device.sendMarker('delivered', cursor);
    setTimeout(() => device.sendMarker('read', cursor), READ_AFTER_MS);
  }

  onPresence(users: number): void {
    this.counts.presenceUpdates += users;
  }

  onClosed(code: number): void {
    this.counts.closed++;
    this.#countFailure(`closed: ${code}`);
  }

  #countFailure(cause: string): void {
    const key = cause.replace(/usr_\w+/, 'a user').slice(0, 120);
    this.failures[key] = (this.failures[key] ?? 0) + 1;
  }

  #getDevice(turn: number): Device {
    return this.#devices[(turn * STRIDE) % this.#devices.length] as Device;
  }

  async #perform(action: keyof Rates, turn: number): Promise<void> {
    this.#inFlight++;
    try {
      if (action === 'messages') await this.#sendMessage(turn);
      else if (action === 'reconnects') await this.#reconnect(this.#getDevice(turn));
      else if (action === 'refreshes') await this.#getDevice(turn).refreshToken();
      else if (this.#lastCommitted === undefined) return;
      else await this.#search(this.#lastCommitted.device, this.#lastCommitted.word);
      this.counts[action]++;
    } catch (error) {
      this.#countFailure(`${action}: ${(error as Error).message}`);
      this.counts.failedRequests++;
    } finally {
      this.#inFlight--;
    }
  }

  async #reconnect(device: Device): Promise<void> {
    while (!device.isIdle) await sleep(TICK_MS);
    await device.connect();
  }

  async #sendMessage(turn: number): Promise<void> {
    const index = Math.floor(Math.random() * this.#communities.length);
    const { directs, groups } = this.#communities[index] as Community;
    const { groupShare, offlineShare } = this.#mix;
    const isGroup = Math.floor((turn + 1) * groupShare) > Math.floor(turn * groupShare);
    const offlinePeers = Math.random() < offlineShare ? 1 : 0;
    const { id, online, offlineMembers }: Conversation = pick(
      isGroup ? groups : directs.filter((direct) => direct.offlineMembers === offlinePeers),
    );
    const device = this.#devices[index * COMMUNITY_USERS + pick(online)] as Device;
    device.startTyping(id);
    await sleep(TYPING_MS);
    const word = `x${turn.toString(36).padStart(6, '0')}x`;
    const text = `${word} ${TEXT.nextMessage()}`.slice(0, MESSAGE_BYTES);
    if (online.length > 1)
      this.#undelivered.set(word, { sentMs: performance.now(), missing: online.length - 1 });
    await device.send(id, text).catch((error: unknown) => {
      this.#undelivered.delete(word);
      throw error;
    });
    this.counts.offlineRecipients += offlineMembers;
    this.#lastCommitted = { device, word };
  }

  async #search(device: Device, query: string): Promise<void> {
    const { hits = [], incomplete } = await device.call<{ hits?: unknown[]; incomplete?: boolean }>(
      'Messages.Search',
      { query },
    );
    if (incomplete === true) this.counts.incomplete++;
    if (hits.length === 0) this.counts.notFound++;
  }
}

function pick<T>(choices: readonly T[]): T {
  return choices[Math.floor(Math.random() * choices.length)] as T;
}
