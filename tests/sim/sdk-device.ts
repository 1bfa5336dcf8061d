/**
 * A device that runs the real SDK with virtual time, storage and networking. The client can be killed and restarted
 * from its persisted state. The device records what the checker needs to verify the user-facing guarantees: what was
 * sent, what was accepted, and what the live connection delivered.
 */
import {
  createClient,
  type Client,
  type Conversation,
  type HostPort,
  type HostSignal,
  type MessageRef,
  type Transport,
  type TransportEvents,
} from '@parley/sdk';
import type { HistoryEvent } from '../checker/history.ts';
import type { SimRandom } from './sim-random.ts';
import { DeviceStorage } from './device-storage.ts';
import type { DeviceSocketEvents, VirtualSocket } from './virtual-socket.ts';
import type { Scope } from './virtual-time.ts';
import {
  digestContent,
  asNumber,
  asList,
  asObject,
  toSeenRow,
  asString,
  asStrings,
  checkVeto,
  type Json,
} from './wire.ts';

export interface SdkEnvironment {
  nowMs(): number;
  newScope(): Scope;
  /** Returns undefined if no gateway is reachable. */
  open(scope: Scope, events: DeviceSocketEvents): VirtualSocket | undefined;
  readonly events: HistoryEvent[];
  reportViolation(what: string): void;
}

export interface SdkDeviceOptions {
  readonly name: string;
  readonly userId: string;
  readonly deviceId: string;
  readonly token: string;
  readonly random: SimRandom;
  /** Whether the device is subjected to crashes, network outages and restores from backup. */
  readonly isRough: boolean;
  readonly world: SdkEnvironment;
}

/** A send made through this device. */
export interface TrackedSend {
  readonly key: string;
  readonly conversation: string;
  readonly is: 'message' | 'edit' | 'delete' | 'reaction';
  /** True if the send was persisted in the outbox, in which case it must eventually be delivered or rejected. */
  isKept: boolean;
  outcome: 'open' | 'accepted' | 'failed';
  reason: string;
  readonly sentMs: number;
  failedMs: number;
}

/**
 * A backup that was restored. It may contain sends from before the backup was taken, but it does not know about any
 * that failed afterward.
 */
interface RestoredBackup {
  readonly madeMs: number;
  readonly atMs: number;
}

/** Everything is persisted within this time, unless the device crashes. */
const STORED_MS = 5_000;

/** The probability of each thing that can happen to the device. */
export interface DeviceProfile {
  /** The probabilities of losing the network and of crashing the device. */
  readonly unplugs: number;
  readonly kills: number;
  readonly backups: number;
  readonly restores: number;
  /** The probability that a backup includes the cache. */
  readonly wholes: number;
  /** The probability of restoring the same backup again. */
  readonly again: number;
}

/** Returns true if the server has not confirmed the creation of this group yet. */
function isCreationPending(client: Client, id: string): boolean {
  const info = client.conversation(id).info.get();
  const isMine = info.kind === 'group' && info.role !== undefined;
  return isMine && !info.onServer && info.failed === undefined;
}

export class SdkDevice {
  readonly name: string;
  readonly userId: string;
  readonly sends: TrackedSend[] = [];
  readonly habits: DeviceProfile;
  readonly storage: DeviceStorage = new DeviceStorage();
  readonly #options: SdkDeviceOptions;
  #scope: Scope;
  #client: Client | undefined;
  #socket: VirtualSocket | undefined;
  #signal: ((signal: HostSignal) => void)[] = [];
  #lives = 0;
  readonly #restored: RestoredBackup[] = [];
  readonly #diedMs: number[] = [];
  #backupMs = 0;
  #pluggedInMs = 0;
  #connections = 0;
  #hasStarted = false;
  /** Restores the storage from the last backup. Undefined if there is no backup yet. */
  #restore: (() => Promise<void>) | undefined;

  constructor(options: SdkDeviceOptions) {
    this.name = options.name;
    this.userId = options.userId;
    this.#options = options;
    this.#scope = options.world.newScope();
    const random = options.random.fork('habits');
    const { isRough } = options;
    this.habits = {
      unplugs: isRough ? 0.25 : 0.05,
      kills: isRough ? 0.25 : 0.06,
      backups: isRough ? 0.8 : 0.3,
      restores: isRough ? 0.7 : 0.2,
      wholes: random.pick([1, 0.5, 0]),
      again: random.pick([0, 0.5]),
    };
  }

  get client(): Client | undefined {
    return this.#hasStarted ? this.#client : undefined;
  }

  get isAlive(): boolean {
    return this.#client !== undefined;
  }

  get scope(): Scope {
    return this.#scope;
  }

  get socket(): VirtualSocket | undefined {
    return this.#socket;
  }

  get isSettled(): boolean {
    const client = this.client;
    if (client === undefined || client.connection.get().phase !== 'live') return false;
    if (client.connection.get().unavailable !== undefined) return false;
    const all = client.conversations({ filter: 'all' });
    all.show(0, 200);
    const { rows, freshness } = all.get();
    all.close();
    return (
      freshness === 'live' &&
      rows.every(({ id, waiting }) => waiting === 0 && !isCreationPending(client, id))
    );
  }

  /** Explains why the device has not settled yet. Used in the report for a failed run. */
  get owes(): string {
    const client = this.client;
    if (client === undefined) return 'does not run';
    const all = client.conversations({ filter: 'all' });
    all.show(0, 200);
    const { rows, freshness } = all.get();
    all.close();
    const waiting = rows.filter((row) => row.waiting > 0).map((row) => `${row.id} ${row.waiting}`);
    const { phase } = client.connection.get();
    return `${phase}, list ${freshness}, unsent ${waiting.join(', ') || 'none'}`;
  }

  /** Disconnects the network for a while. The user keeps sending and may take a backup during that time. */
  goOffline(ms: number): void {
    const { world: environment, random } = this.#options;
    this.#pluggedInMs = environment.nowMs() + ms;
    this.#socket?.cut(false);
    const fate = random.fork(`unplugged-${environment.nowMs()}`);
    if (!fate.chance(this.habits.backups)) return;
    const isWhole = fate.chance(this.habits.wholes);
    this.#scope.after(fate.between(1, ms), () => void this.backup(isWhole));
  }

  /** Starts from the persisted state or, occasionally, from a backup of an earlier run (case 11). */
  start(): void {
    const { world: environment, random } = this.#options;
    this.#lives++;
    const fate = random.fork(`backup-${this.#lives}`);
    const scope = environment.newScope();
    this.#scope = scope;
    const { backups, restores, wholes, again } = this.habits;
    const isWhole = fate.chance(wholes);
    if (fate.chance(backups)) scope.after(fate.delay(100, 5000), () => void this.backup(isWhole));
    const restore = fate.chance(restores) ? this.#restore : undefined;
    if (restore === undefined) return this.#begin(scope);
    if (!fate.chance(again)) this.#restore = undefined;
    this.#restored.push({ madeMs: this.#backupMs, atMs: environment.nowMs() });
    restore().then(
      () => scope.after(0, () => this.#begin(scope)),
      (error: unknown) =>
        environment.reportViolation(`${this.name} was not restored: ${String(error)}`),
    );
  }

  /** Snapshots the storage so that a later run can start from it. */
  async backup(isWhole: boolean): Promise<void> {
    const atMs = this.#options.world.nowMs();
    this.#restore = await this.storage.backup(isWhole);
    this.#backupMs = atMs;
  }

  /** Restores the last backup. Call only while the client is stopped. */
  async restore(): Promise<void> {
    await this.#restore?.();
  }

  #begin(scope: Scope): void {
    const { world: environment, userId, deviceId, token, random } = this.#options;
    this.#hasStarted = false;
    const client = createClient({
      url: 'http://world',
      credential: () => Promise.resolve({ token, userId, deviceId }),
      store: this.storage.open(scope, random.fork(`storage-${this.#lives}`)),
      transports: [this.#transport(scope)],
      host: this.#host(scope, random.fork(`host-${this.#lives}`)),
    });
    this.#client = client;
    client.on('failed', ({ key, reason }) => {
      const tracked = this.sends.find((one) => one.key === key);
      if (tracked !== undefined) this.#failed(tracked, reason);
    });
    client.start().then(
      () => {
        if (this.#client !== client) return;
        this.#hasStarted = true;
        for (const id of new Set(this.sends.map(({ conversation }) => conversation)))
          this.#reconcileSends(client.conversation(id));
      },
      (error: unknown) => {
        if (!scope.isDead)
          environment.reportViolation(`${this.name} did not start: ${String(error)}`);
      },
    );
  }

  /**
   * Checks the timeline for failed sends again, because after a crash or a restore, the device may have forgotten that
   * the user retried or discarded them.
   */
  #reconcileSends(conversation: Conversation): void {
    const timeline = conversation.timeline('latest');
    for (const row of timeline.get().rows) {
      const state = row.is === 'message' ? row.pending?.state.get() : undefined;
      const tracked = this.sends.find(({ key }) => key === row.key);
      if (state?.is === 'FAILED' && tracked !== undefined) this.#failed(tracked, state.reason);
    }
    timeline.close();
  }

  /** Kills the client, so that it does not run any more code. */
  kill(): void {
    this.#diedMs.push(this.#options.world.nowMs());
    this.#scope.kill();
    this.#client = undefined;
    this.#hasStarted = false;
    this.#socket?.disconnect();
    this.#socket = undefined;
    this.#signal = [];
  }

  /** Forwards a platform signal: online, offline or focus. */
  emitSignal(signal: HostSignal): void {
    for (const listener of [...this.#signal]) listener(signal);
  }

  /** Sends a message to a conversation. The message's row exists when this returns. */
  sendText(conversation: Conversation, body: string): void {
    this.#note(conversation.id, conversation.send({ text: { body } }), {
      message: { text: { body } },
    });
  }

  edit(conversation: Conversation, key: string, body: string): void {
    const ref = conversation.edit(key, { text: { body } });
    this.#note(conversation.id, ref, { edit: { message: { text: { body } } } });
  }

  remove(conversation: Conversation, key: string, done: (sequence: number) => void): void {
    const ref = conversation.remove(key, 'all');
    this.#note(conversation.id, ref, { delete: {} });
    ref.accepted.then(
      ({ sequence }) => done(sequence),
      () => undefined,
    );
  }

  react(conversation: Conversation, key: string, emoji: string, isOn: boolean): void {
    this.#note(conversation.id, conversation.react(key, emoji, isOn), { reaction: {} });
  }

  /** Retries a failed send, as a user would from the UI. */
  retry(tracked: TrackedSend): void {
    const ref = this.#waiting(tracked);
    if (ref?.state.get().is !== 'FAILED') return;
    tracked.outcome = 'open';
    ref.retry();
    this.#follow(tracked, ref);
  }

  /** Cancels a send unless it may already have been transmitted. A failed send can always be cancelled. */
  cancel(tracked: TrackedSend): void {
    const ref = this.#waiting(tracked);
    if (ref === undefined) return;
    const hasFailed = ref.state.get().is === 'FAILED';
    if (!ref.cancel()) {
      if (hasFailed)
        this.#options.world.reportViolation(
          `${this.name}: ${tracked.key} failed and cannot be given up`,
        );
    } else if (!hasFailed) this.#failed(tracked, 'CANCELED');
  }

  #waiting({ conversation, key }: TrackedSend): MessageRef | undefined {
    const timeline = this.client?.conversation(conversation).timeline('latest');
    const row = timeline?.get().rows.find((one) => one.key === key);
    timeline?.close();
    return row?.is === 'message' ? row.pending : undefined;
  }

  #note(conversation: string, ref: MessageRef, body: Json): void {
    const { events } = this.#options.world;
    const op = `${this.name}/${ref.key}`;
    const is = (['message', 'edit', 'reaction'] as const).find((kind) => kind in body) ?? 'delete';
    const { key } = ref;
    const tracked: TrackedSend = {
      key,
      conversation,
      is,
      isKept: false,
      outcome: 'open',
      reason: '',
      sentMs: this.#options.world.nowMs(),
      failedMs: 0,
    };
    this.sends.push(tracked);
    events.push({
      is: 'invoked',
      at: this.#options.world.nowMs(),
      op,
      user: this.userId,
      outbox: '',
      clientSeq: 0,
      clientMessageId: ref.key,
      conversation,
      content: digestContent(body),
    });
    const kept = (): void => {
      const state = ref.state.get();
      if (state.is !== 'SENDING' || state.step !== 'saving') tracked.isKept = true;
    };
    ref.state.subscribe(kept);
    kept();
    this.#follow(tracked, ref);
  }

  #follow(tracked: TrackedSend, ref: MessageRef): void {
    const op = `${this.name}/${tracked.key}`;
    ref.accepted.then(
      ({ sequence, timeMs }) => {
        tracked.outcome = 'accepted';
        const at = this.#options.world.nowMs();
        this.#options.world.events.push({ is: 'committed', at, op, sequence, timeMs });
      },
      (error: unknown) => this.#failed(tracked, asString(asObject(error)['reason'])),
    );
  }

  #failed(tracked: TrackedSend, reason: string): void {
    tracked.outcome = 'failed';
    tracked.reason = reason;
    tracked.failedMs = this.#options.world.nowMs();
  }

  /** Called at the end of the run. Rejected or cancelled sends must not appear in the log. */
  finish(): void {
    const { events, nowMs } = this.#options.world;
    for (const tracked of this.sends) {
      if (tracked.outcome !== 'failed' || !this.#isCertain(tracked)) continue;
      const op = `${this.name}/${tracked.key}`;
      events.push({ is: 'refused', at: nowMs(), op, reason: tracked.reason });
    }
  }

  /**
   * Returns true if the send must still exist. A send may be lost if the device was restored from a backup that does
   * not include it.
   */
  mustExist({ isKept, outcome, sentMs }: TrackedSend): boolean {
    const isForgotten = this.#restored.some(({ madeMs }) => madeMs <= sentMs + STORED_MS);
    return isKept && outcome === 'open' && !isForgotten;
  }

  #isCertain({ reason, sentMs, failedMs }: TrackedSend): boolean {
    if (reason === 'COMMIT_UNKNOWN') return false;
    // The device may have crashed before recording the failure, and then resent the message.
    if (this.#diedMs.some((ms) => failedMs <= ms && ms < failedMs + STORED_MS)) return false;
    // If the send is in a restored backup, the restored device may resend it, or the server may have received the
    // abandoned attempt.
    return !this.#restored.some(
      ({ madeMs, atMs }) =>
        sentMs <= madeMs && (failedMs >= atMs || madeMs <= failedMs + STORED_MS),
    );
  }

  // ---- Platform

  #host(scope: Scope, random: SimRandom): HostPort {
    return {
      nowMs: () => scope.nowMs(),
      monotonicMs: () => scope.monotonicMs(),
      after: (ms, fn) => {
        const timer = scope.after(ms, fn);
        return () => timer.cancel();
      },
      random: () => random.unit(),
      randomBytes: (bytes) => random.bytes(bytes),
      onSignal: (fn) => {
        this.#signal.push(fn);
        return () => {
          this.#signal = this.#signal.filter((one) => one !== fn);
        };
      },
    };
  }

  #transport(scope: Scope): Transport {
    return {
      name: 'websocket',
      open: (_url, events) => {
        const reader = `${this.name}#${++this.#connections}`;
        let isDone = false;
        const { world: environment } = this.#options;
        const isUnplugged = environment.nowMs() < this.#pluggedInMs;
        const listener = this.#listen(reader, events, () => isDone);
        const socket = isUnplugged ? undefined : environment.open(scope, listener);
        this.#socket = socket;
        if (socket === undefined) scope.after(1, () => !isDone && events.closed(1006, ''));
        return {
          send: (frames) => {
            if (!isDone) for (const frame of frames) socket?.sendText(JSON.stringify(frame));
          },
          close: () => {
            isDone = true;
            socket?.disconnect();
          },
        };
      },
    };
  }

  #listen(reader: string, events: TransportEvents, isDone: () => boolean): DeviceSocketEvents {
    return {
      onOpen: () => !isDone() && events.opened(),
      message: (message) => {
        if (isDone()) return;
        const parsed: unknown = JSON.parse(message);
        const frames = Array.isArray(parsed) ? asList(parsed) : [asObject(parsed)];
        for (const frame of frames) this.#watch(reader, frame);
        events.frames(frames);
      },
      onClose: (code, reason) => {
        if (!isDone()) events.closed(code, reason);
      },
    };
  }

  /** Records what the connection delivered, for the checker. */
  #watch(reader: string, frame: Json): void {
    checkVeto(frame, this.#options.world);
    const at = this.#options.world.nowMs();
    const { events } = this.#options.world;
    const jumped = (conversation: string): void => {
      events.push({ is: 'jumped', at, reader, conversation, to: 0 });
    };
    for (const item of asList(asObject(frame['rows'])['items']))
      for (const row of asList(item['rows']))
        events.push({
          is: 'seen',
          at,
          reader,
          user: this.userId,
          from: 'push',
          conversation: asString(item['conversationId']),
          epoch: asNumber(item['epoch']),
          ...toSeenRow(row),
        });
    for (const item of asList(asObject(frame['heads'])['items']))
      jumped(asString(item['conversationId']));
    for (const item of asList(asObject(frame['conversations'])['items']))
      jumped(asString(item['conversationId']));
    for (const id of asStrings(asObject(frame['conversations'])['removed'])) jumped(id);
    if ('gap' in frame) jumped(asString(asObject(frame['gap'])['conversationId']));
  }
}
