/** The default search index, in the accounts database. */
import type { Clock } from '../../../core/clock.ts';
import { countShards, type ShardCount } from '../../../core/shard-count.ts';
import type { IndexQuery } from '../../../api/routines/search-parts.ts';
import type { SharedPositions } from '../../../platform/journal/shared-positions.ts';
import { REAL_CLOCK } from '../../../platform/system/real-time.ts';
import type { IndexCoverage, IndexStatus, PartMatch, SearchIndex } from './contract.ts';
import { IndexWorker, type IndexDependencies } from './index-worker.ts';
import { LegacyIndex } from './legacy-index.ts';
import { PartBuilder } from './part-builder.ts';
import { SearchTables } from './search-tables.ts';

/** The positions of the consumer `search` belong to the legacy index of 0.2.0. */
const CONSUMER = 'search-filters';

/** The dependencies of services/upgrades/index-upgrade.ts. */
export interface IndexUpgradeOptions {
  readonly tables: Pick<SearchTables, 'listBackfills' | 'putBackfill'>;
  readonly legacy: LegacyIndex;
  readonly builder: PartBuilder;
  readonly shards: ShardCount;
  /** The shards that this worker indexes. */
  readonly getOwnedShards: () => readonly number[];
  /** Throttles the backfill after each step, in the same way as the indexer. */
  readonly throttle: (workedMs: number) => Promise<void>;
  readonly clock: Clock;
}

/** `advance` runs one turn of the conversion, and resolves to true if more work is due. */
export type CreateIndexUpgrade = (options: IndexUpgradeOptions) => { advance(): Promise<boolean> };

export class PostgresIndex implements SearchIndex {
  readonly name = 'PostgreSQL';
  readonly #dependencies: IndexDependencies;
  readonly #tables: SearchTables;
  readonly #legacy: LegacyIndex;
  readonly #positions: SharedPositions;
  readonly #builder: PartBuilder;
  readonly #upgrade: ReturnType<CreateIndexUpgrade>;
  #worker: IndexWorker | undefined;

  constructor(dependencies: IndexDependencies, createUpgrade: CreateIndexUpgrade) {
    const { database, broker, hashes, shards } = dependencies;
    this.#dependencies = dependencies;
    this.#tables = new SearchTables(database);
    this.#legacy = new LegacyIndex(database, hashes);
    this.#positions = dependencies.createPositions(CONSUMER);
    this.#builder = new PartBuilder(broker.journal, hashes);
    this.#upgrade = createUpgrade({
      shards,
      builder: this.#builder,
      tables: this.#tables,
      legacy: this.#legacy,
      getOwnedShards: () => this.#worker?.shards ?? [],
      throttle: async (workedMs) => this.#worker?.pause(workedMs),
      clock: REAL_CLOCK,
    });
  }

  get lagMs(): number | undefined {
    return this.#worker?.lagMs;
  }

  maintain(): Promise<void> {
    this.#worker ??= new IndexWorker({
      ...this.#dependencies,
      store: this.#tables,
      builder: this.#builder,
      positions: this.#positions,
      onEpochChange: (shard) => this.#positions.reset(shard),
      upgrade: () => this.#upgrade.advance(),
    });
    return Promise.resolve();
  }

  async stopIndexing(): Promise<void> {
    await this.#worker?.stop();
  }

  find(wanted: IndexQuery): Promise<readonly PartMatch[]> {
    return this.#legacy.findInBoth(this.#tables, wanted.query, wanted.labels, wanted);
  }

  getCoverage(): Promise<IndexCoverage> {
    return Promise.resolve({
      listPositions: () => this.#positions.list(),
      readProgress: (conversations) => this.#tables.through(conversations),
    });
  }

  async getStatus(): Promise<IndexStatus> {
    const total = countShards(this.#dependencies.shards);
    const { shards, shardsWhole } = await this.#positions.walked();
    const backfilled = total - (await this.#tables.countBackfillShards(total));
    return {
      ...(await this.#tables.size()),
      shards,
      shardsWhole: Math.min(shardsWhole, backfilled),
    };
  }

  async rebuild(): Promise<void> {
    // Reset the positions before clearing, so that a crash cannot leave an empty index that is marked complete. Reset
    // them again afterwards, because a scan that started in between would have found nothing to index.
    await this.#positions.reset();
    await this.#tables.clear();
    await this.#positions.reset();
  }

  async exists(): Promise<boolean> {
    return !(await this.#tables.isEmpty());
  }

  async isCaughtUp(): Promise<boolean> {
    return (await this.#worker?.isCaughtUp()) === true;
  }

  isInUse(): Promise<boolean> {
    return this.#positions.hasLiveWorkers();
  }

  async remove(): Promise<void> {
    await this.#legacy.clear();
    await this.rebuild();
  }
}
