/** Two real push workers on virtual time. They take turns with the world's shard, and can fail at any outside call. */
import assert from 'node:assert/strict';
import type { QueryDescriptor } from '../../broker/service/testing/query-store.ts';
import { NO_ID } from '../../core/commands/command.ts';
import { ParleyError } from '../../core/errors.ts';
import { NOOP_LOGGER } from '../../core/monitoring/observe.ts';
import { seededRandom } from '../../core/testing/seeded-random.ts';
import type { VirtualTime } from '../../core/testing/virtual-time.ts';
import type { Conversations } from '../../platform/broker-client/broker-queries.ts';
import { LeaseLostError } from '../../platform/jobs/lease.ts';
import type { Journal, PositionStore, ShardPosition } from '../../platform/journal/contract.ts';
import * as link from '../../proto/gen/parley/broker/v1/link_pb.ts';
import type { PushMessage, PushResult, PushTarget } from '../../services/push/contract.ts';
import type { Delivery, Ledger } from '../../services/push/push-tables.ts';
import { PushWorker } from '../../services/push/push-worker.ts';
import { Sender } from '../../services/push/sender.ts';
import type { UnreadStore } from '../../services/push/unread-store.ts';
import type { Notification, PushDevices } from './push-devices.ts';
import { getProbeDm, type Scenario } from './scenario.ts';

export const NOTICES: QueryDescriptor<link.NoticesQuery, link.NoticesAnswer> = {
  method: 'Link.Notices',
  request: link.NoticesQuerySchema,
  response: link.NoticesAnswerSchema,
};
const JOURNAL = {
  method: 'Link.Journal',
  request: link.JournalQuerySchema,
  response: link.JournalAnswerSchema,
} as const;
const UNAVAILABLE: PushResult = { is: 'later', text: '503', failure: 'outage' };
const LOST = new ParleyError('BACKEND_UNAVAILABLE', 'the connection was lost');
const RESPONSE_DELAYS_MS = [0, 0, 0, 300, 1_000, 6_000];
/** A worker records a response within this time, unless a call has just failed. */
const RECORDED_MS = 300;
const RETRIED_MS = 10_000;

export interface PushStores {
  readonly tables: Ledger;
  readonly unread: UnreadStore;
}

interface WorkerProcess {
  worker?: PushWorker;
  isDead: boolean;
  /** The notifications whose responses may not be recorded yet, with the time of each response. */
  readonly inFlight: Map<Notification, number>;
  /** The notifications that the worker has listed as in flight, and is about to send. */
  reserved: readonly Notification[];
}

export class PushWorkers {
  /** The share of requests that the push service rejects. */
  rejectedShare = 0;
  readonly #scenario: Scenario;
  readonly #time: VirtualTime;
  readonly #stores: PushStores;
  readonly #devices: PushDevices;
  /** The broker distrusts a wall clock that jumps. Its messages then look old, as in a backlog, and wait in rows. */
  readonly #hasOldMessages: boolean;
  readonly #calls = new Set<Promise<unknown>>();
  readonly #queries = new Set<Promise<unknown>>();
  readonly #stopping: Promise<unknown>[] = [];
  /** The first worker acquires the shard once it is free. */
  #processes: WorkerProcess[] = [];
  /** These await a retry, so they count as in flight at the next takeover. */
  readonly #rejected: Notification[] = [];
  #holder: WorkerProcess | undefined;
  #position: ShardPosition | undefined;
  #fault: { readonly kind: 'crash' | 'error'; countdown: number } | undefined;
  #failedMs = -Infinity;

  constructor(scenario: Scenario, time: VirtualTime, stores: PushStores, devices: PushDevices) {
    this.#scenario = scenario;
    this.#time = time;
    this.#stores = stores;
    this.#devices = devices;
    this.#hasOldMessages = scenario.chance(0.3);
  }

  /** Advances time in one jump, and then runs the workers until they only wait for timers. */
  async step(ms: number): Promise<void> {
    const { node } = this.#scenario.world;
    const time = this.#time;
    if (!this.#hasOldMessages) node.time.skip(Math.max(0, time.nowMs() + ms - node.time.nowMs()));
    node.time.wallOffsetMs += time.nowMs() + ms - node.time.nowMs();
    time.skip(ms);
    while (this.#processes.length < 2) this.#processes.push(this.#startWorker());
    for (await time.runIterations(1); this.#calls.size > 0; await time.runIterations(1))
      await (this.#queries.size > 0
        ? node.until(Promise.all(this.#queries))
        : Promise.race(this.#calls));
    if (time.nowMs() - this.#failedMs < RETRIED_MS) return;
    for (const { inFlight } of this.#processes)
      for (const [push, atMs] of inFlight)
        if (time.nowMs() - atMs >= RECORDED_MS) inFlight.delete(push);
  }

  /** The fault occurs just before or just after one of the next calls. */
  scheduleFault(kind: 'crash' | 'error', countdown: number): void {
    this.#fault = { kind, countdown };
  }

  endFaults(): void {
    this.#fault = undefined;
    this.rejectedShare = 0;
  }

  /** Moves the shard to the other worker, as when a node joins. */
  handOver(): void {
    this.#processes.reverse();
  }

  async stop(): Promise<void> {
    for (const one of this.#processes) this.#kill(one);
    await this.#time.advance(RETRIED_MS);
    await Promise.all([...this.#stopping, ...this.#calls]);
  }

  /** All further calls of the worker fail without an effect, so it cannot save anything while it stops. */
  #kill(owner: WorkerProcess): void {
    owner.isDead = true;
    for (const push of owner.inFlight.keys()) this.#devices.allowRepeat(push);
    if (this.#holder === owner) this.#holder = undefined;
    this.#processes = this.#processes.filter((one) => one !== owner);
    this.#stopping.push(Promise.resolve().then(() => owner.worker?.stop()));
  }

  #startWorker(): WorkerProcess {
    const { world, id } = this.#scenario;
    const devices = this.#devices;
    const owner: WorkerProcess = { isDead: false, inFlight: new Map(), reserved: [] };
    const shared = {
      clock: this.#time,
      timers: this.#time,
      random: seededRandom(1),
      log: NOOP_LOGGER,
    };
    const broker = this.#intercept<Journal & Conversations>(owner, {
      readChanges: (shard, after) =>
        track(this.#queries, world.query(NO_ID, JOURNAL, { shard, after, withRows: true })),
      stored: () => assert.fail(),
      queryNotices: (_, conversations, user = new Uint8Array(0)) =>
        track(this.#queries, world.query(NO_ID, NOTICES, { conversations, user })),
      getConversation: () => assert.fail(),
      getRow: async () => undefined,
      getShard: () => 0,
      listConversations: (user) => Promise.resolve([id, getProbeDm(user)]),
    });
    const accounts = {
      hasTargets: () => Promise.resolve(true),
      people: (users: readonly string[]) => Promise.resolve(devices.getRecipients(users)),
    };
    owner.worker = new PushWorker({
      ...shared,
      journal: broker,
      conversations: broker,
      positions: this.#intercept(owner, this.#createPositions(owner)),
      tables: this.#intercept(owner, Object.assign(this.#stores.tables, accounts)),
      unread: this.#intercept(owner, this.#stores.unread),
      sender: Object.assign(new Sender({ ...shared, providers: {} }), {
        send: (target: PushTarget, message: PushMessage) => this.#send(owner, target, message),
      }),
      live: { getDevices: () => Promise.resolve(devices.getConnected()) },
      people: { getNames: () => Promise.resolve(new Map()), areBlocked: () => Promise.resolve([]) },
      ids: { resolveUsers: () => assert.fail(), findConversation: () => assert.fail() },
      keyWrap: { wrap: (bytes) => bytes, unwrap: (bytes) => bytes },
      whenDue: (fire) => this.#time.every(1_000, fire),
      hasTrace: this.#scenario.chance(0.5),
      canary: '',
    });
    owner.worker.start();
    return owner;
  }

  #createPositions(owner: WorkerProcess): PositionStore {
    return {
      prepare: () => Promise.resolve(),
      acquire: async () => {
        if (this.#holder === undefined)
          for (const push of this.#rejected.splice(0)) this.#devices.allowRepeat(push);
        if (this.#processes[0] === owner) this.#holder ??= owner;
        else if (this.#holder === owner) this.#holder = undefined;
        return this.#holder === owner ? [this.#position ?? 0] : [];
      },
      save: async ([position]) => {
        if (this.#holder !== owner) throw new LeaseLostError('another worker holds the shard');
        this.#position = position;
      },
      release: () => Promise.resolve(),
    };
  }

  async #send(owner: WorkerProcess, target: PushTarget, message: PushMessage): Promise<PushResult> {
    if (owner.isDead) return UNAVAILABLE;
    const delayMs = this.#scenario.pick(RESPONSE_DELAYS_MS);
    const isRejected = this.#scenario.chance(this.rejectedShare);
    const push = {
      device: target.device,
      sequence: message.kind === 'message' ? Number(message.data['sequence']) : 0,
    };
    try {
      this.#devices.receive(target, message, isRejected);
    } catch (error) {
      this.#devices.violations.push(`${JSON.stringify(message)}: ${String(error)}`);
    }
    if (delayMs > 0) this.#devices.delayResponse(target, delayMs);
    if (isRejected) this.#rejected.push(push);
    owner.reserved = [];
    owner.inFlight.set(push, Infinity);
    if (delayMs > 0) await new Promise<void>((done) => this.#time.after(delayMs, done));
    owner.inFlight.set(push, this.#time.nowMs());
    return isRejected ? UNAVAILABLE : { is: 'taken', text: '200' };
  }

  /** Tracks the asynchronous calls to `target`, and injects faults into them. */
  #intercept<T extends object>(owner: WorkerProcess, target: T): T {
    const get = (_: T, name: string): unknown => {
      const method: unknown = Reflect.get(target, name);
      if (typeof method !== 'function' || name === 'getShard') return method;
      const call = async (values: unknown[]): Promise<unknown> => {
        this.#injectFault(owner, `before ${name}`);
        if (name === 'saveInFlight')
          owner.reserved = (values[1] as Delivery[]).filter(({ kind }) => kind === 'message');
        const result = await (method.apply(target, values) as Promise<unknown>).catch(
          (error: unknown) => {
            if (error !== LOST) this.#devices.violations.push(`${name} failed: ${String(error)}`);
            throw error;
          },
        );
        this.#injectFault(owner, `after ${name}`);
        return result;
      };
      return (...values: unknown[]) => track(this.#calls, call(values));
    };
    return new Proxy(target, { get });
  }

  #injectFault(owner: WorkerProcess, place: string): void {
    if (!owner.isDead) {
      const fault = this.#fault;
      if (fault === undefined || fault.countdown-- > 0) return;
      this.#fault = undefined;
      this.#scenario.history.push(`${fault.kind} ${place}`);
      for (const push of owner.reserved) this.#devices.allowRepeat(push);
      if (fault.kind === 'crash') this.#kill(owner);
      else {
        this.#failedMs = this.#time.nowMs();
        this.#devices.mayOmitBadge = true;
      }
    }
    throw LOST;
  }
}

function track<T>(pending: Set<Promise<unknown>>, call: Promise<T>): Promise<T> {
  const settled: Promise<unknown> = Promise.allSettled([call]).then(() => pending.delete(settled));
  pending.add(settled);
  return call;
}
