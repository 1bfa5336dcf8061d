/**
 * A shard's courier delivers applied membership changes to the users' account logs, which are stored in the shards
 * that own the users' slots. One cursor per destination shard records the index up to which changes have been
 * delivered.
 *
 * Every replica tracks the undelivered changes. The leader delivers them and publishes its progress in a log entry, so
 * a new leader resumes where the previous one stopped. Cursors are flushed with the shard's state, and later changes
 * are stored in the journal. Directories ignore duplicate deliveries.
 */
import { sameBytes } from '../../../core/bytes.ts';
import type { Timer, Timers } from '../../../core/clock.ts';
import { encodeCommand } from '../../../core/commands/command-codec.ts';
import { COMMAND_KIND, NO_ID } from '../../../core/commands/command.ts';
import { invariant } from '../../../core/invariant.ts';
import { NARROW_SHARDS_MAX, resizeIndexes } from '../../../core/shard-count.ts';
import { TransientMap } from '../../../core/collections/transient-map.ts';
import type { SimpleResponder } from '../commands/pending-responses.ts';
import type { JournalMembership } from './journal.ts';

/** The name that identifies the courier as a journal consumer. */
export const COURIER = 'courier';
/** The maximum number of in-flight commands to one destination. */
export const COURIER_WINDOW = 256;
const RETRY_MS = 100;
/** The minimum interval between cursor writes to the log. */
const PUBLISH_MS = 1000;

interface Delivery {
  readonly change: JournalMembership;
  isSent: boolean;
  isDone: boolean;
  /** Called once the change is delivered or this replica loses leadership. */
  waiting?: ((isDelivered: boolean) => void)[];
}

interface Route {
  readonly destination: number;
  /** Ordered by index in the shard's log. The first delivery in the list is always still pending. */
  readonly deliveries: Delivery[];
  /** All deliveries before this position have been sent. */
  next: number;
  underWay: number;
  /** Set after the destination rejects a command. Nothing is sent to it until the timer fires. */
  retry: Timer | undefined;
}

interface CourierOptions {
  readonly shards: number;
  readonly getShard: (user: Uint8Array) => number;
  readonly timers: Timers;
  /** Proposes a command in the destination shard. The response goes to `answerer`, possibly synchronously. */
  readonly submit: (
    destination: number,
    command: Uint8Array,
    answerer: SimpleResponder,
    request: number,
  ) => void;
  /** Writes the cursors to the shard's log, if other replicas need them. */
  readonly publish: () => void;
  readonly onDelivered?: (conversation: Uint8Array) => void;
}

export class Courier implements SimpleResponder {
  readonly #options: CourierOptions;
  /** Keyed by destination. Routes are created on demand, because a store has a courier even for shards that it does not hold. */
  readonly #routes = new Map<number, Route>();
  #shards: number;
  /** May be for fewer shards until `#cursors` is used, which never happens for a shard on other stores. */
  #stored: Float64Array = new Float64Array(1);
  readonly #inFlight = new TransientMap<
    number,
    { readonly route: Route; readonly delivery: Delivery }
  >();
  #requestId = 0;
  #epochStart = 0;
  #isActive = false;
  /** True once the journal has been scanned and all undelivered changes are queued. */
  #isComplete = false;
  #scanWaiters: (() => void)[] = [];
  #publishTimer: Timer | undefined;

  constructor(options: CourierOptions) {
    this.#options = options;
    this.#shards = options.shards;
  }

  /** Called when the shard count grows. Each new destination takes over its parent's cursor and its share of the queue. */
  resize(shards: number): void {
    const wasActive = this.#isActive;
    this.stop();
    const pending = [...this.#routes.values()]
      .flatMap(({ deliveries }) => deliveries)
      .filter(({ isDone }) => !isDone);
    this.#shards = shards;
    this.#routes.clear();
    for (const delivery of pending)
      this.#getRoute(this.#options.getShard(delivery.change.user)).deliveries.push(delivery);
    if (wasActive) this.activate();
  }

  /** The number of known undelivered changes. */
  get undelivered(): number {
    return [...this.#routes.values()].reduce((sum, { deliveries }) => sum + deliveries.length, 0);
  }

  /**
   * Restores the state stored by the previous process. Called before anything is applied. Cursors in entries up to
   * `epochStart` are ignored, because the account logs may have lost the changes that those cursors mark as delivered.
   */
  restore(stored: {
    readonly couriers: Float64Array | undefined;
    readonly epochStart: number;
  }): void {
    this.#epochStart = stored.epochStart;
    if (stored.couriers !== undefined) this.#stored = stored.couriers.slice();
  }

  /** The last entry before this shard's current epoch, or 0 in the first epoch. */
  get epochStart(): number {
    return this.#epochStart;
  }

  /** The lowest cursor. The courier no longer needs the journal up to this index. */
  get floor(): number {
    return this.#stored.reduce((low, cursor) => Math.min(low, cursor), Infinity);
  }

  /** Adds the changes from one journal record. After startup, the journal is scanned starting at `floor`. */
  addScanned(changes: readonly JournalMembership[]): void {
    // Copy the change, because it is a view that would keep the entire journal record in memory.
    for (const change of changes)
      this.#add({
        ...change,
        conversation: change.conversation.slice(),
        user: change.user.slice(),
      });
  }

  /** Called when the journal scan has finished. */
  finishScan(): void {
    this.#isComplete = true;
    this.#sendAll();
    for (const go of this.#scanWaiters.splice(0)) go();
  }

  /** Called when a membership row is applied. */
  onChange(change: JournalMembership): void {
    const route = this.#add(change);
    if (route !== undefined) this.#send(route);
  }

  /** Called when this replica becomes the leader. Sends all undelivered changes. */
  activate(): void {
    this.#isActive = true;
    this.#sendAll();
    // The previous leader may have stopped before publishing its progress.
    this.schedulePublish();
  }

  /** Called when leadership is lost. The next leader delivers the remaining changes. */
  stop(): void {
    this.#isActive = false;
    this.#publishTimer?.cancel();
    this.#publishTimer = undefined;
    this.#inFlight.clear();
    for (const route of this.#routes.values()) {
      route.next = 0;
      route.underWay = 0;
      route.retry?.cancel();
      route.retry = undefined;
      for (const delivery of route.deliveries) {
        delivery.isSent = delivery.isDone;
        settle(delivery, false);
      }
    }
  }

  /** Whether there may be an undelivered change for this user, in the given conversation or in any. */
  hasPending(user: Uint8Array, conversation?: Uint8Array): boolean {
    return !this.#isComplete || this.#findNewest(user, conversation) !== undefined;
  }

  hasDeliveredThrough(index: number): boolean {
    for (const { deliveries } of this.#routes.values())
      if ((deliveries[0]?.change.index ?? Infinity) <= index) return false;
    return this.#isComplete;
  }

  /**
   * Calls `done` once all currently known changes for this user are delivered, or with false if leadership is lost.
   * This ensures that a conversation list read after a first message includes the new conversation.
   */
  whenDelivered(user: Uint8Array, done: (isDelivered: boolean) => void): void {
    if (!this.#isActive) return done(false);
    if (!this.#isComplete) {
      this.#scanWaiters.push(() => this.whenDelivered(user, done));
      return;
    }
    const last = this.#findNewest(user);
    if (last === undefined) return done(true);
    // Retried deliveries may complete out of order, so check again.
    (last.waiting ??= []).push((isDelivered) =>
      isDelivered ? this.whenDelivered(user, done) : done(false),
    );
  }

  /** Returns the cursors, assuming that this replica has seen every change up to `applied`. */
  getCursors(applied: number): Float64Array {
    if (!this.#isComplete) return copyCursors(this.#cursors);
    for (let destination = 0; destination < this.#cursors.length; destination++) {
      const first = this.#routes.get(destination)?.deliveries[0];
      const reached = first === undefined ? applied : Math.min(applied, first.change.index - 1);
      this.#advanceCursor(destination, reached);
    }
    return copyCursors(this.#cursors);
  }

  /** Applies the log entry at `index`, which records the progress of the leader's courier. */
  applyCursors(cursors: readonly number[], index: number): void {
    if (index <= this.#epochStart) return;
    const resized = resizeCursors(cursors, this.#cursors.length);
    resized.forEach((cursor, destination) => this.#advanceCursor(destination, cursor));
    for (const route of this.#routes.values()) {
      const cursor = resized[route.destination] ?? 0;
      const { deliveries } = route;
      let covered = 0;
      while ((deliveries[covered]?.change.index ?? Infinity) <= cursor) covered++;
      this.#drop(route, covered);
    }
  }

  schedulePublish(): void {
    this.#publishTimer ??= this.#options.timers.after(PUBLISH_MS, () => {
      this.#publishTimer = undefined;
      if (this.#isActive) this.#options.publish();
    });
  }

  onCommit(request: number): void {
    const pending = this.#inFlight.get(request);
    if (pending === undefined) return;
    this.#inFlight.delete(request);
    const { route, delivery } = pending;
    route.underWay--;
    delivery.isDone = true;
    let done = 0;
    while (route.deliveries[done]?.isDone === true) done++;
    this.#drop(route, done);
    settle(delivery, true);
    this.#options.onDelivered?.(delivery.change.conversation);
    this.schedulePublish();
    this.#send(route);
  }

  /** Schedules a retry. Rejections from a shard are always transient, and duplicate deliveries are harmless. */
  refused(request: number): void {
    const pending = this.#inFlight.get(request);
    if (pending === undefined) return;
    this.#inFlight.delete(request);
    const { route, delivery } = pending;
    route.underWay--;
    delivery.isSent = false;
    route.next = 0;
    route.retry ??= this.#options.timers.after(RETRY_MS, () => {
      route.retry = undefined;
      this.#send(route);
    });
  }

  // ---- internals

  get #cursors(): Float64Array {
    if (this.#stored.length !== this.#shards)
      this.#stored = resizeCursors(this.#stored, this.#shards);
    return this.#stored;
  }

  #getRoute(destination: number): Route {
    let route = this.#routes.get(destination);
    if (route === undefined) {
      invariant(destination < this.#cursors.length, 'courier.destination-known', { destination });
      route = { destination, deliveries: [], next: 0, underWay: 0, retry: undefined };
      this.#routes.set(destination, route);
    }
    return route;
  }

  #findNewest(user: Uint8Array, conversation?: Uint8Array): Delivery | undefined {
    const route = this.#routes.get(this.#options.getShard(user));
    return route?.deliveries.findLast(
      ({ change, isDone }) =>
        !isDone &&
        sameBytes(change.user, user) &&
        (conversation === undefined || sameBytes(change.conversation, conversation)),
    );
  }

  #advanceCursor(destination: number, cursor: number): void {
    if (cursor > (this.#cursors[destination] ?? 0)) this.#cursors[destination] = cursor;
  }

  /** Removes the first `count` deliveries from the queue after they have completed. */
  #drop(route: Route, count: number): void {
    if (count === 0) return;
    const dropped = route.deliveries.splice(0, count);
    route.next = Math.max(0, route.next - count);
    this.#advanceCursor(route.destination, dropped.at(-1)?.change.index ?? 0);
    for (const delivery of dropped) settle(delivery, true);
  }

  #add(change: JournalMembership): Route | undefined {
    const destination = this.#options.getShard(change.user);
    const route = this.#getRoute(destination);
    if (change.index <= (this.#cursors[destination] ?? 0)) return undefined;
    // Changes read from the journal are older than the ones applied since startup, so insert them ahead of those.
    const { deliveries } = route;
    let at = deliveries.length;
    while (at > 0 && (deliveries[at - 1]?.change.index ?? 0) > change.index) at--;
    deliveries.splice(at, 0, { change, isSent: false, isDone: false });
    route.next = Math.min(route.next, at);
    return route;
  }

  #sendAll(): void {
    const routes = [...this.#routes.values()].sort((a, b) => a.destination - b.destination);
    for (const route of routes) this.#send(route);
  }

  #send(route: Route): void {
    if (!this.#isActive || !this.#isComplete) return;
    while (route.next < route.deliveries.length && route.underWay < COURIER_WINDOW) {
      if (route.retry !== undefined) return;
      const delivery = route.deliveries[route.next++];
      if (delivery === undefined || delivery.isSent) continue;
      delivery.isSent = true;
      route.underWay++;
      const request = ++this.#requestId;
      this.#inFlight.set(request, { route, delivery });
      this.#options.submit(
        route.destination,
        encodeMembershipCommand(delivery.change),
        this,
        request,
      );
    }
  }
}

/** Thousands of equal cursors are written as one, which readers extend to all shards, as they do after a split. */
function copyCursors(cursors: Float64Array): Float64Array {
  const isShort = cursors.length > NARROW_SHARDS_MAX && cursors.every((one) => one === cursors[0]);
  return cursors.slice(0, isShort ? 1 : cursors.length);
}

function resizeCursors(cursors: ArrayLike<number>, shards: number): Float64Array {
  if (cursors.length === 1) return new Float64Array(shards).fill(cursors[0] ?? 0);
  return Float64Array.from(resizeIndexes(cursors, { from: cursors.length, to: shards }));
}

function settle(delivery: Delivery, isDelivered: boolean): void {
  const { waiting = [] } = delivery;
  delivery.waiting = [];
  for (const done of waiting) done(isDelivered);
}

function encodeMembershipCommand({
  user,
  conversation,
  joined,
  sequence,
}: JournalMembership): Uint8Array {
  return encodeCommand({
    kind: COMMAND_KIND.accountMembership,
    timeMs: 0,
    key: user,
    caller: NO_ID,
    conversation,
    joined,
    sequence,
  });
}
