import type { DescMethod } from '@bufbuild/protobuf';
import {
  type Assignment,
  type ReadTopicResponse,
  type RenewTopicResponse,
  type TopicEvent,
  TopicsService,
} from '../../../proto/gen/parley/events/v1/events_pb.ts';
import { ParleyError } from './errors.ts';
import { EventRunner } from './event-runner.ts';
import type { Output } from './messages.ts';
import { PROGRESS_TIMEOUT_MS } from './progress.ts';
import { callOnce, callWithRetries, getDelayMs, type ParleyOptions, sleep } from './retries.ts';
import { type UncommittedPage, UncommittedPages } from './uncommitted-pages.ts';

export type ParleyEvent = Output<TopicEvent>;

export interface ConsumeOptions {
  /** A topic such as `message-events`. */
  readonly topic: string;
  /** The name under which the server stores your position: 1 to 50 characters from a-z 0-9 . _ -. */
  readonly group: string;
  /** Starts a new group at the oldest retained event, instead of the next new event. */
  readonly from?: 'earliest' | undefined;
  /** A unique name for each process that shares the group. */
  readonly member?: string | undefined;
  /** A member loses its share if it neither finishes an event nor streams a token for this long. The default is 60,000. */
  readonly progressTimeoutMs?: number | undefined;
  /** How many conversations (event keys) are handled at once, each in order. The default is 1. */
  readonly concurrency?: number | undefined;
  /** Receives an event whose last attempt has failed. The consumer then continues, unless this function throws. */
  readonly onFailure?: ((event: ParleyEvent, error: unknown) => unknown) | undefined;
  /** The number of attempts for each event. The default is 5 with `onFailure`, and otherwise 1. */
  readonly maxAttempts?: number | undefined;
  /** Reading pauses at this many uncommitted events, which a crash would deliver again. The default is 100,000. */
  readonly maxUncommitted?: number | undefined;
  /** Stops the consumer after its running handlers have finished. A serial consumer finishes its page. */
  readonly signal?: AbortSignal | undefined;
}

interface Origin {
  readonly page: UncommittedPage;
  /** Unknown to a serial consumer, which receives no assignment. */
  readonly shard: number | undefined;
}

/** A silent server is noticed only after this wait. */
const WAIT_MS = 5_000;
const READ_TIMEOUT_MS = 35_000;
const COMMIT_TIMEOUT_MS = 15_000;
const RENEW_MS = 1_000;
/** A member starts no handler if its assignment is older than this, because a lease lasts seven seconds. */
const ASSIGNMENT_MS = 5_000;
/** How long a running handler can delay the handover of its shard. */
const HANDOVER_MS = 30_000;
const ATTEMPTS = 5;
const UNCOMMITTED_MAX = 100_000;
const { read, commit, renew } = TopicsService.method;

export class EventConsumer {
  readonly #client: ParleyOptions;
  readonly #subscription: Pick<ConsumeOptions, 'topic' | 'group' | 'from' | 'member'>;
  readonly #signal: AbortSignal | undefined;
  /** A serial consumer keeps the order of each page, and commits the page before it reads another. */
  readonly #isSerial: boolean;
  readonly #maxUncommitted: number;
  readonly #runner: EventRunner<ParleyEvent, Origin>;
  readonly #pages = new UncommittedPages();
  readonly #stopped = new AbortController();
  readonly #waiters: (() => void)[] = [];
  #assignment: Output<Assignment> | undefined;
  #assignedMs = 0;
  #isPaused = false;
  #isCheckDue = false;
  #failure: { readonly error: unknown } | undefined;

  constructor(
    client: ParleyOptions,
    options: ConsumeOptions,
    handleEvent: (event: ParleyEvent) => unknown,
  ) {
    const {
      signal,
      progressTimeoutMs = PROGRESS_TIMEOUT_MS,
      concurrency = 1,
      onFailure,
      maxAttempts = onFailure ? ATTEMPTS : 1,
      maxUncommitted = UNCOMMITTED_MAX,
      ...subscription
    } = options;
    if (!(progressTimeoutMs >= 1_000 && progressTimeoutMs <= 3_600_000))
      throw new ParleyError('BAD_OPTION', 'progressTimeoutMs must be from 1000 to 3600000');
    for (const [name, value] of Object.entries({ concurrency, maxAttempts, maxUncommitted }))
      if (!(Number.isInteger(value) && value >= 1))
        throw new ParleyError('BAD_OPTION', `${name} must be a whole number of at least 1`);
    this.#client = client;
    this.#subscription = subscription;
    this.#signal = signal;
    this.#isSerial = concurrency === 1 && maxAttempts === 1;
    this.#maxUncommitted = this.#isSerial ? 1 : maxUncommitted;
    this.#runner = new EventRunner({
      ...{ concurrency, maxAttempts, progressTimeoutMs, handleEvent, onFailure },
      onRetry: client.onRetry,
      canStart: () =>
        !subscription.member ||
        !this.#assignment ||
        performance.now() - this.#assignedMs < ASSIGNMENT_MS,
      onEnd: ({ page, shard }, isDone) => {
        if (isDone) this.#pages.finishEvent(page);
        else if (shard !== undefined && !this.#stopped.signal.aborted)
          this.#pages.dropEvent(page, shard);
      },
      onFatal: this.#fail,
      onChange: this.#notify,
    });
  }

  async run(): Promise<void> {
    if (this.#signal?.aborted) return;
    this.#signal?.addEventListener('abort', this.#stop);
    const renewals = setInterval(() => this.#renew(), RENEW_MS);
    await Promise.all([this.#readPages().catch(this.#fail), this.#commitPages().catch(this.#fail)]);
    while (!this.#runner.isIdle) await this.#waitForChange();
    clearInterval(renewals);
    this.#signal?.removeEventListener('abort', this.#stop);
    if (this.#failure !== undefined) throw this.#failure.error;
  }

  async #readPages(): Promise<void> {
    const { signal } = this.#stopped;
    for (let after = ''; !signal.aborted;) {
      const isFull = this.#pages.eventCount >= this.#maxUncommitted;
      this.#isPaused = isFull || !this.#runner.hasRoom;
      if (this.#isPaused) {
        this.#runner.failBlockingEvent(({ page }) => isFull && page === this.#pages.oldest);
        await (this.#isCheckDue ? this.#checkAssignment() : this.#waitForChange());
        continue;
      }
      // The group's own position may be further, if another member has handled this member's share meanwhile.
      if (this.#pages.eventCount === 0) after = '';
      const response = await this.#read(after);
      if (response === undefined || signal.aborted) return;
      const { events, position, assignment } = response;
      if (assignment !== undefined && !this.#applyAssignment(assignment)) continue;
      after = position;
      if (events.length === 0) continue;
      const page = this.#pages.add(position, events.length);
      for (const [i, event] of events.entries())
        this.#runner.add(this.#isSerial ? '' : event.key, event, {
          page,
          shard: assignment?.eventShards[i],
        });
    }
  }

  async #read(after: string): Promise<Output<ReadTopicResponse> | undefined> {
    const readAhead = this.#isSerial ? undefined : this.#describeReadAhead();
    const request = { ...this.#subscription, after, waitMs: WAIT_MS, readAhead };
    const options = { timeoutMs: READ_TIMEOUT_MS, signal: this.#stopped.signal };
    return (await this.#call(read, request, options)) as Output<ReadTopicResponse> | undefined;
  }

  #describeReadAhead(): object {
    const { shardCount, shards } = this.#assignment ?? {};
    const unfinished = this.#subscription.member ? this.#runner.listUnfinished(HANDOVER_MS) : [];
    const busyShards = [...new Set(unfinished.flatMap(({ shard }) => shard ?? []))];
    return { shardCount, shards, busyShards };
  }

  /** Takes the place of a read while reading is paused. It never overlaps a read, whose events it could not report as busy. */
  async #checkAssignment(): Promise<void> {
    this.#isCheckDue = false;
    const { topic, group } = this.#subscription;
    // A stalled member lets its lease expire once it has nothing else to do, but must still learn of a seek.
    const isStuck = this.#runner.isStalled && !this.#runner.isWaitingToStart;
    const member = isStuck ? undefined : this.#subscription.member;
    const request = { topic, group, member, readAhead: this.#describeReadAhead() };
    const response = await callOnce(this.#client, renew, request).catch(() => ({}));
    const { assignment } = response as Output<RenewTopicResponse>;
    if (assignment === undefined || this.#assignment === undefined) return;
    if (!member && assignment.seeks <= this.#assignment.seeks) return;
    // Only a read adds shards, because `after` may be past the dropped events of a regained shard.
    const known = new Set(this.#assignment.shards);
    this.#applyAssignment({
      ...assignment,
      shards: assignment.shards.filter((shard) => known.has(shard)),
    });
  }

  /** Drops the events that this consumer must no longer handle. Returns false if it must read again from the commit. */
  #applyAssignment(assignment: Output<Assignment>): boolean {
    const previous = this.#assignment ?? assignment;
    this.#assignment = assignment;
    this.#assignedMs = performance.now();
    // A split moves conversations to other shards.
    const isSplit = !!this.#subscription.member && assignment.shardCount !== previous.shardCount;
    const isReset = isSplit || assignment.seeks > previous.seeks;
    if (isReset) this.#pages.clear();
    const lost = new Set<number | undefined>(previous.shards);
    for (const shard of assignment.shards) lost.delete(shard);
    if (isReset || lost.size > 0) this.#runner.drop(({ shard }) => isReset || lost.has(shard));
    this.#runner.fillSlots();
    return !isReset;
  }

  async #commitPages(): Promise<void> {
    const { topic, group } = this.#subscription;
    for (;;) {
      const page = this.#pages.finished;
      if (page !== undefined) {
        const request = {
          topic,
          group,
          position: page.position,
          skippedShards: [...page.skippedShards],
        };
        await this.#call(commit, request, { timeoutMs: COMMIT_TIMEOUT_MS });
        this.#pages.recordCommit(page);
        this.#notify();
      } else if (this.#stopped.signal.aborted && this.#runner.isIdle) return;
      else await this.#waitForChange();
    }
  }

  /** Reads also keep the share, so one stalled handler costs it only when the consumer has no room for more events. */
  #renew(): void {
    const { topic, group, member } = this.#subscription;
    this.#isCheckDue =
      this.#isPaused && this.#assignment !== undefined && !this.#stopped.signal.aborted;
    if (this.#isCheckDue) return this.#notify();
    const isBusy = this.#pages.eventCount > 0 || !this.#runner.isIdle;
    // If renewals fail, another member receives the events too.
    if (member && isBusy && !this.#runner.isStalled)
      callOnce(this.#client, renew, { topic, group, member }).catch(() => undefined);
  }

  /** Retries through an outage of any length. Returns undefined if the consumer stops first. */
  async #call(
    method: DescMethod,
    request: object,
    options: { readonly timeoutMs: number; readonly signal?: AbortSignal },
  ): Promise<object | undefined> {
    const { signal } = this.#stopped;
    do {
      try {
        return await callWithRetries(this.#client, method, request, options);
      } catch (error) {
        if (signal.aborted && error === signal.reason) break;
        if (!(error instanceof ParleyError && error.retryable)) throw error;
        this.#client.onRetry?.(error);
        await sleep(getDelayMs(error, Infinity), signal);
      }
    } while (!signal.aborted);
    return undefined;
  }

  #waitForChange(): Promise<void> {
    return new Promise((resolve) => this.#waiters.push(resolve));
  }

  readonly #notify = (): void => {
    for (const resolve of this.#waiters.splice(0)) resolve();
  };

  readonly #stop = (): void => {
    this.#stopped.abort();
    if (!this.#isSerial || this.#failure !== undefined) this.#runner.drop(() => true);
    this.#notify();
  };

  readonly #fail = (error: unknown): void => {
    this.#failure ??= { error };
    this.#stop();
  };
}
