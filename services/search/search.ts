/** A node's message search service. It populates the node's share of the index and serves queries from gateways. */
import { hkdfSync } from 'node:crypto';
import { availableParallelism } from 'node:os';
import { setTimeout as sleep } from 'node:timers/promises';
import { FEATURE_LEVEL } from '../../broker/conversation/features.ts';
import { ParleyError } from '../../core/errors.ts';
import { ID_BYTES } from '../../core/ids.ts';
import type { Logger, MetricSample } from '../../core/observe.ts';
import { counter, gauge } from '../../core/observe.ts';
import type { SearchPort } from '../../gateways/ports.ts';
import type { SearchPart, IndexQuery } from '../../gateways/api/search-parts.ts';
import { LeaseLostError, RENEW_MS, type PositionStore } from '../consumers/contract.ts';
import { JournalFollower } from '../consumers/journal-follower.ts';
import { SharedPositions } from '../consumers/shared-positions.ts';
import { Database } from '../database/database.ts';
import type { DatabaseTarget } from '../database/database-target.ts';
import { IndexUpgrade } from './index-upgrade.ts';
import { SearchIndexer } from './indexer.ts';
import { LegacyIndex } from './legacy-index.ts';
import { PartBuilder } from './part-builder.ts';
import { SearchTables } from './search-tables.ts';
import { TokenHashes } from './token-hashes.ts';
import { BackgroundThrottle, getCpuTimes } from './background-throttle.ts';
import { REAL_CLOCK, REAL_TIMERS } from '../system/real-time.ts';
import type { AdminHandlers } from '../admin/admin-calls.ts';
import type { BrokerQueries } from '../consumers/broker-queries.ts';

export type SearchHandlers = Pick<AdminHandlers, 'getSearch' | 'rebuildSearch'>;

interface SearchOptions {
  readonly target: DatabaseTarget;
  /** The secret from the key file, which is the same on all nodes. */
  readonly secret: Uint8Array;
  readonly broker: BrokerQueries;
  readonly shards: number;
  /** Identifies this node within the cluster. */
  readonly worker: string;
  /** If true, this node does the indexing only while no dedicated search node is available. */
  readonly isHelper: boolean;
  /** Returns the number of rows that this node's store has appended. */
  readonly getRowCount: () => Promise<number>;
  readonly log: Logger;
}

const STOP_MS = 1_000;
/** Nodes running 0.2.0 maintain the legacy index as the consumer `search`, and divide all shards among themselves. */
const CONSUMER = 'search-filters';

export class Search implements SearchPort, SearchHandlers {
  readonly #tables: SearchTables;
  readonly #positions: SharedPositions;
  readonly #indexer: SearchIndexer;
  readonly #follower: JournalFollower;
  readonly #upgrade: IndexUpgrade;
  readonly #shards: number;
  readonly #throttle: BackgroundThrottle;
  /** True if this worker's assigned shards or positions differ from the ones it is currently processing. */
  #isRebalancing = false;
  #prepared: Promise<void> | undefined;

  /** Starts indexing on construction. */
  constructor({
    target,
    secret,
    broker,
    shards,
    worker,
    isHelper,
    getRowCount,
    log,
  }: SearchOptions) {
    // One connection writes to the index. The others serve user queries.
    const database = new Database({ target, poolMax: 4 });
    this.#tables = new SearchTables(database);
    this.#positions = new SharedPositions({
      database,
      consumer: CONSUMER,
      worker,
      isHelper,
      shards,
    });
    const key = hkdfSync('sha256', secret, '', 'parley.search.stems.v1', 32);
    const hashes = new TokenHashes(new Uint8Array(key));
    const journal = broker.standing;
    const builder = new PartBuilder(journal, hashes);
    this.#shards = shards;
    this.#upgrade = new IndexUpgrade({
      ...{ builder, hashes, shards },
      tables: this.#tables,
      legacy: new LegacyIndex(database, hashes),
      getOwnedShards: () => this.#follower.shards,
      areNodesUpgraded: () => areNodesUpgraded(broker),
      throttle: (workedMs) => this.#pause(workedMs),
      clock: REAL_CLOCK,
    });
    const cores = availableParallelism();
    this.#throttle = new BackgroundThrottle({
      getRowCount,
      getCpuTimes,
      cores,
      clock: REAL_CLOCK,
      timers: REAL_TIMERS,
    });
    this.#indexer = new SearchIndexer({
      tables: this.#tables,
      journal,
      builder,
      upgrade: () => this.#advanceUpgrade(),
      resetPosition: (shard) => this.#positions.reset(shard),
      throttle: (workedMs) => this.#pause(workedMs),
      isIdle: () => this.#follower.isCalm,
      clock: REAL_CLOCK,
    });
    this.#follower = new JournalFollower({
      name: 'search indexing',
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
        await this.#prepare();
        await this.#positions.prepare();
      },
      acquire: () => this.#positions.acquire(),
      renewIfSettled: () => this.#positions.renewIfSettled(),
      isAlone: () => this.#positions.isAlone(),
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
    const renewal = REAL_TIMERS.every(RENEW_MS, () => {
      this.#renewLeases().catch(() => undefined);
    });
    return this.#upgrade.advance().finally(() => renewal.cancel());
  }

  async stop(): Promise<void> {
    this.#throttle.stop();
    await Promise.race([this.#follower.stop(), sleep(STOP_MS, undefined, { ref: false })]);
    await Promise.race([this.#tables.stop(), sleep(STOP_MS, undefined, { ref: false })]);
  }

  async findParts(wanted: IndexQuery): Promise<readonly SearchPart[]> {
    await this.#prepare();
    return this.#upgrade.find(wanted.query, wanted.labels, wanted);
  }

  readonly getSearch: SearchHandlers['getSearch'] = async () => {
    await this.#prepare();
    const { shards, shardsWhole } = await this.#positions.walked();
    const backfilled = this.#shards - (await this.#tables.countBackfillShards(this.#shards));
    return {
      ...(await this.#tables.size()),
      shards,
      shardsWhole: Math.min(shardsWhole, backfilled),
    };
  };

  /** Clears the index. The workers then reindex all conversations. */
  readonly rebuildSearch: SearchHandlers['rebuildSearch'] = async () => {
    await this.#prepare();
    // Reset the positions before clearing, so that a crash cannot leave an empty index that is marked complete. Reset
    // them again afterwards, because a scan that started in between would have found nothing to index.
    await this.#positions.reset();
    await this.#tables.clear();
    await this.#positions.reset();
    return {};
  };

  metrics(): readonly MetricSample[] {
    const { lagMs } = this.#indexer;
    if (lagMs === undefined || this.#follower.shards.length === 0) return [];
    const lag = 'Search indexing lag for the shards of this node';
    const rested = 'Time that search indexing was throttled in favor of sends';
    return [
      gauge('parley_search_lag_seconds', lag, lagMs / 1000),
      counter('parley_search_gave_way_seconds_total', rested, this.#throttle.restedMs / 1000),
    ];
  }

  /**
   * Working through a backlog can take hours, and must not block a shutdown, a rebuild or a new worker. Anything that
   * has already been indexed is kept.
   */
  async #pause(workedMs: number): Promise<void> {
    await this.#throttle.pause(workedMs);
    if (!this.#isRebalancing && !this.#follower.isStopped) return;
    this.#isRebalancing = false;
    throw new LeaseLostError("this worker's shard assignment is changing");
  }

  /** A failure is not cached, so the next call retries. */
  #prepare(): Promise<void> {
    this.#prepared ??= this.#tables.prepare().catch((thrown: unknown) => {
      this.#prepared = undefined;
      throw thrown instanceof ParleyError
        ? thrown
        : new ParleyError(
            'BACKEND_UNAVAILABLE',
            'the search index is unavailable',
            {},
            { cause: thrown },
          );
    });
    return this.#prepared;
  }
}

/** The first shard reaches this level only after every node has finished the upgrade. */
function areNodesUpgraded(broker: BrokerQueries): Promise<boolean> {
  return broker.requireLevel(new Uint8Array(ID_BYTES), FEATURE_LEVEL.hardening).then(
    () => true,
    () => false,
  );
}
