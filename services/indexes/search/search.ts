/** A node's message search service. It populates the node's share of the index and serves queries from gateways. */
import { hkdfSync } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import { ParleyError } from '../../../core/errors.ts';
import { counter, gauge, type Logger, type MetricSample } from '../../../core/observe.ts';
import type { ShardCount } from '../../../core/shard-count.ts';
import type { Candidates, IndexQuery } from '../../../api/routines/search-parts.ts';
import type { SearchPort } from '../../../api/routines/ports.ts';
import type { AdminHandlers } from '../../../platform/service/admin-calls.ts';
import type { BrokerQueries } from '../../../platform/broker-client/broker-queries.ts';
import { SharedPositions } from '../../../platform/journal/shared-positions.ts';
import { Database } from '../../../platform/database/database.ts';
import type { DatabaseTarget } from '../../../platform/database/database-target.ts';
import { REAL_CLOCK, REAL_TIMERS } from '../../../platform/system/real-time.ts';
import { BackgroundThrottle, getCpuTimes } from './background-throttle.ts';
import type { SearchIndex } from './contract.ts';
import { IndexSwitch } from './index-switch.ts';
import type { IndexDependencies } from './index-worker.ts';
import { OpenSearchIndex } from './opensearch/opensearch-index.ts';
import { parseSearchUrl } from '../../../platform/outbound/search-url.ts';
import { PostgresIndex } from './postgres-index.ts';
import { SearchTables } from './search-tables.ts';
import { TailFinder } from './tail-finder.ts';
import { TailSupport } from './tail-support.ts';
import { TokenHashes } from './token-hashes.ts';
import { readMachineResources } from '../../../platform/system/machine-resources.ts';

export type SearchHandlers = Pick<AdminHandlers, 'getSearch' | 'rebuildSearch'>;

interface SearchOptions {
  readonly target: DatabaseTarget;
  /** PARLEY_SEARCH_URL and PARLEY_SEARCH_PREVIOUS_URL. Either may be empty. */
  readonly url: string;
  readonly previousUrl: string;
  /** PARLEY_SEARCH_LAZY_RATE. */
  readonly lazyRate: number;
  /** The secret from the key file, which is the same on all nodes. */
  readonly secret: Uint8Array;
  readonly broker: BrokerQueries;
  readonly shards: ShardCount;
  /** Identifies this node within the cluster. */
  readonly worker: string;
  /** If true, this node does the indexing only while no dedicated search node is available. */
  readonly isHelper: boolean;
  /** Returns the number of rows that this node's store has appended. */
  readonly getRowCount: () => Promise<number>;
  readonly log: Logger;
}

const STOP_MS = 1_000;

export class Search implements SearchPort, SearchHandlers {
  readonly #tables: SearchTables;
  readonly #throttle: BackgroundThrottle;
  readonly #broker: BrokerQueries['search'];
  readonly #tailSupport: TailSupport;
  /** The configured index. */
  readonly #index: SearchIndex;
  readonly #external: OpenSearchIndex | undefined;
  /** Undefined if only PostgreSQL is configured. */
  readonly #switch: IndexSwitch | undefined;
  #tailSearches = 0;
  #incompleteSearches = 0;
  #prepared: Promise<void> | undefined;

  /** Starts indexing on construction. */
  constructor(options: SearchOptions) {
    const { target, secret, broker, shards, worker, isHelper, getRowCount, log } = options;
    // One connection writes to the index. The others serve user queries.
    const database = new Database({ target, poolMax: 4 });
    this.#tables = new SearchTables(database);
    this.#broker = broker.search;
    this.#tailSupport = new TailSupport(broker);
    const { cores } = readMachineResources();
    this.#throttle = new BackgroundThrottle({
      getRowCount,
      getCpuTimes,
      cores,
      clock: REAL_CLOCK,
      timers: REAL_TIMERS,
    });
    const key = hkdfSync('sha256', secret, '', 'parley.search.stems.v1', 32);
    const dependencies: IndexDependencies = {
      ...{ database, broker, shards, log },
      prepare: () => this.#prepare(),
      createPositions: (consumer) =>
        new SharedPositions({ database, consumer, worker, isHelper, shards }),
      hashes: new TokenHashes(new Uint8Array(key)),
      throttle: this.#throttle,
      lazyRate: options.lazyRate,
      tailSupport: this.#tailSupport,
    };
    const [external, previous] = [options.url, options.previousUrl].map((url) =>
      url === '' ? undefined : new OpenSearchIndex(parseSearchUrl(url), dependencies),
    );
    const postgres = new PostgresIndex(dependencies);
    this.#external = external;
    this.#index = external ?? postgres;
    const others = [previous ?? [], postgres]
      .flat()
      .filter(({ name }) => name !== this.#index.name);
    if (others.length === 0) void postgres.maintain();
    else
      this.#switch = new IndexSwitch({
        target: this.#index,
        others,
        prepare: dependencies.prepare,
        timers: REAL_TIMERS,
        log,
      });
  }

  async stop(): Promise<void> {
    this.#throttle.stop();
    const stopped = this.#switch?.stop() ?? this.#index.stopIndexing();
    await Promise.race([stopped, sleep(STOP_MS, undefined, { ref: false })]);
    await Promise.race([this.#tables.stop(), sleep(STOP_MS, undefined, { ref: false })]);
  }

  async findParts(wanted: IndexQuery): Promise<Candidates> {
    await this.#prepare();
    const index = (await this.#switch?.getServingIndex()) ?? this.#index;
    if (wanted.tailFor === undefined || (await this.#tailSupport.isMissing()))
      return { parts: await index.find(wanted) };
    const sources = {
      broker: this.#broker,
      coverage: await index.getCoverage(),
      timers: REAL_TIMERS,
    };
    const tail = await new TailFinder(sources, wanted.tailFor).find(wanted);
    if (tail.ranges.length > 0) this.#tailSearches++;
    if (tail.isIncomplete) this.#incompleteSearches++;
    return { parts: await index.find(wanted), tail };
  }

  readonly getSearch: SearchHandlers['getSearch'] = async () => {
    await this.#prepare();
    const serving = (await this.#switch?.getServingIndex()) ?? this.#index;
    return {
      ...(await this.#index.getStatus()),
      location: this.#external?.name ?? '',
      switchingFrom: serving === this.#index ? '' : serving.name,
      lastError: this.#switch?.lastError ?? '',
    };
  };

  /** Clears the index. The workers then reindex all conversations. */
  readonly rebuildSearch: SearchHandlers['rebuildSearch'] = async () => {
    await this.#prepare();
    await this.#index.rebuild();
    return {};
  };

  metrics(): readonly MetricSample[] {
    const engine = [this.#switch, this.#external].flatMap((part) => part?.metrics() ?? []);
    const unindexed = 'Searches that included unindexed messages';
    engine.push(counter('parley_search_unindexed_total', unindexed, this.#tailSearches));
    const incomplete = 'Searches whose unindexed messages were too many or unavailable';
    engine.push(counter('parley_search_incomplete_total', incomplete, this.#incompleteSearches));
    const { lagMs } = this.#switch ?? this.#index;
    if (lagMs === undefined) return engine;
    const lag =
      'Search indexing lag for the shards of this node. Up to five minutes is normal under load';
    const rested = 'Time that search indexing was throttled in favor of sends';
    return [
      ...engine,
      gauge('parley_search_lag_seconds', lag, lagMs / 1000),
      counter('parley_search_gave_way_seconds_total', rested, this.#throttle.restedMs / 1000),
    ];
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
