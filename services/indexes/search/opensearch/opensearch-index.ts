/**
 * The search index in OpenSearch or Elasticsearch. A rebuild, a lost index and a new epoch each start a new generation,
 * which has its own index and its own journal positions. A node that still writes to an earlier generation therefore
 * cannot leave a gap in the current one.
 */
import { wrapError, type ParleyError } from '../../../../core/errors.ts';
import { gauge, type MetricSample } from '../../../../core/monitoring/observe.ts';
import { countShards } from '../../../../core/shard-count.ts';
import type { IndexQuery } from '../../../../api/routines/search-parts.ts';
import type { SharedPositions } from '../../../../platform/journal/shared-positions.ts';
import { REAL_CLOCK } from '../../../../platform/system/real-time.ts';
import type { IndexCoverage, IndexStatus, PartMatch, SearchIndex } from '../contract.ts';
import { IndexWorker, type IndexDependencies } from '../index-worker.ts';
import { PartBuilder } from '../part-builder.ts';
import { packHashes } from './documents.ts';
import { Generations, type Generation } from './generations.ts';
import { OpenSearchStore } from './opensearch-store.ts';
import { RestClient } from './rest-client.ts';
import type { SearchTarget } from '../../../../platform/outbound/search-url.ts';

const LIST_INDEXES_MS = 60_000;

export class OpenSearchIndex implements SearchIndex {
  readonly name: string;
  readonly #target: SearchTarget;
  readonly #dependencies: IndexDependencies;
  readonly #client: RestClient;
  readonly #generations: Generations;
  #active: { readonly id: string; readonly worker: IndexWorker } | undefined;
  #unknownIndexes: readonly string[] = [];
  #listedMs = -Infinity;

  constructor(target: SearchTarget, dependencies: IndexDependencies) {
    this.name = `${target.origin}/${target.prefix}`;
    this.#target = target;
    this.#dependencies = dependencies;
    this.#client = new RestClient(target);
    this.#generations = new Generations(dependencies.database);
  }

  get lagMs(): number | undefined {
    return this.#active?.worker.lagMs;
  }

  async maintain(): Promise<void> {
    let generations = await this.#listGenerations();
    if (!generations.some(isCurrent)) {
      await this.#generations.add(this.name);
      generations = await this.#listGenerations();
    }
    const current = generations.find(isCurrent);
    if (current !== undefined) await this.#open(current);
    for (const { id, state } of generations) if (state === 'retired') await this.#delete(id);
    await this.#reportUnknownIndexes();
  }

  async stopIndexing(): Promise<void> {
    await this.#active?.worker.stop();
  }

  async find(wanted: IndexQuery): Promise<readonly PartMatch[]> {
    const query = this.#dependencies.hashes.hashQuery(wanted.query, wanted.labels);
    const id = this.#active?.id ?? (await this.#findCreatedId());
    if (id === undefined) throw unavailableError();
    return this.#createStore(id)
      .find(query, wanted)
      .catch((cause: unknown) => {
        throw unavailableError(cause);
      });
  }

  async getCoverage(): Promise<IndexCoverage> {
    const id = this.#active?.id ?? (await this.#findCreatedId());
    if (id === undefined) throw unavailableError();
    // Only the indexer may replace the index.
    const store = new OpenSearchStore(this.#client, this.#getIndexName(id), () =>
      Promise.resolve(),
    );
    return {
      listPositions: () => this.#createPositions(id).list(),
      readProgress: (conversations, epoch) =>
        store.through(conversations, epoch).catch((cause: unknown) => {
          throw unavailableError(cause);
        }),
    };
  }

  async getStatus(): Promise<IndexStatus> {
    const shards = countShards(this.#dependencies.shards);
    const id = await this.#findCreatedId();
    if (id === undefined) return { shards, shardsWhole: 0, parts: 0, bytes: 0 };
    const { shardsWhole } = await this.#createPositions(id).walked();
    return { ...(await this.#createStore(id).size()), shards, shardsWhole };
  }

  async rebuild(): Promise<void> {
    for (const { id } of await this.#listGenerations()) await this.#retire(id);
  }

  async exists(): Promise<boolean> {
    return (await this.#listGenerations()).length > 0;
  }

  async isCaughtUp(): Promise<boolean> {
    const active = this.#active;
    if (active === undefined || !(await active.worker.isCaughtUp())) return false;
    await this.#createStore(active.id).refresh();
    return true;
  }

  async isInUse(): Promise<boolean> {
    const id = await this.#findCreatedId();
    return id !== undefined && this.#createPositions(id).hasLiveWorkers();
  }

  async remove(): Promise<void> {
    for (const { id } of await this.#listGenerations()) await this.#delete(id);
  }

  metrics(): readonly MetricSample[] {
    const help =
      'Search indexes with the configured prefix that this installation does not maintain';
    return [gauge('parley_search_unknown_indexes', help, this.#unknownIndexes.length)];
  }

  async #open({ id, state }: Generation): Promise<void> {
    const { broker, hashes, log } = this.#dependencies;
    const store = this.#createStore(id);
    if (state === 'new') {
      await store.create(this.#target);
      await this.#generations.setState(id, 'created');
    }
    if (this.#active?.id !== id) {
      await this.stopIndexing();
      const worker = new IndexWorker({
        ...this.#dependencies,
        store,
        builder: new PartBuilder(broker.journal, hashes, packHashes),
        positions: this.#createPositions(id),
        onEpochChange: () => this.#retire(id),
      });
      this.#active = { id, worker };
    }
    if (state === 'new' || (await store.exists())) return;
    log.warn('the search index is missing; rebuilding it', { index: this.#getIndexName(id) });
    await this.#retire(id);
  }

  #retire(id: string): Promise<void> {
    return this.#generations.setState(id, 'retired');
  }

  async #delete(id: string): Promise<void> {
    await this.#createStore(id).remove();
    await this.#createPositions(id).remove();
    await this.#generations.remove(id);
  }

  /** These indexes are not deleted, because this may be a restored copy of an installation that still uses them. */
  async #reportUnknownIndexes(): Promise<void> {
    if (REAL_CLOCK.monotonicMs() - this.#listedMs < LIST_INDEXES_MS) return;
    const pattern = new RegExp(`^${this.#target.prefix}-[0-9a-f]{16}(-write)?$`);
    const names = await this.#client.listIndexes();
    const known = new Set<string>();
    // After a change of host name, an index from another location can be in this cluster with no node maintaining it.
    for (const { id, location } of await this.#generations.list())
      if (location === this.name || (await this.#createPositions(id).hasLiveWorkers()))
        known.add(this.#getIndexName(id));
    const unknown = names.filter((name) => pattern.test(name) && !known.has(name));
    if (unknown.some((name) => !this.#unknownIndexes.includes(name)))
      this.#dependencies.log.warn(
        'found unknown search indexes; delete them unless another installation uses them',
        { indexes: unknown.join() },
      );
    this.#unknownIndexes = unknown;
    this.#listedMs = REAL_CLOCK.monotonicMs();
  }

  async #listGenerations(): Promise<readonly Generation[]> {
    return (await this.#generations.list()).filter(({ location }) => location === this.name);
  }

  async #findCreatedId(): Promise<string | undefined> {
    return (await this.#listGenerations()).find(({ state }) => state === 'created')?.id;
  }

  #getIndexName(id: string): string {
    return `${this.#target.prefix}-${id}`;
  }

  #createStore(id: string): OpenSearchStore {
    return new OpenSearchStore(this.#client, this.#getIndexName(id), () => this.#retire(id));
  }

  #createPositions(id: string): SharedPositions {
    return this.#dependencies.createPositions(`search-${id}`);
  }
}

function isCurrent({ state }: Generation): boolean {
  return state !== 'retired';
}

/** Users see this error, so it omits the diagnosis. */
function unavailableError(cause?: unknown): ParleyError {
  return wrapError(
    'BACKEND_UNAVAILABLE',
    'search is temporarily unavailable: try again later',
    cause,
  );
}
