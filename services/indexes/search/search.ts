/** A node's message search service. It populates the node's share of the index and serves queries from gateways. */
import { hkdfSync } from 'node:crypto';
import { counter, gauge, type MetricSample } from '../../../core/monitoring/observe.ts';
import type { Candidates, IndexQuery } from '../../../api/routines/search-parts.ts';
import type { SearchPort } from '../../../api/routines/ports.ts';
import type { AdminHandlers } from '../../../platform/service/admin-calls.ts';
import { SharedPositions } from '../../../platform/journal/shared-positions.ts';
import { REAL_CLOCK, REAL_TIMERS } from '../../../platform/system/real-time.ts';
import { BackgroundThrottle, getCpuTimes } from './background-throttle.ts';
import type { SearchIndex } from './contract.ts';
import { IndexSwitch } from './index-switch.ts';
import type { IndexDependencies } from './index-worker.ts';
import { OpenSearchIndex } from './opensearch/opensearch-index.ts';
import { parseSearchUrl } from '../../../platform/outbound/search-url.ts';
import { PostgresIndex, type CreateIndexUpgrade } from './postgres-index.ts';
import { TailFinder } from './tail-finder.ts';
import { TokenHashes } from './token-hashes.ts';
import { readMachineResources } from '../../../platform/system/machine-resources.ts';
import type { ServiceOptions } from '../../../platform/service/descriptor.ts';
import type { BrokerClient } from '../../../platform/broker-client/broker-client.ts';

interface SearchOptions extends ServiceOptions {
  /** Returns the number of rows that this node's store has appended. */
  readonly getRowCount: () => Promise<number>;
  readonly createIndexUpgrade: CreateIndexUpgrade;
}

export class Search implements SearchPort {
  readonly #throttle: BackgroundThrottle;
  readonly #broker: BrokerClient['search'];
  /** The configured index. */
  readonly #index: SearchIndex;
  readonly #external: OpenSearchIndex | undefined;
  /** Undefined if only PostgreSQL is configured. */
  readonly #switch: IndexSwitch | undefined;
  #tailSearches = 0;
  #incompleteSearches = 0;
  readonly #prepare: () => Promise<void>;

  constructor(options: SearchOptions) {
    const {
      config,
      database,
      secret,
      broker,
      shards,
      worker,
      isHelper,
      isCutOff,
      getRowCount,
      log,
    } = options;
    this.#prepare = options.prepare;
    this.#broker = broker.search;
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
      prepare: options.prepare,
      createPositions: (consumer) =>
        new SharedPositions({ database, consumer, worker, isHelper, isCutOff, shards }),
      hashes: new TokenHashes(new Uint8Array(key)),
      throttle: this.#throttle,
    };
    const [external, previous] = [config.searchUrl, config.searchPreviousUrl].map((url) =>
      url.isEmpty() ? undefined : new OpenSearchIndex(parseSearchUrl(url.reveal()), dependencies),
    );
    const postgres = new PostgresIndex(dependencies, options.createIndexUpgrade);
    this.#external = external;
    this.#index = external ?? postgres;
    const others = [previous ?? [], postgres]
      .flat()
      .filter(({ name }) => name !== this.#index.name);
    if (others.length > 0)
      this.#switch = new IndexSwitch({
        target: this.#index,
        others,
        prepare: dependencies.prepare,
        timers: REAL_TIMERS,
        log,
      });
  }

  start(): void {
    if (this.#switch === undefined) void this.#index.maintain();
    else this.#switch.start();
  }

  async stop(): Promise<void> {
    this.#throttle.stop();
    await (this.#switch?.stop() ?? this.#index.stopIndexing());
  }

  async findParts(wanted: IndexQuery): Promise<Candidates> {
    await this.#prepare();
    const index = (await this.#switch?.getServingIndex()) ?? this.#index;
    if (wanted.tailFor === undefined) return { parts: await index.find(wanted) };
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

  readonly getSearch: AdminHandlers['getSearch'] = async () => {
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
  readonly rebuildSearch: AdminHandlers['rebuildSearch'] = async () => {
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
      'Search indexing lag for the shards of this node. A few seconds is normal, and more while sends saturate the node';
    const rested = 'Time that search indexing was throttled in favor of sends';
    return [
      ...engine,
      gauge('parley_search_lag_seconds', lag, lagMs / 1000),
      counter('parley_search_gave_way_seconds_total', rested, this.#throttle.restedMs / 1000),
    ];
  }
}
