/** Runs the indexer for this node's share of the shards of one index. */
import type { Logger } from '../../../core/monitoring/observe.ts';
import { countShards, type ShardCount } from '../../../core/shard-count.ts';
import { RENEW_MS, type PositionStore } from '../../../platform/journal/contract.ts';
import { JournalFollower } from '../../../platform/journal/journal-follower.ts';
import type { SharedPositions } from '../../../platform/journal/shared-positions.ts';
import type { Database } from '../../../platform/database/database.ts';
import { REAL_CLOCK, REAL_TIMERS } from '../../../platform/system/real-time.ts';
import { renewWhile, LeaseLostError } from '../../../platform/jobs/lease.ts';
import type { BackgroundThrottle } from './background-throttle.ts';
import { type IndexStore, SEARCH_JOB } from './contract.ts';
import { SearchIndexer } from './indexer.ts';
import type { PartBuilder } from './part-builder.ts';
import type { TokenHashes } from './token-hashes.ts';
import type { BrokerClient } from '../../../platform/broker-client/broker-client.ts';

/** Shared by all indexes of a node. */
export interface IndexDependencies {
  readonly database: Database;
  /** Migrates the search schema. */
  readonly prepare: () => Promise<void>;
  readonly createPositions: (consumer: string) => SharedPositions;
  readonly broker: BrokerClient;
  readonly shards: ShardCount;
  readonly hashes: TokenHashes;
  readonly throttle: BackgroundThrottle;
  readonly log: Logger;
}

interface IndexWorkerOptions extends IndexDependencies {
  readonly store: IndexStore;
  readonly builder: PartBuilder;
  readonly positions: SharedPositions;
  readonly onEpochChange: (shard: number) => Promise<void>;
  /** Runs after each round. Resolves to true if there is more work to do immediately. */
  readonly upgrade?: () => Promise<boolean>;
}

export class IndexWorker {
  readonly #options: IndexWorkerOptions;
  readonly #positions: SharedPositions;
  readonly #indexer: SearchIndexer;
  readonly #follower: JournalFollower;
  /** The end of each shard's journal when the initial scan was found complete. */
  readonly #scanEnds = new Map<number, number>();
  /** True if this worker's assigned shards or positions differ from the ones it is currently processing. */
  #isRebalancing = false;

  /** Starts indexing on construction. */
  constructor(options: IndexWorkerOptions) {
    const { store, builder, log } = options;
    // The indexer reads the log only for changes that come with heads.
    const journal = { ...options.broker.journal, readChanges: options.broker.search.readChanges };
    this.#options = options;
    this.#positions = options.positions;
    this.#indexer = new SearchIndexer({
      tables: store,
      journal,
      builder,
      readLog: options.broker.search.readLog,
      upgrade: () => this.#advanceUpgrade(),
      resetPosition: options.onEpochChange,
      throttle: (workedMs) => this.pause(workedMs),
      isIdle: () => this.#follower.isCalm,
      clock: REAL_CLOCK,
    });
    this.#follower = new JournalFollower({
      ...SEARCH_JOB,
      journal,
      positions: this.#followerPositions(),
      consumer: this.#indexer,
      clock: REAL_CLOCK,
      timers: REAL_TIMERS,
      log,
    });
    this.#follower.start();
  }

  #followerPositions(): PositionStore {
    return {
      prepare: async () => {
        await this.#options.prepare();
        await this.#positions.prepare();
      },
      acquire: () => this.#positions.acquire(),
      renewIfSettled: () => this.#positions.renewIfSettled(),
      isAlone: () => this.#positions.isAlone(),
      getRenewMs: () => this.#positions.getRenewMs(),
      save: (positions) => this.#positions.save(positions),
      renew: () => this.#renewLeases(),
      release: () => this.#positions.release(),
    };
  }

  async #renewLeases(): Promise<void> {
    await this.#positions.renew();
    this.#isRebalancing = !(await this.#positions.isSettled(this.#follower.shards.length));
  }

  /**
   * Renew leases on a timer, because a throttled step can outlast a lease and the follower only renews them while it is
   * delivering changes.
   */
  #advanceUpgrade(): Promise<boolean> {
    const { upgrade } = this.#options;
    if (upgrade === undefined) return Promise.resolve(false);
    return renewWhile(REAL_TIMERS, RENEW_MS, () => this.#renewLeases(), upgrade);
  }

  get shards(): readonly number[] {
    return this.#follower.shards;
  }

  get lagMs(): number | undefined {
    return this.shards.length === 0 ? undefined : this.#indexer.lagMs;
  }

  stop(): Promise<void> {
    return this.#follower.stop();
  }

  /** Whether the workers of all nodes have finished the initial scan and indexed the changes made during the scan. */
  async isCaughtUp(): Promise<boolean> {
    const { broker, shards } = this.#options;
    const scanned = (await this.#positions.list()).filter(({ isWhole }) => isWhole);
    if (scanned.length < countShards(shards)) {
      this.#scanEnds.clear();
      return false;
    }
    // Never trust the first check: a worker that has just started may still find that it must scan again.
    const isRepeated = this.#scanEnds.size > 0;
    const results = await Promise.all(
      scanned.map(async ({ shard, epoch, position }) => {
        const end =
          this.#scanEnds.get(shard) ??
          (await broker.journal.readChanges(shard, Number.MAX_SAFE_INTEGER)).through;
        this.#scanEnds.set(shard, end);
        const pending = await broker.journal.readChanges(shard, position);
        // The saved position of a shard without changes does not advance.
        return pending.epoch === epoch && (position >= end || pending.conversations.length === 0);
      }),
    );
    return isRepeated && results.every(Boolean);
  }

  /**
   * Working through a backlog can take hours, and must not block a shutdown, a rebuild or a new worker. Anything that
   * has already been indexed is kept.
   */
  async pause(workedMs: number): Promise<void> {
    await this.#options.throttle.pause(workedMs);
    this.#follower.recordProgress();
    if (!this.#isRebalancing && !this.#follower.isStopped) return;
    this.#isRebalancing = false;
    throw new LeaseLostError("this worker's shard assignment is changing");
  }
}
