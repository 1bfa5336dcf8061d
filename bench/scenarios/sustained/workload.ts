/** Drives one generator's devices at fixed rates, however slowly the server responds, and counts what they observe. */
import { setTimeout as sleep } from 'node:timers/promises';
import { alignDeadline } from '../../../core/concurrency/align-deadline.ts';
import { mapParallel, type Account } from '../../../tests/harness/users/accounts.ts';
import {
  COMMUNITY_USERS,
  CONTACT_OFFSETS,
  MESSAGE_BYTES,
  READ_AFTER_MS,
  TYPING_MS,
} from '../../load/community.ts';
import { Histogram } from '../../load/histogram.ts';
import { generateText } from '../../load/words.ts';
import type { Community, Conversation } from './dataset.ts';
import type { DeviceEvents, LoadDevice, SendMarker } from './device.ts';
import { NO_COUNTS, type Causes, type Counts, type Observations } from './observations.ts';
import { ACTIONS, type Mix, type Rates } from './rates.ts';
import type { Endpoint } from './session.ts';

const TICK_MS = 5;
const LATE_MS = 10_000;
const IN_FLIGHT_MS_MAX = 70_000;
/** The gateway warns this many clients of their tokens' expiry at once, so they refresh together. */
const REFRESHES_AT_ONCE = 64;
/** A prime, so that a walk with this step visits every device before it repeats. */
const STRIDE = 7919;

export interface Slice {
  readonly communities: readonly (Community & { readonly endpoint: Endpoint })[];
  /** The position of this generator among all of them. */
  readonly index: number;
  readonly generators: number;
  /** The users of all generators. */
  readonly users: number;
}

export interface Load {
  /** The rates of all generators together. */
  readonly rates: Rates;
  readonly mix: Mix;
  /** Whether only connected users send, and only deliveries to connected users count. */
  readonly skipsOffline?: boolean;
}

export interface DeviceSetup {
  readonly endpoint: Endpoint;
  readonly account: Account;
  readonly contacts: readonly string[];
  readonly conversations: readonly Conversation[];
  readonly events: DeviceEvents;
}

export type CreateDevice = (setup: DeviceSetup) => LoadDevice;

interface Message {
  readonly sentMs: number;
  /** The online recipients who have not received it. */
  readonly missing: Set<LoadDevice>;
}

export class Workload implements DeviceEvents {
  readonly #counts: Counts = { ...NO_COUNTS };
  readonly #failures: Causes = {};
  readonly #retries: Causes = {};
  readonly #slice: Slice;
  readonly #devices: readonly LoadDevice[];
  readonly #undelivered = new Map<string, Message>();
  readonly #turns = { messages: 0, reconnects: 0, refreshes: 0, searches: 0 };
  #latencies = new Histogram();
  #lastCommitted: { readonly device: LoadDevice; readonly word: string } | undefined;
  #connected = 0;
  #inFlight = 0;
  #timer: NodeJS.Timeout | undefined;

  constructor(slice: Slice, createDevice: CreateDevice) {
    this.#slice = slice;
    this.#devices = slice.communities.flatMap(({ online, directs, groups, endpoint }) =>
      online.map((account, i) => {
        const contacts = CONTACT_OFFSETS.map(
          (by) => online.at((i + by) % online.length)?.userId ?? '',
        );
        const conversations = [...directs, ...groups].filter((one) => one.online.includes(i));
        return createDevice({ endpoint, account, contacts, conversations, events: this });
      }),
    );
  }

  /** Connects devices until `count` are online. */
  async connect(count: number, atOnce: number): Promise<void> {
    await mapParallel(
      count - this.#connected,
      () => (this.#devices[this.#connected++] as LoadDevice).connect(),
      atOnce,
    );
  }

  start(load: Load): void {
    clearInterval(this.#timer);
    const { index, generators, users } = this.#slice;
    const share = this.#devices.length / users;
    // Generators take turns, so that their actions do not arrive in bursts.
    const offset = index / generators;
    const refreshPeriodMs = (users / load.rates.refreshes) * 1000;
    const getNowMs = (): number => performance.timeOrigin + performance.now();
    const beganMs = getNowMs();
    const first = { ...this.#turns };
    this.#timer = setInterval(() => {
      const nowMs = getNowMs();
      for (const action of ACTIONS) {
        const untilMs =
          action === 'refreshes'
            ? alignDeadline(nowMs, refreshPeriodMs, users, REFRESHES_AT_ONCE)
            : nowMs;
        const due = ((untilMs - beganMs) / 1000) * load.rates[action] * share;
        while (this.#turns[action] - first[action] + offset < due)
          void this.#perform(action, this.#turns[action]++, load);
      }
    }, TICK_MS);
  }

  /** Stops the load, and returns the number of deliveries that do not arrive. */
  async finish(): Promise<number> {
    clearInterval(this.#timer);
    const [late, stuck] = [AbortSignal.timeout(LATE_MS), AbortSignal.timeout(IN_FLIGHT_MS_MAX)];
    while ((this.#inFlight > 0 && !stuck.aborted) || (this.#undelivered.size > 0 && !late.aborted))
      await sleep(100);
    if (this.#inFlight > 0) this.onFailure('some requests never finished');
    const lost = [...this.#undelivered.values()].reduce(
      (sum, { missing }) => sum + missing.size,
      0,
    );
    this.#undelivered.clear();
    return lost;
  }

  /** Makes this share of the devices refresh their tokens before they connect again. */
  expireTokens(share: number): void {
    for (let turn = 0; turn < this.#devices.length * share; turn++)
      this.#getDevice(turn).expireToken();
  }

  observe(): Omit<Observations, 'pauseMs'> {
    const latencies = this.#latencies;
    this.#latencies = new Histogram();
    return {
      counts: this.#counts,
      failures: this.#failures,
      retries: this.#retries,
      online: this.#devices.reduce((sum, { isLive }) => sum + Number(isLive), 0),
      latencies,
    };
  }

  onMessage(device: LoadDevice, text: string, sendMarker: SendMarker): void {
    const word = text.slice(0, text.indexOf(' '));
    const message = this.#undelivered.get(word);
    if (message?.missing.delete(device) === true) {
      if (message.missing.size === 0) this.#undelivered.delete(word);
      this.#counts.deliveries++;
      this.#latencies.add((performance.now() - message.sentMs) * 1000);
    }
    sendMarker('delivered');
    setTimeout(() => sendMarker('read'), READ_AFTER_MS);
  }

  onPresence(users: number): void {
    this.#counts.presenceUpdates += users;
  }

  count(what: keyof Counts): void {
    this.#counts[what]++;
  }

  onRetry(cause: string): void {
    countCause(this.#retries, cause);
  }

  onFailure(cause: string): void {
    countCause(this.#failures, cause);
  }

  #getDevice(turn: number): LoadDevice {
    return this.#devices[(turn * STRIDE) % this.#devices.length] as LoadDevice;
  }

  async #perform(action: keyof Rates, turn: number, load: Load): Promise<void> {
    this.#inFlight++;
    try {
      if (action === 'messages') await this.#sendMessage(turn, load);
      else if (action === 'reconnects') await this.#reconnect(this.#getDevice(turn));
      else if (action === 'refreshes') this.#getDevice(turn).refreshToken();
      else if (this.#lastCommitted !== undefined)
        await this.#search(this.#lastCommitted.device, this.#lastCommitted.word);
    } catch (error) {
      this.onFailure(`${action}: ${(error as Error).message}`);
      this.#counts.failedRequests++;
    } finally {
      this.#inFlight--;
    }
  }

  async #reconnect(device: LoadDevice): Promise<void> {
    while (device.isLive && device.hasRequests) await sleep(TICK_MS);
    if (!device.isLive) return;
    await device.connect();
    this.#counts.reconnects++;
  }

  async #sendMessage(turn: number, { mix, skipsOffline = false }: Load): Promise<void> {
    const { communities, index, generators } = this.#slice;
    const community = Math.floor(Math.random() * communities.length);
    const { directs, groups } = communities[community] as Community;
    const { groupShare, offlineShare } = mix;
    const isGroup = Math.floor((turn + 1) * groupShare) > Math.floor(turn * groupShare);
    const offlinePeers = Math.random() < offlineShare ? 1 : 0;
    const { id, online, offlineMembers }: Conversation = pick(
      isGroup ? groups : directs.filter((direct) => direct.offlineMembers === offlinePeers),
    );
    const members = online.map((i) => this.#devices[community * COMMUNITY_USERS + i] as LoadDevice);
    const takesPart = (member: LoadDevice): boolean => member.isLive || !skipsOffline;
    const device = pick(members);
    if (!takesPart(device)) return;
    device.startTyping(id);
    await sleep(TYPING_MS);
    const word = `x${(turn * generators + index).toString(36).padStart(6, '0')}x`;
    const text = `${word} ${generateText(MESSAGE_BYTES)}`.slice(0, MESSAGE_BYTES);
    const missing = new Set(members.filter((member) => member !== device && takesPart(member)));
    if (missing.size > 0) this.#undelivered.set(word, { sentMs: performance.now(), missing });
    await device.send(id, text).catch((error: unknown) => {
      this.#undelivered.delete(word);
      throw error;
    });
    this.#counts.messages++;
    this.#counts.offlineRecipients += offlineMembers;
    this.#lastCommitted = { device, word };
  }

  async #search(device: LoadDevice, query: string): Promise<void> {
    const { hits = [], incomplete } = await device.call<{ hits?: unknown[]; incomplete?: boolean }>(
      'Messages.Search',
      { query },
    );
    this.#counts.searches++;
    if (incomplete === true) this.#counts.incomplete++;
    if (hits.length === 0) this.#counts.notFound++;
  }
}

function countCause(causes: Causes, cause: string): void {
  const key = cause.replace(/usr_\w+/, 'a user').slice(0, 120);
  causes[key] = (causes[key] ?? 0) + 1;
}

function pick<T>(choices: readonly T[]): T {
  return choices[Math.floor(Math.random() * choices.length)] as T;
}
