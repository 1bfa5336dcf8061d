/** Keeps the index current from this node's share of the journals and from the changes that backends make on this node. */
import { setTimeout as sleep } from 'node:timers/promises';
import type { Timer } from '../../../core/clock.ts';
import { IdMap } from '../../../core/collections/id-map.ts';
import type { Logger } from '../../../core/monitoring/observe.ts';
import type { ShardCount } from '../../../core/shard-count.ts';
import { JournalFollower } from '../../../platform/journal/journal-follower.ts';
import { SharedPositions } from '../../../platform/journal/shared-positions.ts';
import type { Database } from '../../../platform/database/database.ts';
import { REAL_CLOCK, REAL_TIMERS } from '../../../platform/system/real-time.ts';
import { type ConversationFinder, type ConversationQuery, QUERY_INDEX_JOB } from './contract.ts';
import type { ConversationSource } from './conversation-source.ts';
import { ConversationIndexer } from './indexer.ts';
import { QueryTables } from './query-tables.ts';

export interface IndexWorkerOptions {
  readonly source: ConversationSource;
  /** The same on all nodes. */
  readonly secret: Uint8Array;
  readonly shards: ShardCount;
  readonly worker: string;
  readonly isHelper: boolean;
  readonly isCutOff: () => boolean;
  readonly log: Logger;
}

/** Further changes reach the index through the journal. */
const MARKED_MAX = 4096;
const MARKED_DELAY_MS = 200;
/** The longest time that a query waits for the index: for its first build, and for marked changes. */
const WAIT_MS_MAX = 5000;
const BUILD_POLL_MS = 100;
const BUILT_CACHE_MS = 2000;

export class IndexWorker implements ConversationFinder {
  readonly #source: ConversationSource;
  readonly #tables: QueryTables;
  readonly #positions: SharedPositions;
  readonly #indexer: ConversationIndexer;
  readonly #follower: JournalFollower;
  readonly #marked = new IdMap<Uint8Array>();
  /** Set while `#marked` has conversations that no queued flush will take. */
  #flushTimer: Timer | undefined;
  #flushed: Promise<void> = Promise.resolve();
  #startMs = 0;
  #builtMs = -Infinity;

  constructor(database: Database, options: IndexWorkerOptions) {
    const { source, log } = options;
    this.#source = source;
    this.#tables = new QueryTables(database, options.secret);
    this.#positions = new SharedPositions({ ...options, database, consumer: 'queries' });
    this.#indexer = new ConversationIndexer({
      refresh: (conversations) => this.#refresh(conversations),
      reset: async (shard) => {
        const { epoch } = await source.journal.readChanges(shard, Number.MAX_SAFE_INTEGER);
        await this.#tables.deleteBefore(epoch);
        await this.#positions.reset(shard);
      },
      isIdle: () => this.#follower.isCalm,
      clock: REAL_CLOCK,
    });
    this.#follower = new JournalFollower({
      ...QUERY_INDEX_JOB,
      journal: source.journal,
      positions: this.#positions,
      consumer: this.#indexer,
      clock: REAL_CLOCK,
      timers: REAL_TIMERS,
      log,
    });
  }

  prepare(): Promise<void> {
    return this.#positions.prepare();
  }

  start(): void {
    this.#startMs = REAL_CLOCK.monotonicMs();
    this.#follower.start();
  }

  stop(): Promise<void> {
    this.#flushTimer?.cancel();
    return this.#follower.stop();
  }

  async find(query: ConversationQuery): ReturnType<ConversationFinder['find']> {
    const isBuilt = await this.#waitForBuild();
    await new Promise<void>((done) => {
      const deadline = REAL_TIMERS.after(WAIT_MS_MAX, done);
      void this.#flushMarked().then(() => done(deadline.cancel()));
    });
    return { ...(await this.#tables.find(query)), incomplete: !isBuilt };
  }

  markChanged(conversation: Uint8Array): void {
    if (this.#marked.size === 0)
      this.#flushTimer = REAL_TIMERS.after(MARKED_DELAY_MS, () => void this.#flushMarked());
    if (this.#marked.size < MARKED_MAX) this.#marked.set(conversation, conversation);
  }

  /** Never rejects, because the follower indexes the same changes and reports a lasting failure. */
  #flushMarked(): Promise<void> {
    if (this.#flushTimer === undefined) return this.#flushed;
    this.#flushTimer.cancel();
    this.#flushTimer = undefined;
    this.#flushed = this.#flushed.then(() => {
      const conversations = [...this.#marked.values()];
      this.#marked.clear();
      return this.#refresh(conversations).catch(() => undefined);
    });
    return this.#flushed;
  }

  async #refresh(conversations: readonly Uint8Array[]): Promise<void> {
    for await (const { entries, deleted } of this.#source.read(conversations)) {
      if (this.#follower.isStopped) return;
      await this.#tables.write(entries, deleted);
    }
  }

  async #waitForBuild(): Promise<boolean> {
    while (REAL_CLOCK.monotonicMs() - this.#builtMs > BUILT_CACHE_MS) {
      const { shards, shardsWhole } = await this.#positions.walked();
      const isCurrent = this.#indexer.hasCaughtUp || this.#follower.shards.length === 0;
      const nowMs = REAL_CLOCK.monotonicMs();
      if (shardsWhole === shards && isCurrent) this.#builtMs = nowMs;
      else if (nowMs - this.#startMs > WAIT_MS_MAX) return false;
      else await sleep(BUILD_POLL_MS);
    }
    return true;
  }
}
