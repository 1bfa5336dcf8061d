/**
 * Connects one community's users, and drives them at a fixed rate, however slowly the server responds. A community's
 * senders and recipients run in one virtual user, so latency does not depend on synchronized clocks.
 */
import {
  COMMUNITY_USERS,
  CONTACT_OFFSETS,
  DIRECTS,
  GROUPS,
  listDirectMembers,
  listGroupMembers,
  MESSAGE_BYTES,
  SEARCHES_PER_MESSAGE,
  TYPING_MS,
} from '../../load/community.ts';
import { WORKLOADS } from '../../load/sizing-workloads.ts';
import { generateWord } from '../../load/words.ts';
import { TIMEOUT_MS } from '../run/environment.ts';
import type { ApiError } from '../run/failures.ts';
import { sleep } from '../run/sleep.ts';
import type { Context } from './connection.ts';
import { readCommunity, type Dataset } from './dataset.ts';
import { Device } from './device.ts';
import { getConnectOffsetMs, type Settings } from './schedule.ts';

export interface RunContext extends Context {
  readonly settings: Settings;
  readonly dataset: Dataset;
  readonly endMs: number;
  isStopped: boolean;
}

interface Message {
  readonly dueMs: number;
  /** The online recipients who have not received it. */
  readonly missing: Set<Device>;
}

const TICK_MS = 1000;
const HOUR_MS = 3_600_000;
/** The multiples of this number have evenly spread fractions, so communities take turns at every size. */
const GOLDEN_RATIO = (Math.sqrt(5) - 1) / 2;
const WORD_LENGTH = 6;

export class CommunityLoad {
  readonly #context: RunContext;
  /** The community's number among those of all parts. */
  readonly #index: number;
  /** Its number among those of this part. */
  readonly #position: number;
  readonly #phase: number;
  readonly #connectMs: number;
  /** By first word, oldest first. */
  readonly #undelivered = new Map<string, Message>();
  #devices: readonly Device[] = [];
  #conversations: readonly string[] = [];
  #hasConnected = false;
  #inFlight = 0;

  constructor(context: RunContext, index: number, position: number) {
    this.#context = context;
    this.#index = index;
    this.#position = position;
    this.#phase = (index * GOLDEN_RATIO) % 1;
    this.#connectMs = context.dataset.startMs + getConnectOffsetMs(context.settings, index);
  }

  /** True if no request or delivery is outstanding. */
  get isSettled(): boolean {
    return this.#inFlight === 0 && this.#undelivered.size === 0;
  }

  /** Resolves when the virtual user stops. */
  async run(): Promise<void> {
    const { settings, endMs } = this.#context;
    const { usersPerRate, reconnectsPerHour } = WORKLOADS[settings.WORKLOAD];
    await this.#sleepUntil(this.#connectMs);
    await Promise.all([
      this.#connect(),
      this.#repeat(TICK_MS, Infinity, (_, dueMs) => this.#tick(dueMs)),
      this.#repeat(
        (usersPerRate / COMMUNITY_USERS) * 1000,
        endMs - TYPING_MS,
        (turn, dueMs) => void this.#sendMessage(turn, dueMs + TYPING_MS),
      ),
      this.#repeat(HOUR_MS / reconnectsPerHour / COMMUNITY_USERS, endMs, () => this.#reconnect()),
    ]);
  }

  stop(): void {
    for (const { connection } of this.#devices) connection.stop();
  }

  /** A delivery that times out also counts as slow, so that loss cannot improve a percentile. */
  expireMessages(): void {
    const { recorder } = this.#context;
    for (const [word, { dueMs, missing }] of this.#undelivered) {
      if (Date.now() - dueMs <= TIMEOUT_MS) return;
      this.#undelivered.delete(word);
      recorder.count('lost', dueMs, missing.size);
      recorder.recordDelay('latency', dueMs, missing.size);
    }
  }

  /** k6 does not exit while a timer is pending, so no timer is long. */
  async #sleepUntil(timeMs: number): Promise<void> {
    while (!this.#context.isStopped && Date.now() < timeMs)
      await sleep(Math.min(TICK_MS, timeMs - Date.now()));
  }

  /** A late timer never moves a later turn, which avoids coordinated omission. */
  async #repeat(
    intervalMs: number,
    untilMs: number,
    act: (turn: number, dueMs: number) => void,
  ): Promise<void> {
    const { startMs } = this.#context.dataset;
    for (let turn = Math.ceil((this.#connectMs - startMs) / intervalMs - this.#phase); ; turn++) {
      const dueMs = startMs + Math.floor((turn + this.#phase) * intervalMs);
      if (dueMs >= untilMs) return;
      await this.#sleepUntil(dueMs);
      if (this.#context.isStopped) return;
      act(turn, dueMs);
    }
  }

  async #connect(): Promise<void> {
    const context = this.#context;
    const { sessions, conversations } = readCommunity(context.dataset, this.#position);
    this.#conversations = conversations;
    const onMessage = (device: Device, text: string): void => this.#handleMessage(device, text);
    this.#devices = sessions.map((session, i) => {
      const contacts = CONTACT_OFFSETS.map(
        (by) => sessions.at((i + by) % sessions.length)?.userId ?? '',
      );
      return new Device(context, { session, contacts, onMessage });
    });
    const firstMs = Date.now();
    for (const [i, { connection }] of this.#devices.entries()) {
      await this.#sleepUntil(firstMs + (i * 1000) / context.settings.CONNECT_RATE);
      if (!context.isStopped) connection.start();
    }
  }

  #tick(dueMs: number): void {
    const { recorder } = this.#context;
    recorder.recordDelay('lag', dueMs);
    const period = recorder.getPeriod(dueMs);
    const nowMs = Date.now();
    for (const device of this.#devices) {
      if (device.connection.tick(nowMs) || device.offlinePeriod === period) continue;
      device.offlinePeriod = period;
      recorder.count('offline', dueMs);
    }
    this.#hasConnected ||= this.#devices.every(({ connection }) => connection.isLive);
  }

  #reconnect(): void {
    if (!this.#hasConnected) return;
    const idle = this.#devices.filter(({ connection }) => connection.isIdle);
    if (idle.length === 0) return;
    pick(idle).connection.connect();
    this.#context.recorder.count('reconnects');
  }

  /** Returns true for this share of the turns. */
  #isTurnOf(share: number, turn: number): boolean {
    // The index decorrelates this choice from the time at which the community sends.
    const offset = (this.#index * Math.SQRT2) % 1;
    return Math.floor((turn + 1) * share + offset) > Math.floor(turn * share + offset);
  }

  async #sendMessage(turn: number, dueMs: number): Promise<void> {
    if (!this.#hasConnected) return;
    const { settings, dataset, recorder } = this.#context;
    const isGroup = this.#isTurnOf(WORKLOADS[settings.WORKLOAD].groupShare, turn);
    const i = Math.floor(Math.random() * (isGroup ? GROUPS : DIRECTS));
    const conversationId = this.#conversations[isGroup ? DIRECTS + i : i] ?? '';
    const members = (isGroup ? listGroupMembers(i) : listDirectMembers(i)).flatMap(
      (member) => this.#devices[member] ?? [],
    );
    const sender = pick(members);
    const number = turn * (Math.max(...settings.USERS) / COMMUNITY_USERS) + this.#index;
    const word = `x${number.toString(36).padStart(WORD_LENGTH, '0')}x`;
    const text = createText(word);
    this.#inFlight++;
    sender.startTyping(conversationId);
    await this.#sleepUntil(dueMs);
    if (this.#context.isStopped) return;
    recorder.recordDelay('lag', dueMs);
    const missing = new Set(members.filter((member) => member !== sender));
    if (missing.size > 0) this.#undelivered.set(word, { dueMs, missing });
    const error = await sender.send(conversationId, text);
    this.#recordRequest('messages', dueMs, error);
    if (error !== undefined) this.#undelivered.delete(word);
    else if (dataset.hasSearch && this.#isTurnOf(SEARCHES_PER_MESSAGE, turn)) {
      const reply = await sender.connection.call('Messages.Search', { query: word });
      this.#recordRequest('searches', dueMs, reply.error);
    }
    this.#inFlight--;
  }

  #recordRequest(name: 'messages' | 'searches', dueMs: number, error: ApiError | undefined): void {
    const { recorder, isStopped } = this.#context;
    if (isStopped) return;
    recorder.count(error === undefined ? name : 'failedRequests', dueMs);
    if (error !== undefined) recorder.recordCause(error, dueMs);
  }

  #handleMessage(device: Device, text: string): void {
    const word = text.slice(0, text.indexOf(' '));
    const message = this.#undelivered.get(word);
    if (message?.missing.delete(device) !== true) return;
    if (message.missing.size === 0) this.#undelivered.delete(word);
    this.#context.recorder.count('deliveries', message.dueMs);
    this.#context.recorder.recordDelay('latency', message.dueMs);
  }
}

function createText(firstWord: string): string {
  let text = firstWord;
  while (text.length < MESSAGE_BYTES) text += ` ${generateWord()}`;
  return text.slice(0, MESSAGE_BYTES);
}

function pick<T>(choices: readonly T[]): T {
  return choices[Math.floor(Math.random() * choices.length)] as T;
}
