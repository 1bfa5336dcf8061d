/**
 * Follows the journals of the shards that this worker holds, and passes their changes to a consumer. A position
 * advances only after the consumer has processed everything before it, so a crash may cause duplicate deliveries but
 * never loses changes.
 *
 * Idle shards are polled infrequently, and the journal signals when they become active again.
 *
 * Nothing is buffered here while the database is unavailable. Missed changes are read from the broker once the database
 * recovers.
 */
import { msUntilNextPeriod, type Clock, type Timer, type Timers } from '../../core/clock.ts';
import { toParleyError } from '../../core/errors.ts';
import { decodeUuid, encodeUuid, splitRawIds } from '../../core/ids.ts';
import type { Logger } from '../../core/monitoring/observe.ts';
import { renewWhile, LeaseLostError } from '../jobs/lease.ts';
import { describeJobError, Job, HANG, STEP_MS_MAX, type JobKind } from '../jobs/job.ts';
import {
  RENEW_MS,
  type Consumer,
  type Journal,
  type PositionStore,
  type ShardChanges,
  type ShardPosition,
  type ShardFailures,
} from './contract.ts';

interface FollowerOptions extends JobKind {
  readonly journal: Journal;
  readonly positions: PositionStore;
  readonly consumer: Consumer;
  readonly clock: Clock;
  readonly timers: Timers;
  readonly log: Logger;
}

/** The result of polling one shard. */
interface PollResult {
  readonly changes: ShardChanges;
  /** The position after the changes are processed. */
  readonly next: ShardPosition;
  readonly hasMore: boolean;
}

/** The result of polling all shards. */
interface RoundResult {
  readonly isComplete: boolean;
  readonly hasMore: boolean;
}

/** A request to a shard. */
interface ShardRequest {
  readonly position: ShardPosition | undefined;
  readonly answer: Promise<void>;
  readonly startMs: number;
  isOver: boolean;
  look: PollResult | undefined;
}

/** The maximum time that a round waits for a shard to respond. */
const POLL_WAIT_MS_MAX = 200;
/**
 * A worker with very many shards waits and rests for this long per shard. Its rounds would otherwise never be complete,
 * so it would never become idle, and its polls would saturate the store.
 */
const SHARD_POLL_MS = 0.5;
/** The longest wait after a failure, and the wait while this worker does not hold any shards. */
const AGAIN_MS: number = RENEW_MS;
/** Regular polling stops once everything has been processed and the journal has been idle for this long. */
const CALM_AFTER_MS = 2_000;
/** Idle shards are still polled at this interval, because a hint may be lost. */
const IDLE_POLL_MS = 30_000;
/** An idle worker that is alone has nobody to take over from, so it only has to keep its leases from expiring. */
const ALONE_RENEW_MS = 2 * RENEW_MS;
const CALM_STEP_MS = 250;
/**
 * A log starts with internal entries, such as elections. These entries are not in the journal, which makes the journal
 * appear to have been trimmed.
 */
const LEADING_ENTRIES_MAX = 32;
const NOT_POLLED: RoundResult = { isComplete: false, hasMore: false };
/** A value higher than any real index. Querying for changes after it returns the shard's current position. */
const NOW = Number.MAX_SAFE_INTEGER;

export class JournalFollower extends Job {
  readonly #options: FollowerOptions;
  readonly #held = new Map<number, ShardPosition | undefined>();
  /** Positions that have advanced since they were last saved. */
  readonly #unsaved = new Map<number, ShardPosition>();
  readonly #requests = new Map<number, ShardRequest>();
  /** The shards of a batch that the consumer rejected, each with the time at which it is retried alone. */
  readonly #isolated = new Map<number, number>();
  #renewMs = -Infinity;
  /** When the journal last signaled a change, and when the last poll started. */
  #lastHintMs = 0;
  #lastPollMs = 0;
  #isIdle = false;
  #unsubscribe: (() => void) | undefined;
  #isPrepared = false;
  /** False while the database may be unavailable, because an attempt to release the shards would delay shutdown. */
  #mayRelease = false;

  constructor(options: FollowerOptions) {
    super({ ...options, retryMsMax: AGAIN_MS, run: () => this.#runTurn() });
    this.#options = options;
  }

  get shards(): readonly number[] {
    return [...this.#held.keys()];
  }

  /** Whether all changes have been processed and the journal has not signaled any new ones. */
  get isCalm(): boolean {
    return this.#isIdle;
  }

  override start(): void {
    const { journal, clock } = this.#options;
    this.#lastHintMs = clock.monotonicMs();
    this.#unsubscribe ??= journal.listen?.(() => this.#onHint());
    super.start();
  }

  override async stop(): Promise<void> {
    this.#unsubscribe?.();
    await super.stop();
    if (!this.#mayRelease) return;
    this.#mayRelease = false;
    await this.#savePositions().catch(() => undefined);
    await this.#options.positions.release().catch(() => undefined);
  }

  /** Ends the pause of an idle follower, so that the consumer's `onRoundEnd` runs now. */
  wakeIfIdle(): void {
    if (this.#isIdle) this.wake();
  }

  /** Wakes the consumer only if it is idle. A busy consumer continues on its normal schedule. */
  #onHint(): void {
    this.#lastHintMs = this.#options.clock.monotonicMs();
    if (!this.#isIdle) return;
    this.#isIdle = false;
    this.wake();
  }

  async #runTurn(): Promise<number> {
    try {
      if (!this.#isPrepared) await this.#options.positions.prepare();
      this.#isPrepared = true;
      return await this.#runRound();
    } catch (thrown) {
      this.#renewMs = -Infinity;
      this.#isIdle = false;
      if (thrown instanceof LeaseLostError || this.isStopped) return AGAIN_MS;
      this.#mayRelease = false;
      throw thrown;
    }
  }

  /** Polls each shard once, unless all are idle. Returns how long to wait before the next round. */
  async #runRound(): Promise<number> {
    const { consumer, clock } = this.#options;
    const beganMs = clock.nowMs();
    await this.#renewLeases();
    if (this.#held.size === 0) return AGAIN_MS;
    const isSkipped = this.#isIdle && clock.monotonicMs() - this.#lastPollMs < IDLE_POLL_MS;
    const { isComplete, hasMore } = isSkipped ? NOT_POLLED : await this.#follow();
    if (this.isStopped) return 0;
    const wasCalm = this.#isIdle;
    const restMs = await consumer.onRoundEnd(isComplete, beganMs);
    if (hasMore || restMs === 0 || wasCalm !== this.#isIdle) return 0;
    // Keep the next round aligned with the other timers, even if the consumer subtracted this round's duration from the
    // delay.
    return wasCalm
      ? msUntilNextPeriod(clock, Math.ceil(restMs / CALM_STEP_MS) * CALM_STEP_MS)
      : Math.max(restMs, this.#held.size * SHARD_POLL_MS);
  }

  async #follow(): Promise<RoundResult> {
    this.#isIdle = false;
    this.#lastPollMs = this.#options.clock.monotonicMs();
    // A response from an earlier round may predate the last hint.
    const isFresh = this.#requests.size === 0;
    const results = await this.#pollShards();
    const failed = await this.#deliver(results);
    for (const [shard, cause] of failed) this.fail(nameShard(shard), cause);
    const taken = results.filter(({ next }) => !failed.has(next.shard));
    if (this.isFailing) for (const { next } of taken) this.succeed(nameShard(next.shard));
    // Counting a failed shard here would repeat its page without a pause.
    const hasMore = taken.some((one) => one.hasMore);
    const isComplete = taken.length === this.#held.size && !hasMore;
    this.#isIdle =
      this.#unsubscribe !== undefined &&
      isFresh &&
      isComplete &&
      results.every(({ changes }) => !this.#hasWork(changes)) &&
      this.#lastPollMs - this.#lastHintMs >= CALM_AFTER_MS;
    return { isComplete, hasMore };
  }

  #hasWork({ shard, conversations }: ShardChanges): boolean {
    return (
      conversations.length > 0 || this.#options.consumer.getDeferredSince?.(shard) !== undefined
    );
  }

  async #renewLeases(): Promise<void> {
    const { positions, clock } = this.#options;
    const nowMs = clock.monotonicMs();
    const busyMs = positions.getRenewMs?.() ?? RENEW_MS;
    const idleMs = positions.isAlone?.() === true ? ALONE_RENEW_MS : busyMs;
    // Idle rounds are aligned with the other timers, so a round may start slightly early.
    if (nowMs - this.#renewMs < (this.#isIdle ? idleMs - CALM_STEP_MS / 2 : busyMs)) return;
    await this.#savePositions();
    const mustReload = this.#renewMs === -Infinity;
    if (!mustReload && (await positions.renewIfSettled?.()) === true) {
      this.#renewMs = nowMs;
      return;
    }
    // `acquire` may return different shards or positions.
    this.#isIdle = false;
    const held = await positions.acquire();
    const before = new Map(this.#held);
    this.#held.clear();
    this.#mayRelease = true;
    for (const each of held) {
      const shard = typeof each === 'number' ? each : each.shard;
      const stored = typeof each === 'number' ? undefined : each;
      const known = before.get(shard);
      // Positions are not saved when there is nothing to process, so the local position may be ahead of the stored one.
      const isFurther =
        known !== undefined &&
        stored !== undefined &&
        known.epoch === stored.epoch &&
        known.isWhole &&
        stored.isWhole &&
        stored.isRewound !== true &&
        known.position > stored.position;
      this.#held.set(shard, isFurther ? known : stored);
    }
    for (const shard of before.keys()) if (!this.#held.has(shard)) this.succeed(nameShard(shard));
    this.#options.consumer.onAcquire?.(this.shards);
    if (held.length === 0) this.clearFailures(() => true);
    this.#renewMs = nowMs;
  }

  /**
   * A shard without a leader is slow to respond. The round does not wait for it, and its response is processed in a
   * later round.
   */
  async #pollShards(): Promise<readonly PollResult[]> {
    const startMs = this.#options.clock.monotonicMs();
    for (const [shard, position] of this.#held) {
      const pending = this.#requests.get(shard);
      if (pending && startMs - pending.startMs > STEP_MS_MAX) this.fail(nameShard(shard), HANG);
      if (pending || startMs < (this.#isolated.get(shard) ?? -Infinity)) continue;
      const answer = this.#pollShard(shard, position).then(
        (result) => void Object.assign(request, { look: result, isOver: true }),
        (thrown: unknown) => {
          if (this.#held.has(shard)) this.fail(nameShard(shard), describeJobError(thrown));
          request.isOver = true;
        },
      );
      const request: ShardRequest = { position, answer, startMs, isOver: false, look: undefined };
      this.#requests.set(shard, request);
    }
    let late: Timer | undefined;
    const isLate = new Promise<void>((done) => {
      const waitMs = Math.max(POLL_WAIT_MS_MAX, this.#held.size * SHARD_POLL_MS);
      late = this.#options.timers.after(waitMs, done);
    });
    await Promise.race([
      Promise.all([...this.#requests.values()].map(({ answer }) => answer)),
      isLate,
    ]);
    late?.cancel();
    const results: PollResult[] = [];
    for (const [shard, { isOver, position, look: result }] of this.#requests) {
      if (!isOver) continue;
      this.#requests.delete(shard);
      // Another worker may have held the shard in the meantime.
      if (result !== undefined && this.#held.has(shard) && this.#held.get(shard) === position)
        results.push(result);
    }
    return results;
  }

  async #pollShard(
    shard: number,
    position: ShardPosition | undefined,
  ): Promise<PollResult | undefined> {
    const { consumer, journal } = this.#options;
    const walks = consumer.begins === 'all';
    if (walks && position?.isWhole !== true) return this.#scan(shard, position);
    if (position === undefined)
      return consumer.replaysShortJournal === true ? this.#replay(shard) : this.#startAtEnd(shard);
    const found = await journal.readChanges(shard, position.position);
    if (found.epoch !== position.epoch) return this.#resetShard(shard);
    const { through, trimmed, hasMore, firstRows, heads, firstKept } = found;
    if (trimmed && !walks) {
      // A position from before the shard's first flush can lie among the leading entries.
      const result =
        position.position < LEADING_ENTRIES_MAX
          ? await this.#pollShard(shard, { ...position, position: position.position + 1 })
          : await this.#startAtEnd(shard);
      if (position === this.#held.get(shard)) await consumer.onChangesSkipped?.();
      return result;
    }
    if (trimmed) {
      const next = { ...position, walked: undefined, isWhole: false };
      return { changes: emptyChanges(next), next, hasMore: true };
    }
    const { epoch } = position;
    const conversations = splitRawIds(found.conversations);
    const changes = {
      shard,
      epoch,
      since: position.position,
      conversations,
      firstRows,
      heads,
      firstKept,
    };
    return { changes, next: { ...position, position: through }, hasMore };
  }

  /** Returns the initial position for a consumer that starts with new changes. */
  async #startAtEnd(shard: number): Promise<PollResult> {
    const { epoch, through } = await this.#options.journal.readChanges(shard, NOW);
    const next = { shard, epoch, position: through, walked: undefined, isWhole: true };
    return { changes: emptyChanges(next), next, hasMore: false };
  }

  async #replay(shard: number): Promise<PollResult> {
    const { journal } = this.#options;
    let since = 0;
    let found = await journal.readChanges(shard, since);
    while (found.trimmed && since < LEADING_ENTRIES_MAX)
      found = await journal.readChanges(shard, ++since);
    if (found.trimmed || found.hasMore) return this.#startAtEnd(shard);
    const { epoch, through, firstRows } = found;
    const changes = {
      shard,
      epoch,
      since,
      conversations: splitRawIds(found.conversations),
      firstRows,
    };
    const next = { shard, epoch, position: through, walked: undefined, isWhole: true };
    return { changes, next, hasMore: false };
  }

  async #resetShard(shard: number): Promise<PollResult | undefined> {
    const { consumer } = this.#options;
    this.#unsaved.delete(shard);
    await consumer.onEpochChange(shard);
    if (consumer.begins === 'new') return this.#startAtEnd(shard);
    // Reload the positions to find out where the consumer should restart.
    this.#renewMs = -Infinity;
    return undefined;
  }

  /** Returns the next batch of conversations in the initial scan, in ID order. */
  async #scan(shard: number, before: ShardPosition | undefined): Promise<PollResult | undefined> {
    const { walked } = before ?? {};
    const after = walked === undefined ? undefined : decodeUuid(walked);
    const found = await this.#options.journal.stored(shard, after ?? new Uint8Array(0));
    const { epoch, through } = found;
    if (before !== undefined && before.epoch !== epoch) return this.#resetShard(shard);
    const conversations = splitRawIds(found.conversations);
    const last = conversations.at(-1);
    const next = {
      shard,
      epoch,
      // A new leader may have stored less data than the previous one, so its listing may only be complete up to an
      // earlier index.
      position: after === undefined ? through : Math.min(through, before?.position ?? through),
      walked: last === undefined ? walked : encodeUuid(last),
      isWhole: last === undefined,
    };
    const changes = { shard, epoch, since: 0, conversations, firstRows: [] };
    return { changes, next, hasMore: true };
  }

  async #deliver(results: readonly PollResult[]): Promise<ShardFailures> {
    const { consumer, positions, timers } = this.#options;
    const changed = results.map(({ changes }) => changes).filter((one) => this.#hasWork(one));
    const renew = async (): Promise<void> => positions.renew?.();
    const failed =
      changed.length === 0
        ? new Map<number, string>()
        : await renewWhile(timers, RENEW_MS, renew, () => this.#process(changed));
    // Interrupted work must not advance a position.
    if (this.isStopped) throw new LeaseLostError('the server is stopping');
    const taken = results.filter(({ changes }) => !failed.has(changes.shard));
    let mustSave = consumer.isIdempotent !== true;
    for (const { changes, next } of taken) {
      const isNewState = hasStateChanged(this.#held.get(next.shard), next);
      const position = Math.min(next.position, consumer.getDeferredSince?.(next.shard) ?? Infinity);
      if (isNewState || changed.includes(changes))
        this.#unsaved.set(next.shard, { ...next, position });
      mustSave ||= isNewState;
    }
    if (mustSave) await this.#savePositions();
    for (const { next } of taken) this.#held.set(next.shard, next);
    return failed;
  }

  /** An unexpected error may come from one conversation, which must not block the other shards. */
  async #process(changed: readonly ShardChanges[]): Promise<ShardFailures> {
    const { consumer, clock } = this.#options;
    const failed = new Map<number, string>();
    const batches = changed.filter(({ shard }) => this.#isolated.has(shard)).map((one) => [one]);
    batches.push(changed.filter(({ shard }) => !this.#isolated.has(shard)));
    for (const batch of batches) {
      if (batch.length === 0 || this.isStopped) continue;
      try {
        for (const [shard, cause] of await consumer.process(batch)) failed.set(shard, cause);
        for (const { shard } of batch) this.#isolated.delete(shard);
      } catch (thrown) {
        const { reason } = toParleyError(thrown);
        if (thrown instanceof LeaseLostError || reason !== 'INVARIANT') throw thrown;
        this.#renewMs = -Infinity;
        for (const { shard } of batch) {
          failed.set(shard, describeJobError(thrown));
          this.#isolated.set(shard, clock.monotonicMs() + AGAIN_MS);
        }
      }
    }
    return failed;
  }

  /** A failed save is not retried. The stored positions stay behind, which at worst repeats work. */
  async #savePositions(): Promise<void> {
    const unsaved = [...this.#unsaved.values()];
    this.#unsaved.clear();
    if (unsaved.length > 0) await this.#options.positions.save(unsaved);
  }
}

function nameShard(shard: number): string {
  return `shard ${shard}`;
}

/** Whether anything other than the index has changed. */
function hasStateChanged(before: ShardPosition | undefined, next: ShardPosition): boolean {
  return (
    before?.epoch !== next.epoch || before.isWhole !== next.isWhole || before.walked !== next.walked
  );
}

function emptyChanges({ shard, epoch, position: since }: ShardPosition): ShardChanges {
  return { shard, epoch, since, conversations: [], firstRows: [] };
}
