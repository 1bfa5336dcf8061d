/**
 * Sends notifications and records their outcomes. Before it is sent, a notification is either in this worker's in-flight
 * list or in its own `deliveries` row. If the worker dies before it records the response, another worker sends the
 * notification again, which replaces the original on the device.
 */
import { computeBackoffMs } from '../../core/portable/backoff.ts';
import { splitIntoChunks } from '../../core/collections/chunks.ts';
import type { Clock, Random, Timer, Timers } from '../../core/clock.ts';
import { encodeUuid, newRawId } from '../../core/ids.ts';
import type { Logger } from '../../core/monitoring/observe.ts';
import { Job } from '../../platform/jobs/job.ts';
import {
  OWN_CREDENTIALS,
  PUSH_JOB,
  type PushMessage,
  type PushResult,
  type PushTarget,
} from './contract.ts';
import { PushDelays } from './push-delays.ts';
import {
  getDeliveryKey,
  QUEUED,
  UNANSWERED,
  type Delivery,
  type DeliveryState,
  type Ledger,
  type Settlement,
} from './push-tables.ts';
import type { Sender } from './sender.ts';
import { CLAIM_MS, type UnreadStore } from './unread-store.ts';

export interface OutboxOptions {
  readonly tables: Ledger;
  readonly unread: UnreadStore;
  readonly sender: Sender;
  /** Whether to record the outcomes of the notifications that need no row. */
  readonly hasTrace: boolean;
  readonly clock: Clock;
  readonly timers: Timers;
  readonly random: Random;
  readonly log: Logger;
}

const RETRY_MS = 5_000;
const RETRY_MS_MAX = 600_000;
const GIVEN_UP_MS = 24 * 3600 * 1000;
/** How long outcomes wait for the responses that are still outstanding. */
const GATHER_MS = 200;
/** A notification then moves to its own row, so that a slow push service does not enlarge the list. Well below the claim. */
const LISTED_MS_MAX = 8_000;
const LIST_CHECK_MS = 1_000;
/** How long a request waits for the device's earlier requests. */
const ORDER_MS_MAX = 3_000;
const LISTED_MAX = 2_000;
/** With more unrecorded outcomes than this, new notifications wait for the database. */
const OUTCOMES_MAX = 10_000;
const WRITTEN_AT_ONCE = 1_000;
/** A compressed row of this size fits in a page, so PostgreSQL does not split it into TOAST rows. */
const TRACED_PER_ROW = 100;

export class Outbox {
  readonly delays: PushDelays = new PushDelays();
  /** The messages that did not reach their devices, by delivery key. The caller removes them. */
  readonly undelivered: Map<string, { delivery: Delivery; isRetried: boolean }> = new Map();
  readonly #options: OutboxOptions;
  readonly #job: Job;
  /** The in-flight list, with the time at which each delivery was added. */
  readonly #listed = new Map<Delivery, number>();
  /** The deliveries that got a row here. A claimed delivery also has one. */
  readonly #inRows = new WeakSet<Delivery>();
  readonly #handedOver = new WeakSet<Delivery>();
  readonly #outcomes = new Map<Delivery, Settlement>();
  readonly #requests = new Map<Delivery, Promise<void>>();
  /** By delivery key. After a takeover, a replay and a retry can send the same message, and the later result counts. */
  readonly #lastAttempts = new Map<string, Delivery>();
  /** The unanswered requests of each device. */
  readonly #byDevice = new Map<string, Set<{ message: PushMessage; done: Promise<void> }>>();
  /** Outcomes that wait for the list's row, or until they fill their own. */
  readonly #untraced: Settlement[] = [];
  /** Defined while the store may hold a list. */
  #listId: string | undefined;
  /** Whether the stored list has deliveries that have left `#listed`. */
  #isListStale = false;
  /** The last list whose ID a trace has taken over. */
  #tracedListId: string | undefined;
  #writes: Promise<unknown> = Promise.resolve();
  #gatherTimer: Timer | undefined;

  constructor(options: OutboxOptions) {
    const { timers, log } = options;
    this.#options = options;
    const run = async (): Promise<number> => {
      await this.#serialize(() => this.#flush());
      return this.#listed.size > 0 ? LIST_CHECK_MS : Infinity;
    };
    this.#job = new Job({ ...PUSH_JOB, timers, log, run });
  }

  /** Aborts the requests in flight, and queues them for another worker. Never rejects. */
  async stop(): Promise<void> {
    await Promise.all([this.#job.stop(), this.#options.sender.stop()]);
    await Promise.all(this.#requests.values());
    this.#gatherTimer?.cancel();
    await this.#serialize(() => this.#flush()).catch(() => undefined);
  }

  /**
   * Leaves the conversations that are no longer held to their next worker. A request that still waits goes to the queue,
   * because it could overtake that worker's newer one.
   */
  handOver(isHeld: (conversation: string) => boolean): void {
    const failed = [...this.undelivered.values()].map(({ delivery }) => delivery);
    for (const one of [...this.#requests.keys(), ...failed]) {
      if ((one.kind !== 'message' && one.kind !== 'read') || isHeld(one.conversation)) continue;
      this.#handedOver.add(one);
      this.undelivered.delete(getDeliveryKey(one));
    }
  }

  /** Returns the deliveries that a push service has yet to answer. */
  listUnanswered(): readonly Delivery[] {
    return [...this.#requests.keys()];
  }

  /** Rejects while outcomes cannot be recorded, because their claims expire and the notifications would repeat. */
  async catchUp(): Promise<void> {
    if (this.#job.isFailing || this.#outcomes.size > OUTCOMES_MAX)
      await this.#serialize(() => this.#flush());
  }

  /** Queues the unanswered notifications of dead workers. */
  async recover(): Promise<void> {
    const { tables, unread, clock } = this.#options;
    await this.catchUp();
    await unread.recoverInFlight?.(async (deliveries) => {
      await tables.add(
        deliveries.map((one) => this.#toOutcome(one, 'waiting', UNANSWERED, clock.nowMs())),
      );
    });
  }

  /** Stores deliveries that are decided again at a later time. */
  async defer(
    waits: readonly { delivery: Delivery; why: string; untilMs: number }[],
  ): Promise<void> {
    if (waits.length === 0) return;
    const writes = waits.map((one) =>
      this.#toOutcome(one.delivery, 'waiting', one.why, one.untilMs),
    );
    await this.#options.tables.add(writes.filter(({ tries }) => tries === undefined));
    await this.#options.tables.settle(writes.filter(({ tries }) => tries !== undefined));
  }

  /** Makes superseded deliveries due again, whether or not they have a row. */
  async reopen(deliveries: readonly Delivery[]): Promise<void> {
    if (deliveries.length === 0) return;
    const { tables, clock } = this.#options;
    const why = 'the notification that superseded it was dropped';
    const writes = deliveries.map((one) => this.#toOutcome(one, 'waiting', why, clock.nowMs()));
    // An outcome that is still unrecorded would close the row again.
    await this.#serialize(() => this.#flush());
    const added = await tables.add(writes);
    await tables.settle(writes.filter((one) => !added.has(getDeliveryKey(one))));
  }

  /** Records deliveries before they are sent. Returns those that no other worker has, each for `send` or `finish`. */
  async reserve(deliveries: readonly Delivery[]): Promise<ReadonlySet<Delivery>> {
    const { unread, clock } = this.#options;
    const fresh = deliveries.filter((one) => !this.#hasRow(one));
    if (fresh.length === 0) return new Set(deliveries);
    return this.#serialize(async () => {
      const listed = fresh.splice(0, LISTED_MAX - this.#listed.size);
      const own = await this.#addRows(fresh);
      if (listed.length > 0) {
        // Finish a failed flush first, so that the list does not overwrite a trace.
        if (this.#listId !== undefined && this.#listId === this.#tracedListId) await this.#flush();
        this.#listId ??= this.#createId();
        await unread.saveInFlight(this.#listId, [...this.#listed.keys(), ...listed]);
        for (const one of listed) this.#listed.set(one, clock.nowMs());
      }
      return new Set(
        deliveries.filter((one) => !this.#inRows.has(one) || own.has(getDeliveryKey(one))),
      );
    });
  }

  /** Concurrent requests can arrive in any order, which would leave an older badge or text on the device. */
  send(delivery: Delivery, target: PushTarget, message: PushMessage): void {
    const key = getDeliveryKey(delivery);
    this.#lastAttempts.set(key, delivery);
    this.undelivered.delete(key);
    const own = this.#byDevice.get(target.device) ?? new Set();
    const earlier = [...own].filter(
      ({ message: { badge, titleCount, extraCount, collapseId } }) =>
        badge !== message.badge ||
        titleCount !== message.titleCount ||
        extraCount !== message.extraCount ||
        collapseId === message.collapseId,
    );
    const done = this.#waitFor(earlier.map((one) => one.done))
      .then(() => this.#deliver(delivery, target, message))
      .finally(() => {
        own.delete(request);
        if (own.size === 0) this.#byDevice.delete(target.device);
      });
    const request = { message, done };
    this.#byDevice.set(target.device, own.add(request));
    this.#requests.set(delivery, done);
    this.#scheduleFlush();
  }

  /** Records the outcome of a delivery that is not sent now. */
  finish(delivery: Delivery, state: DeliveryState, what: string): void {
    const dueMs = state === 'waiting' ? this.#options.clock.nowMs() + RETRY_MS : undefined;
    this.#outcomes.set(delivery, this.#toOutcome(delivery, state, what, dueMs));
    this.#scheduleFlush();
  }

  async #waitFor(requests: readonly Promise<void>[]): Promise<void> {
    if (requests.length === 0) return;
    await new Promise<unknown>((done) => {
      const late = this.#options.timers.after(ORDER_MS_MAX, () => done(undefined));
      void Promise.all(requests)
        .then(done)
        .finally(() => late.cancel());
    });
  }

  /** Never rejects. */
  async #deliver(delivery: Delivery, target: PushTarget, message: PushMessage): Promise<void> {
    const { sender, clock, tables, log } = this.#options;
    const answer: PushResult = this.#job.isStopped
      ? { is: 'later', text: 'the server is stopping' }
      : this.#handedOver.has(delivery)
        ? { is: 'later', text: 'another worker has taken over' }
        : await sender.send(target, message, delivery.user);
    if (answer.is === 'gone')
      await tables.forget(target).catch((cause: unknown) => {
        log.debug('cannot remove an invalid push registration', { cause: String(cause) });
      });
    const dueMs = this.#computeRetryTime(answer, delivery);
    const state = answer.is === 'taken' ? 'taken' : dueMs === undefined ? 'dropped' : 'waiting';
    const key = getDeliveryKey(delivery);
    const isLast = this.#lastAttempts.get(key) === delivery;
    if (isLast) this.#lastAttempts.delete(key);
    if (delivery.kind === 'message') {
      if (state !== 'taken' && isLast && !this.#handedOver.has(delivery))
        this.undelivered.set(key, { delivery, isRetried: state === 'waiting' });
      if (state === 'taken' && !delivery.tries) this.delays.add(clock.nowMs() - delivery.timeMs);
    }
    const what = `${target.provider}: ${answer.text}${answer.isOwn ? OWN_CREDENTIALS : ''}`;
    const outcome = this.#toOutcome(delivery, state, what, dueMs);
    this.#outcomes.set(delivery, {
      ...outcome,
      tried: answer.is !== 'later' || answer.failure !== undefined,
    });
    this.#requests.delete(delivery);
    if (this.#requests.size === 0) this.#startFlush();
    else this.#scheduleFlush();
  }

  #computeRetryTime(answer: PushResult, { timeMs, tries = 0 }: Delivery): number | undefined {
    const { clock, random } = this.#options;
    if (answer.is !== 'later' || clock.nowMs() - timeMs > GIVEN_UP_MS) return undefined;
    const backoffMs = computeBackoffMs(tries, RETRY_MS, RETRY_MS_MAX) * (0.5 + random.unit() / 2);
    // An application's key can stay wrong for good, and its retries must not crowd out other notifications.
    const agedMs = answer.isOwn ? (clock.nowMs() - timeMs) / 2 : 0;
    return (
      clock.nowMs() + Math.max(answer.retryAfterMs ?? 0, agedMs, answer.failure ? backoffMs : 0)
    );
  }

  #scheduleFlush(): void {
    this.#gatherTimer ??= this.#options.timers.after(GATHER_MS, () => this.#startFlush());
  }

  #startFlush(): void {
    this.#gatherTimer?.cancel();
    this.#gatherTimer = undefined;
    this.#job.wake();
    this.#job.start();
  }

  /** A delivery leaves the list only after its row, if it needs one, is stored. A retry repeats no completed write. */
  async #flush(): Promise<void> {
    const { tables, unread, hasTrace, clock } = this.#options;
    const [settled, added]: [[Delivery, Settlement][], [Delivery, Settlement][]] = [[], []];
    for (const [delivery, outcome] of this.#outcomes) {
      const hasFailed = outcome.state === 'waiting' || (outcome.tried && outcome.state !== 'taken');
      if (this.#hasRow(delivery)) settled.push([delivery, outcome]);
      else if (hasFailed) added.push([delivery, outcome]);
      else {
        if (hasTrace) this.#untraced.push(outcome);
        this.#markRecorded(delivery);
      }
    }
    for (const some of splitIntoChunks(settled, WRITTEN_AT_ONCE)) {
      await tables.settle(some.map(([, outcome]) => outcome));
      for (const [one] of some) this.#markRecorded(one);
    }
    await tables.add(added.map(([, outcome]) => outcome));
    for (const [one] of added) this.#markRecorded(one);
    const slow = [...this.#listed].flatMap(([one, atMs]) =>
      clock.nowMs() - atMs >= LISTED_MS_MAX ? one : [],
    );
    await this.#addRows(slow);
    for (const one of slow) this.#unlist(one);
    await this.#writeTrace();
    if (this.#listId !== undefined && (this.#isListStale || this.#listed.size === 0))
      await unread.saveInFlight(this.#listId, [...this.#listed.keys()]);
    this.#isListStale = false;
    if (this.#listed.size === 0) this.#listId = undefined;
  }

  async #writeTrace(): Promise<void> {
    const isListEmpty = this.#listed.size === 0;
    while (this.#untraced.length >= (isListEmpty ? 1 : TRACED_PER_ROW)) {
      // If the list is in PostgreSQL, the trace takes over its row.
      const listId = isListEmpty && this.#listId !== this.#tracedListId ? this.#listId : undefined;
      await this.#options.tables.addTrace(
        listId ?? this.#createId(),
        this.#untraced.slice(0, TRACED_PER_ROW),
      );
      this.#tracedListId = listId ?? this.#tracedListId;
      this.#untraced.splice(0, TRACED_PER_ROW);
    }
  }

  #markRecorded(delivery: Delivery): void {
    this.#outcomes.delete(delivery);
    this.#unlist(delivery);
  }

  #unlist(delivery: Delivery): void {
    if (this.#listed.delete(delivery)) this.#isListStale = true;
  }

  async #addRows(deliveries: readonly Delivery[]): Promise<ReadonlySet<string>> {
    const { tables, clock } = this.#options;
    const own = await tables.add(
      deliveries.map((one) => this.#toOutcome(one, 'sending', QUEUED, clock.nowMs() + CLAIM_MS)),
    );
    for (const one of deliveries) this.#inRows.add(one);
    return own;
  }

  #hasRow(delivery: Delivery): boolean {
    return delivery.tries !== undefined || this.#inRows.has(delivery);
  }

  #toOutcome(delivery: Delivery, state: DeliveryState, what: string, dueMs?: number): Settlement {
    const said = { atMs: this.#options.clock.nowMs(), what };
    return { ...delivery, state, dueMs, said, tried: false, queuedMs: this.#listed.get(delivery) };
  }

  #createId(): string {
    return encodeUuid(newRawId(this.#options.clock.nowMs()));
  }

  #serialize<T>(write: () => Promise<T>): Promise<T> {
    const result = this.#writes.then(write);
    this.#writes = result.catch(() => undefined);
    return result;
  }
}
