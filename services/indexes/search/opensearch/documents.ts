/** The index format in OpenSearch: the mapping, the documents and the query that finds them. */
import type { SearchPosition } from '../../../../api/routines/search-parts.ts';
import { splitIntoChunks } from '../../../../core/collections/chunks.ts';
import { encodeUuid, splitRawIds } from '../../../../core/ids.ts';
import type { IndexedPart, PartMatch, SearchScope } from '../contract.ts';
import type { TokenQuery } from '../tokens.ts';

export type PartDocument = Omit<PartMatch, 'conversation'> & { readonly conversation: string };

/** Progress documents have none of these fields, so queries never match them. */
export const MAPPINGS: object = {
  dynamic: false,
  _routing: { required: true },
  _source: { excludes: ['tokens'] },
  properties: {
    conversation: { type: 'keyword' },
    first: { type: 'long' },
    last: { type: 'long' },
    firstTimeMs: { type: 'long' },
    lastTimeMs: { type: 'long' },
    tokens: { type: 'keyword', doc_values: false },
  },
};

/** The engines allow 1,024 clauses by default. Testing fewer tokens can only produce extra candidates. */
const TOKENS_PER_QUERY_MAX = 600;
/** The default of `index.max_terms_count`. */
const TERMS_MAX = 65_536;

/** Encodes `IndexedPart.filter`. Sorting hides the order of the words. */
export function packHashes(hashes: Int32Array): Uint8Array {
  return new Uint8Array(hashes.toSorted().buffer);
}

export function toPartDocument(part: IndexedPart): object {
  const { first, last, firstTimeMs, lastTimeMs } = part;
  const tokens = Array.from(new Int32Array(part.filter.buffer), encodeToken);
  return {
    conversation: encodeUuid(part.conversation),
    first,
    last,
    firstTimeMs,
    lastTimeMs,
    tokens,
  };
}

/** Uses the same scope and order as ../search-scope.ts, so page tokens are valid in either engine. */
export function buildSearch(query: TokenQuery<number>, scope: SearchScope): object {
  const { fromTimeMs, untilTimeMs, before, limit } = scope;
  const tokensPerForm = Math.ceil(TOKENS_PER_QUERY_MAX / query.flat().length);
  const matchForm = (hashes: readonly number[]): object =>
    allOf(hashes.slice(0, tokensPerForm).map((hash) => ({ term: { tokens: encodeToken(hash) } })));
  const conversations = splitRawIds(scope.conversations).map(encodeUuid);
  return {
    size: limit,
    sort: [{ lastTimeMs: 'desc' }, { conversation: 'desc' }, { first: 'desc' }],
    query: allOf([
      anyOf(
        splitIntoChunks(conversations, TERMS_MAX).map((conversation) => ({
          terms: { conversation },
        })),
      ),
      compare('lastTimeMs', 'gte', fromTimeMs),
      ...(untilTimeMs === 0 ? [] : [compare('firstTimeMs', 'lte', untilTimeMs)]),
      ...(before === undefined ? [] : [matchOlder(before)]),
      ...query.map((forms) => anyOf(forms.map(matchForm))),
    ]),
  };
}

/** Matches the parts that begin before a row. */
export function matchBefore(conversation: string, row: number): object {
  return allOf([{ term: { conversation } }, compare('first', 'lt', row)]);
}

function matchOlder({ timeMs, conversation, sequence }: SearchPosition): object {
  const id = encodeUuid(conversation);
  const onTie = anyOf([{ range: { conversation: { lt: id } } }, matchBefore(id, sequence)]);
  return anyOf([
    compare('firstTimeMs', 'lt', timeMs),
    allOf([compare('firstTimeMs', 'lte', timeMs), onTie]),
  ]);
}

/** A request can contain a time that rounds to a number beyond the range of `long`. */
function compare(field: string, operator: 'lt' | 'lte' | 'gte', value: number): object {
  return {
    range: { [field]: { [operator]: Math.max(-1, Math.min(value, Number.MAX_SAFE_INTEGER)) } },
  };
}

function allOf(filter: readonly object[]): object {
  return { bool: { filter } };
}

/** An empty `should` would match every document. */
function anyOf(should: readonly object[]): object {
  return should.length === 0 ? { match_none: {} } : { bool: { should, minimum_should_match: 1 } };
}

function encodeToken(hash: number): string {
  return (hash >>> 0).toString(36);
}
