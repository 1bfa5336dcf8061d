/**
 * Reads and writes one OpenSearch index. There are no transactions, so a step writes its parts, then deletes the parts
 * that they replace, and records its progress last. Each write carries the step's revision as an external version, so
 * a delayed request cannot overwrite a later one.
 */
import { splitIntoChunks } from '../../../../core/collections/chunks.ts';
import { decodeUuid, encodeUuid, ID_BYTES } from '../../../../core/ids.ts';
import {
  BLOCK_ROWS,
  type FirstRow,
  type IndexedBlock,
  type IndexProgress,
  type IndexStep,
  type IndexStore,
  type PartMatch,
  type SearchScope,
} from '../contract.ts';
import { getBlockNumber } from '../part-builder.ts';
import type { TokenQuery } from '../tokens.ts';
import {
  buildSearch,
  MAPPINGS,
  matchBefore,
  toPartDocument,
  type PartDocument,
} from './documents.ts';
import { EngineError, toEngineError, type EngineFailure, type RestClient } from './rest-client.ts';
import type { SearchTarget } from '../../../../platform/outbound/search-url.ts';
import { LeaseLostError } from '../../../../platform/jobs/lease.ts';

/** `routing` is the conversation's UUID, which keeps all of its documents in one shard. */
interface DocumentKey {
  readonly _id: string;
  readonly routing: string;
}

interface SearchResponse {
  readonly hits: { readonly hits: readonly { readonly _source: PartDocument }[] };
}

interface StatsResponse {
  readonly _all: { readonly primaries: { readonly store?: { readonly size_in_bytes: number } } };
}

const BATCH_DOCUMENTS = 2_048;
/** A bulk request ends after the document that exceeds this size. Hosted services accept as little as 10 MB. */
const BULK_BYTES = 4 * 1024 * 1024;
const CONFLICT = 409;
const INVALID_SETTINGS = /^(illegal_argument|validation)_exception$/;

export class OpenSearchStore implements IndexStore {
  readonly lacksTransactions = true;
  readonly #client: RestClient;
  readonly #name: string;
  readonly #onEpochChange: () => Promise<void>;

  /** Revisions restart with each epoch of the log, so `onEpochChange` must replace the index. */
  constructor(client: RestClient, name: string, onEpochChange: () => Promise<void>) {
    this.#client = client;
    this.#name = name;
    this.#onEpochChange = onEpochChange;
  }

  /** Several nodes may call this at once. */
  async create({ shards, replicas }: Pick<SearchTarget, 'shards' | 'replicas'>): Promise<void> {
    const created = this.#client.request('PUT', `/${this.#name}`, {
      settings: {
        number_of_shards: shards,
        auto_expand_replicas: `0-${replicas}`,
        refresh_interval: '1s',
      },
      mappings: MAPPINGS,
      aliases: { [`${this.#name}-write`]: {} },
    });
    try {
      await succeedsUnless(created, 'resource_already_exists_exception');
    } catch (thrown) {
      if (!(thrown instanceof EngineError && INVALID_SETTINGS.test(thrown.type))) throw thrown;
      throw new EngineError({
        cause: `it rejected a new index with shards=${shards} and replicas=${replicas} (${thrown.type})`,
        fix: 'check the shard limit of the search cluster, and set replicas= in the URL to its number of zones minus one',
      });
    }
  }

  /** Uses a search, which a cluster that is still starting rejects instead of reporting that the index is missing. */
  exists(): Promise<boolean> {
    const probe = this.#search({ size: 0, query: { match_none: {} } });
    return succeedsUnless(probe, 'index_not_found_exception');
  }

  async remove(): Promise<void> {
    await succeedsUnless(
      this.#client.request('DELETE', `/${this.#name}`),
      'index_not_found_exception',
    );
  }

  /** Makes all earlier writes searchable. */
  async refresh(): Promise<void> {
    const { _shards: shards } = await this.#client.request<{ _shards: { failed: number } }>(
      'POST',
      `/${this.#name}/_refresh`,
    );
    if (shards.failed > 0) throw toEngineError({ error: { type: 'refresh_failed' } });
  }

  async size(): Promise<{ readonly parts: number; readonly bytes: number }> {
    const query = { exists: { field: 'first' } };
    const [{ count }, { _all: stats }] = await Promise.all([
      this.#client.request<{ count: number }>('POST', `/${this.#name}/_count`, { query }),
      this.#client.request<StatsResponse>('GET', `/${this.#name}/_stats/store`),
    ]);
    return { parts: count, bytes: stats.primaries.store?.size_in_bytes ?? 0 };
  }

  async through(
    conversations: readonly Uint8Array[],
    epoch: number,
  ): Promise<ReadonlyMap<string, IndexProgress>> {
    const found = await this.#getDocuments<{ progress: Omit<IndexProgress, 'conversation'> }>(
      conversations.map((conversation) => toKey(encodeUuid(conversation), 'progress')),
    );
    if (found.some(({ source }) => source.progress.epoch !== epoch)) {
      await this.#onEpochChange();
      throw new LeaseLostError('the search index is being replaced');
    }
    return new Map(
      found.map(({ key, source }) => [
        key.routing,
        { ...source.progress, conversation: toRawId(key.routing) },
      ]),
    );
  }

  async trim(trimmed: readonly FirstRow[]): Promise<readonly IndexedBlock[]> {
    await this.refresh();
    const cut: IndexedBlock[] = [];
    for (const { conversation, first } of trimmed) {
      const id = encodeUuid(conversation);
      let isCut = false;
      for (let before: number | undefined = first; before !== undefined;) {
        const request = {
          size: BATCH_DOCUMENTS,
          sort: [{ first: 'desc' }],
          query: matchBefore(id, before),
        };
        const parts = await this.#search(request, id);
        const expired = parts.filter(({ last }) => last < first);
        await this.#bulk(expired.map((part) => toLines({ delete: toKey(id, part.first) })));
        isCut ||= expired.length < parts.length;
        before = parts[BATCH_DOCUMENTS - 1]?.first;
      }
      if (isCut) cut.push({ conversation, block: getBlockNumber(first) });
    }
    return cut;
  }

  /** An index is replaced instead of cleared, so a step never has to be read again. */
  async put({ parts, through, stale }: IndexStep): Promise<boolean> {
    const revisions = new Map(through.map((one) => [encodeUuid(one.conversation), one.revision]));
    const withVersion = (key: DocumentKey): object => ({
      ...key,
      version: revisions.get(key.routing) ?? 0,
      version_type: 'external_gte',
    });
    const added = parts.map((part) => ({
      part,
      key: toKey(encodeUuid(part.conversation), part.first),
    }));
    // Searches stop reading these rows from the log when the progress advances, so the parts must be visible by then.
    await this.#bulk(
      added.map(({ part, key }) => toLines({ index: withVersion(key) }, toPartDocument(part))),
      true,
    );
    const addedIds = new Set(added.map(({ key: { _id: id } }) => id));
    for (const blocks of splitIntoChunks(stale, BATCH_DOCUMENTS / BLOCK_ROWS)) {
      const replaced = await this.#getDocuments(
        blocks.flatMap(listPartKeys).filter(({ _id: id }) => !addedIds.has(id)),
      );
      await this.#bulk(replaced.map(({ key }) => toLines({ delete: withVersion(key) })));
    }
    await this.#bulk(
      through.map(({ conversation, ...progress }) =>
        toLines({ index: withVersion(toKey(encodeUuid(conversation), 'progress')) }, { progress }),
      ),
    );
    return true;
  }

  async find(query: TokenQuery<number>, scope: SearchScope): Promise<readonly PartMatch[]> {
    const routing =
      scope.conversations.length === ID_BYTES ? encodeUuid(scope.conversations) : undefined;
    const parts = await this.#search(buildSearch(query, scope), routing);
    return parts.map(({ conversation, first, last, lastTimeMs }) => ({
      conversation: toRawId(conversation),
      first,
      last,
      lastTimeMs,
    }));
  }

  /** Fails if any shard is unavailable, because partial results would look like missing messages. */
  async #search(body: object, routing?: string): Promise<readonly PartDocument[]> {
    const options = `allow_partial_search_results=false${routing === undefined ? '' : `&routing=${routing}`}`;
    const { hits } = await this.#client.request<SearchResponse>(
      'POST',
      `/${this.#name}/_search?${options}`,
      { ...body, track_total_hits: false },
    );
    return hits.hits.map(({ _source: source }) => source);
  }

  /** Returns the documents that exist. Unlike a search, this sees writes that have not been refreshed. */
  async #getDocuments<T>(
    keys: readonly DocumentKey[],
  ): Promise<readonly { key: DocumentKey; source: T }[]> {
    if (keys.length === 0) return [];
    const { docs } = await this.#client.request<{ docs: (EngineFailure & { _source?: T })[] }>(
      'POST',
      `/${this.#name}/_mget`,
      { docs: keys },
    );
    return keys.flatMap((key, i) => {
      const { error, _source: source } = docs[i] ?? {};
      if (error !== undefined) throw toEngineError({ error });
      return source === undefined ? [] : [{ key, source }];
    });
  }

  /** Writes through the alias. Otherwise the engine would silently recreate a deleted index, without its data. */
  async #bulk(actions: readonly string[], refresh = false): Promise<void> {
    const path = `/${this.#name}-write/_bulk?require_alias=true&timeout=20s${refresh ? '&refresh=true' : ''}`;
    let body = '';
    for (const [i, action] of actions.entries()) {
      body += action;
      if (body.length < BULK_BYTES && i < actions.length - 1) continue;
      const { items } = await this.#client.request<{ items: Record<string, EngineFailure>[] }>(
        'POST',
        path,
        body,
      );
      // A conflict means that a later step has already written the document.
      const failure = items
        .flatMap((item) => Object.values(item))
        .find(({ error, status }) => error !== undefined && status !== CONFLICT);
      if (failure !== undefined) throw toEngineError(failure);
      body = '';
    }
  }
}

/** A part is identified by its first row. */
function toKey(conversation: string, suffix: number | 'progress'): DocumentKey {
  return { _id: `${conversation}:${suffix}`, routing: conversation };
}

/** Returns every key that a part of the block can have. */
function listPartKeys({ conversation, block }: IndexedBlock): readonly DocumentKey[] {
  const id = encodeUuid(conversation);
  return Array.from({ length: BLOCK_ROWS }, (_, i) => toKey(id, block * BLOCK_ROWS + i));
}

function toLines(...values: readonly object[]): string {
  return values.map((value) => `${JSON.stringify(value)}\n`).join('');
}

function toRawId(uuid: string): Uint8Array {
  return decodeUuid(uuid) ?? new Uint8Array(ID_BYTES);
}

/** Returns false if the request fails with the given error type. Other failures are thrown. */
async function succeedsUnless(request: Promise<unknown>, type: string): Promise<boolean> {
  try {
    await request;
    return true;
  } catch (thrown) {
    if (thrown instanceof EngineError && thrown.type === type) return false;
    throw thrown;
  }
}
