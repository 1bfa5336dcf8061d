/**
 * The feed for one gateway. For each shard, it is either live, paused at a cursor, or has a gap. A feed pauses when the
 * Link is full or the gateway resumes from an earlier position, and then catches up from the shard's history. If that
 * is impossible, or the gateway does not resume feeds, the gateway receives `resync`, and its clients catch up from the
 * log.
 */
import { invariant } from '../../core/invariant.ts';
import { RESUMED_FLAG } from '../../core/wire/record-flags.ts';
import { RECORD, type SlabWriter } from '../../core/wire/record.ts';

import type { FeedCursor, FeedSource, Replay, ReplayBudget } from './replay.ts';

interface FeedOptions {
  readonly out: SlabWriter;
  /** Includes every shard that this store leads. */
  readonly listLedShards: () => readonly number[];
  readonly link: {
    /** False while the Link's window is full. */
    readonly isWritable: boolean;
    /** Whether the Link can queue pushes that cannot wait, even if its window is full. */
    readonly hasQueueRoom: boolean;
  };
  readonly isLeading: (shard: number) => boolean;
  /** Returns undefined unless this store serves the shard as its leader. */
  readonly getSource: (shard: number) => FeedSource | undefined;
  readonly replay: Replay['run'];
}

interface ResumeRequest extends FeedCursor {
  /** Identifies the request in the responses. */
  readonly request: number;
  readonly epoch: number;
  /** If true, the gateway needs no earlier pushes, and the cursor is ignored. */
  readonly isLatest: boolean;
}

interface Pause extends FeedCursor {
  /** The `resume` request that caused the pause, or 0 if the Link was full. */
  readonly request: number;
}

interface ShardFeed {
  /** The last index reported to the gateway. */
  reported: number;
  /** The index of the last entry whose pushes were admitted. */
  admitted: number;
  isMissed: boolean;
}

/** Limits the replay work (see ReplayBudget) in one event loop iteration. */
const CATCH_UP_WORK_MAX = 50_000;
/** Limits the replay work that a query result waits for. A larger backlog becomes a gap. */
const SETTLE_WORK_MAX = 500_000;

export class Feed {
  readonly #options: FeedOptions;
  /** Only the shards that this store has led, because it has a feed for each of up to thousands of Links. */
  readonly #shards = new Map<number, ShardFeed>();
  #areOthersMissed = false;
  /** Keyed by shard, longest wait first. */
  readonly #pauses = new Map<number, Pause>();
  /** True once the gateway has sent `resume`. Internal services never do. */
  #isResumable = false;

  constructor(options: FeedOptions) {
    this.#options = options;
  }

  /** Implements `Outlet.admit`. The pushes of one entry are admitted together or not at all. */
  admit(shard: number, index: number): boolean {
    if (index === 0) return this.#admitUnlogged(shard);
    const feed = this.#get(shard);
    if (feed.admitted === index) return true;
    if (this.#pauses.size > 0 && this.#pauses.has(shard)) return false;
    if (!this.#options.link.isWritable) {
      if (!this.#isResumable) feed.isMissed = true;
      else this.#pauses.set(shard, { index: index - 1, hasNextRow: false, request: 0 });
      return false;
    }
    // A row advances the gateway's position, so it must not overtake the announcement of a gap.
    if (feed.isMissed) this.#sendResync(shard);
    feed.admitted = index;
    return true;
  }

  /** Entries applied by a follower were not pushed. This leaves a gap, unless the gateway responds with `resume`. */
  onLeadershipChange(shard: number): void {
    this.#pauses.delete(shard);
    this.#get(shard).isMissed = true;
  }

  /** Called after the gateway resends all its routes. Each shard then has a gap, unless the gateway sends `resume`. */
  markAllMissed(): void {
    this.#areOthersMissed = true;
    for (const feed of this.#shards.values()) feed.isMissed = true;
  }

  /** Restarts a shard's feed from the gateway's position, where index 0 means unknown. Call `catchUp` next. */
  resume(shard: number, { request, epoch, index, hasNextRow, isLatest }: ResumeRequest): void {
    const { out, isLeading, getSource } = this.#options;
    this.#isResumable = true;
    // The gateway has been notified of the change, and sends a new request to the next leader.
    if (!isLeading(shard)) return;
    out.begin({ kind: RECORD.resumed, flags: RESUMED_FLAG.begin, request, shard }, 0);
    this.#get(shard).isMissed = false;
    this.#get(shard).reported = 0;
    const pause = { index, hasNextRow, request };
    if (isLatest) return this.#endPause(shard, pause, 'done');
    const source = getSource(shard);
    const isKnown = index > 0 && source?.epoch === epoch;
    if (isKnown && index + Number(hasNextRow) <= source.applied) this.#pauses.set(shard, pause);
    else this.#endPause(shard, pause, 'lost');
  }

  /** Announces gaps and replays paused shards while the Link is writable. Returns true if it should be called again soon. */
  catchUp(): boolean {
    const { link } = this.#options;
    if (!link.isWritable) return false;
    this.#sendResyncs();
    const budget = { work: CATCH_UP_WORK_MAX, hasRoom: () => link.isWritable };
    for (const [shard, pause] of this.#pauses) {
      const outcome = this.#replay(shard, pause, budget);
      if (outcome !== 'paused') this.#endPause(shard, pause, outcome);
      else {
        // The other shards go first next time.
        this.#pauses.delete(shard);
        this.#pauses.set(shard, pause);
        return link.isWritable;
      }
    }
    return false;
  }

  /**
   * Sends everything that has been applied, or announces a gap, even if the Link is full. Call this before sending a
   * result that advances a connection's position. Otherwise, a sync token could cover unsent frames, and a later replay
   * could repeat rows from that result.
   */
  settle(): void {
    const { link, listLedShards, getSource } = this.#options;
    this.#sendResyncs();
    if (!this.#isResumable) return;
    const budget = { work: SETTLE_WORK_MAX, hasRoom: () => link.hasQueueRoom };
    for (const [shard, pause] of this.#pauses)
      this.#endPause(shard, pause, this.#replay(shard, pause, budget) === 'done' ? 'done' : 'lost');
    for (const shard of listLedShards()) {
      const source = getSource(shard);
      if (source !== undefined) this.reportProgress(shard, source.applied);
    }
  }

  /** Reports that all of the shard's data up to and including `index` has been sent, unless the feed is behind. */
  reportProgress(shard: number, index: number): void {
    const { reported, isMissed } = this.#get(shard);
    invariant(index >= reported, 'feed.progress-never-falls', () => ({
      shard,
      index,
      told: reported,
    }));
    if (index === reported || isMissed || this.#pauses.has(shard)) return;
    this.#get(shard).reported = index;
    this.#options.out.begin({ kind: RECORD.progress, shard, position: index }, 0);
  }

  /** A push without a log entry cannot be replayed. It carries current state, so it may overtake a replay. */
  #admitUnlogged(shard: number): boolean {
    const { link } = this.#options;
    if (link.isWritable || (this.#isResumable && link.hasQueueRoom)) return true;
    this.#get(shard).isMissed = true;
    return false;
  }

  #replay(shard: number, pause: Pause, budget: ReplayBudget): ReturnType<Replay['run']> {
    const source = this.#options.getSource(shard);
    return source === undefined ? 'lost' : this.#options.replay(source, pause, budget);
  }

  #endPause(shard: number, { request }: Pause, outcome: 'done' | 'lost'): void {
    const { out, getSource } = this.#options;
    this.#pauses.delete(shard);
    if (outcome === 'lost') this.#sendResync(shard);
    const source = getSource(shard);
    if (source !== undefined) this.reportProgress(shard, source.applied);
    if (request > 0)
      out.begin({ kind: RECORD.resumed, flags: RESUMED_FLAG.end, request, shard }, 0);
  }

  #get(shard: number): ShardFeed {
    let feed = this.#shards.get(shard);
    if (feed === undefined)
      this.#shards.set(
        shard,
        (feed = { reported: 0, admitted: 0, isMissed: this.#areOthersMissed }),
      );
    return feed;
  }

  #sendResyncs(): void {
    for (const shard of this.#options.listLedShards())
      if (this.#get(shard).isMissed && this.#options.isLeading(shard)) this.#sendResync(shard);
  }

  #sendResync(shard: number): void {
    this.#get(shard).isMissed = false;
    // The gateway forgets its position, so report the position again even if the shard is idle.
    if (this.#isResumable) this.#get(shard).reported = 0;
    this.#options.out.begin({ kind: RECORD.resync, shard }, 0);
  }
}
