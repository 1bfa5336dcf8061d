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
import { untilRoundMs, type Clock, type Timer, type Timers } from '../../core/clock.ts';
import { toParleyError } from '../../core/errors.ts';
import { decodeUuid, encodeUuid, rawIdsIn } from '../../core/ids.ts';
import type { Logger } from '../../core/observe.ts';
import { Tasks } from '../../core/tasks.ts';
import {
  NotHeld,
  RENEW_MS,
  type Consumer,
  type Journal,
  type Positions,
  type ShardChanges,
  type ShardPosition,
} from './contract.ts';

interface FollowerParts {
  /** The name used in logs, such as "sending push notifications". */
  readonly name: string;
  readonly journal: Journal;
  readonly positions: Positions;
  readonly consumer: Consumer;
  readonly clock: Clock;
  readonly timers: Timers;
  readonly log: Logger;
}

/** The result of polling one shard. */
interface Look {
  readonly changes: ShardChanges;
  /** The position after the changes are processed. */
  readonly next: ShardPosition;
  readonly hasMore: boolean;
}

/** The result of polling all shards. */
interface Followed {
  readonly isComplete: boolean;
  readonly hasMore: boolean;
}

/** A request to a shard. */
interface Asked {
  readonly position: ShardPosition | undefined;
  readonly answer: Promise<void>;
  isOver: boolean;
  look: Look | undefined;
}

/** The maximum time that a round waits for a shard to respond. */
const LOOK_MS_MAX = 200;
/** The retry delay after a failure or while this worker does not hold any shards. */
const AGAIN_MS: number = RENEW_MS;
/** Once everything is processed and the journal has been quiet for this long, rounds stop polling the shards. */
const CALM_AFTER_MS = 2_000;
/** Idle shards are still polled at this interval, because a hint may be lost. */
const CALM_LOOK_MS = 30_000;
const CALM_STEP_MS = 250;
/**
 * A log starts with internal entries, such as elections. These entries are not in the journal, which makes the journal
 * appear to have been trimmed.
 */
const LEADING_ENTRIES_MAX = 32;
const NOT_LOOKED: Followed = { isComplete: false, hasMore: false };
/** Higher than any index. A query for changes after it returns the shard's current position. */
const NOW = Number.MAX_SAFE_INTEGER;

export class JournalFollower {
  readonly #parts: FollowerParts;
  readonly #tasks: Tasks;
  readonly #held = new Map<number, ShardPosition | undefined>();
  readonly #asked = new Map<number, Asked>();
  /** The error for each shard that could not be read. */
  readonly #away = new Map<number, string>();
  #renewMs = -Infinity;
  /** When the journal last signaled a change, and when the last poll started. */
  #heardMs = 0;
  #lookedMs = 0;
  #isCalm = false;
  #unlisten: (() => void) | undefined;
  #isStopped = false;
  #wake: () => void = () => undefined;
  /** The last failure, which is logged only once. */
  #trouble = '';

  constructor(parts: FollowerParts) {
    this.#parts = parts;
    this.#tasks = new Tasks({ max: 1, log: parts.log });
  }

  get shards(): readonly number[] {
    return [...this.#held.keys()];
  }

  get isStopped(): boolean {
    return this.#isStopped;
  }

  /** Whether all changes have been processed and the journal has not signaled any new ones. */
  get isCalm(): boolean {
    return this.#isCalm;
  }

  start(): void {
    const { journal, clock } = this.#parts;
    this.#heardMs = clock.monotonicMs();
    this.#unlisten ??= journal.listen?.(() => this.#heard());
    this.#tasks.run(this.#parts.name, () => this.#run());
  }

  async stop(): Promise<void> {
    this.#isStopped = true;
    this.#unlisten?.();
    this.#wake();
    await this.#tasks.stop();
  }

  /** Wakes the consumer only if it is idle. A busy consumer continues on its normal schedule. */
  #heard(): void {
    this.#heardMs = this.#parts.clock.monotonicMs();
    if (!this.#isCalm) return;
    this.#isCalm = false;
    this.#wake();
  }

  async #run(): Promise<void> {
    const { name, positions, log } = this.#parts;
    let isPrepared = false;
    while (!this.#isStopped) {
      let waitMs = AGAIN_MS;
      try {
        if (!isPrepared) await positions.prepare();
        isPrepared = true;
        waitMs = await this.#round();
        const [away] = this.#away.values();
        if (away !== undefined) this.#failed(away);
        else if (this.#trouble !== '') {
          log.info(`${name} resumed`);
          this.#trouble = '';
        }
      } catch (thrown) {
        this.#renewMs = -Infinity;
        this.#isCalm = false;
        if (!(thrown instanceof NotHeld) && !this.#isStopped)
          this.#failed(toParleyError(thrown).message);
      }
      if (waitMs > 0) await this.#pause(waitMs);
    }
    // Skip the release if the database was just unavailable, because it would delay shutdown.
    if (this.#trouble === '') await positions.release().catch(() => undefined);
  }

  #failed(trouble: string): void {
    if (trouble === this.#trouble) return;
    this.#trouble = trouble;
    this.#parts.log.warn(`${this.#parts.name} is delayed; messaging is not affected`, {
      cause: trouble,
    });
  }

  #pause(ms: number): Promise<void> {
    return new Promise((done) => {
      const timer = this.#parts.timers.after(ms, done);
      this.#wake = () => {
        timer.cancel();
        done();
      };
      if (this.#isStopped) this.#wake();
    });
  }

  /** Polls each shard once, unless all are idle. Returns how long to wait before the next round. */
  async #round(): Promise<number> {
    const { consumer, clock } = this.#parts;
    const beganMs = clock.nowMs();
    await this.#hold();
    if (this.#held.size === 0) return AGAIN_MS;
    const isSkipped = this.#isCalm && clock.monotonicMs() - this.#lookedMs < CALM_LOOK_MS;
    const { isComplete, hasMore } = isSkipped ? NOT_LOOKED : await this.#follow();
    if (this.#isStopped) return 0;
    const wasCalm = this.#isCalm;
    const restMs = await consumer.rested(isComplete, beganMs);
    if (hasMore || restMs === 0 || wasCalm !== this.#isCalm) return 0;
    // Keep the next round aligned, even if the consumer subtracted this round's duration from the delay.
    return wasCalm ? untilRoundMs(clock, Math.ceil(restMs / CALM_STEP_MS) * CALM_STEP_MS) : restMs;
  }

  async #follow(): Promise<Followed> {
    this.#isCalm = false;
    this.#lookedMs = this.#parts.clock.monotonicMs();
    // A response from an earlier round may predate the last hint.
    const isFresh = this.#asked.size === 0;
    const looks = await this.#look();
    const failed = await this.#take(looks);
    const hasMore = looks.some((one) => one.hasMore);
    const isComplete = looks.length === this.#held.size && failed.size === 0 && !hasMore;
    this.#isCalm =
      this.#unlisten !== undefined &&
      isFresh &&
      isComplete &&
      looks.every(({ changes }) => changes.conversations.length === 0) &&
      this.#lookedMs - this.#heardMs >= CALM_AFTER_MS;
    return { isComplete, hasMore };
  }

  async #hold(): Promise<void> {
    const { positions, clock } = this.#parts;
    const nowMs = clock.monotonicMs();
    // Idle rounds run at aligned times, so one may come slightly early.
    if (nowMs - this.#renewMs < RENEW_MS - (this.#isCalm ? CALM_STEP_MS / 2 : 0)) return;
    if (this.#isCalm && (await positions.holdAsBefore?.()) === true) {
      this.#renewMs = nowMs;
      return;
    }
    // This may yield different shards or positions.
    this.#isCalm = false;
    const held = await positions.hold();
    const before = new Map(this.#held);
    this.#held.clear();
    for (const each of held) {
      const shard = typeof each === 'number' ? each : each.shard;
      const stored = typeof each === 'number' ? undefined : each;
      const known = before.get(shard);
      // A position is not saved if there was nothing to process, so the local position may be ahead.
      const isFurther =
        known !== undefined &&
        stored !== undefined &&
        known.epoch === stored.epoch &&
        known.isWhole &&
        stored.isWhole &&
        known.position > stored.position;
      this.#held.set(shard, isFurther ? known : stored);
    }
    this.#renewMs = nowMs;
  }

  /** A leaderless shard is slow to respond. The other shards do not wait for it, and its response is processed in a later round. */
  async #look(): Promise<readonly Look[]> {
    for (const [shard, position] of this.#held) {
      if (this.#asked.has(shard)) continue;
      const answer = this.#lookAt(shard, position).then(
        (look) => {
          this.#away.delete(shard);
          Object.assign(asked, { look, isOver: true });
        },
        (thrown: unknown) => {
          this.#away.set(shard, toParleyError(thrown).message);
          asked.isOver = true;
        },
      );
      const asked: Asked = { position, answer, isOver: false, look: undefined };
      this.#asked.set(shard, asked);
    }
    let late: Timer | undefined;
    const isLate = new Promise<void>((done) => {
      late = this.#parts.timers.after(LOOK_MS_MAX, done);
    });
    await Promise.race([
      Promise.all([...this.#asked.values()].map(({ answer }) => answer)),
      isLate,
    ]);
    late?.cancel();
    const looks: Look[] = [];
    for (const [shard, { isOver, position, look }] of this.#asked) {
      if (!isOver) continue;
      this.#asked.delete(shard);
      // Another worker may have held the shard in the meantime.
      if (look !== undefined && this.#held.has(shard) && this.#held.get(shard) === position)
        looks.push(look);
    }
    return looks;
  }

  async #lookAt(shard: number, position: ShardPosition | undefined): Promise<Look | undefined> {
    const { consumer, journal } = this.#parts;
    const walks = consumer.begins === 'all';
    if (walks && position?.isWhole !== true) return this.#walk(shard, position);
    if (position === undefined)
      return consumer.replaysShortJournal === true ? this.#replay(shard) : this.#begin(shard);
    const found = await journal.changes(shard, position.position);
    if (found.epoch !== position.epoch) return this.#void(shard);
    const { through, trimmed, hasMore, firstRows } = found;
    if (trimmed && !walks) return this.#begin(shard);
    if (trimmed) {
      const next = { ...position, walked: undefined, isWhole: false };
      return { changes: noChanges(next), next, hasMore: true };
    }
    const { epoch } = position;
    const conversations = rawIdsIn(found.conversations);
    const changes = { shard, epoch, since: position.position, conversations, firstRows };
    return { changes, next: { ...position, position: through }, hasMore };
  }

  /** Returns the initial position for a consumer that starts with new changes. */
  async #begin(shard: number): Promise<Look> {
    const { epoch, through } = await this.#parts.journal.changes(shard, NOW);
    const next = { shard, epoch, position: through, walked: undefined, isWhole: true };
    return { changes: noChanges(next), next, hasMore: false };
  }

  async #replay(shard: number): Promise<Look> {
    const { journal } = this.#parts;
    let since = 0;
    let found = await journal.changes(shard, since);
    while (found.trimmed && since < LEADING_ENTRIES_MAX)
      found = await journal.changes(shard, ++since);
    if (found.trimmed || found.hasMore) return this.#begin(shard);
    const { epoch, through, firstRows } = found;
    const changes = {
      shard,
      epoch,
      since,
      conversations: rawIdsIn(found.conversations),
      firstRows,
    };
    const next = { shard, epoch, position: through, walked: undefined, isWhole: true };
    return { changes, next, hasMore: false };
  }

  async #void(shard: number): Promise<Look | undefined> {
    const { consumer } = this.#parts;
    await consumer.isVoid(shard);
    if (consumer.begins === 'new') return this.#begin(shard);
    // Reload the positions to find out where the consumer restarts.
    this.#renewMs = -Infinity;
    return undefined;
  }

  /** Returns the next conversations of the initial scan, in ID order. */
  async #walk(shard: number, before: ShardPosition | undefined): Promise<Look | undefined> {
    const { walked } = before ?? {};
    const after = walked === undefined ? undefined : decodeUuid(walked);
    const found = await this.#parts.journal.stored(shard, after ?? new Uint8Array(0));
    const { epoch, through } = found;
    if (before !== undefined && before.epoch !== epoch) return this.#void(shard);
    const conversations = rawIdsIn(found.conversations);
    const last = conversations.at(-1);
    const next = {
      shard,
      epoch,
      // A new leader may have stored less data than the previous leader, so its listing may cover less.
      position: after === undefined ? through : Math.min(through, before?.position ?? through),
      walked: last === undefined ? walked : encodeUuid(last),
      isWhole: last === undefined,
    };
    const changes = { shard, epoch, since: 0, conversations, firstRows: [] };
    return { changes, next, hasMore: true };
  }

  async #take(looks: readonly Look[]): Promise<ReadonlySet<number>> {
    const { consumer, positions } = this.#parts;
    const changed = looks
      .map(({ changes }) => changes)
      .filter((one) => one.conversations.length > 0);
    const keeping = this.#parts.timers.every(RENEW_MS, () => {
      positions.keep?.().catch(() => undefined);
    });
    const failed = await (changed.length === 0
      ? Promise.resolve(new Set<number>())
      : consumer.take(changed)
    ).finally(() => keeping.cancel());
    // Interrupted work must not advance a position.
    if (this.#isStopped) throw new NotHeld('the server is stopping');
    const taken = looks.filter(({ changes }) => !failed.has(changes.shard));
    // Skip saving a position if nothing changed.
    const moved = taken.filter(
      ({ changes, next }) =>
        changes.conversations.length > 0 || isStep(this.#held.get(next.shard), next),
    );
    if (moved.length > 0) await positions.save(moved.map(({ next }) => next));
    for (const { next } of taken) this.#held.set(next.shard, next);
    return failed;
  }
}

/** Whether anything other than the index has changed. */
function isStep(before: ShardPosition | undefined, next: ShardPosition): boolean {
  return (
    before?.epoch !== next.epoch || before.isWhole !== next.isWhole || before.walked !== next.walked
  );
}

function noChanges({ shard, epoch, position: since }: ShardPosition): ShardChanges {
  return { shard, epoch, since, conversations: [], firstRows: [] };
}
