/**
 * Implements Messages.Search. The index returns conversation parts that may contain the search terms, and the rows that
 * it does not cover yet. Both are read with the caller's permissions, newest first, and matched against the actual text.
 * As a result, leaving a group and sending, deleting, editing or expiring a message all take effect immediately.
 */
import { isZero, sameBytes } from '../../core/bytes.ts';
import { ParleyError } from '../../core/errors.ts';
import { encodeId } from '../../core/ids.ts';
import { isSummarizedByData } from '../../core/portable/messages/message-kinds.ts';
import {
  findSnippet,
  isQueryTooLong,
  parseQuery,
  toSearchableTexts,
  type SearchableText,
  type Term,
} from '../../core/portable/search/message-query.ts';
import {
  isMedia,
  isOfKind,
  kindLabel,
  SEARCH_KINDS,
  senderLabel,
  getSpellings,
  type SearchKind,
  type Snippet,
} from '../../core/portable/search/search-normalization.ts';
import type { Plain } from '../../proto/codec.ts';
import type {
  SearchHit,
  SearchMessagesRequest,
} from '../../proto/gen/parley/client/v1/messages_pb.ts';
import { checkFields } from '../validation/field-rule.ts';
import { SEARCH_ORDERS } from '../validation/limits.ts';
import { REQUEST_RULES } from '../validation/request-rules.ts';
import { addChannels, type SearchScope, type ScopeContext } from './channel-scope.ts';
import { MessageMerge } from './message-merge.ts';
import { PartReader, type Candidate } from './part-reader.ts';
import { readPlainText } from './plain-text.ts';
import { decodeSearchToken, encodeSearchToken } from './search-cursor.ts';
import { parseAddress } from '../methods/address.ts';
import type { Caller } from '../methods/caller.ts';
import type { Content, GatewayContext } from '../methods/contract.ts';
import { splitIds } from '../sync/changes.ts';
import { listUnavailableShards } from '../sync/availability.ts';
import { readOwnDirectory } from '../sync/directory.ts';
import { hashText } from '../sync/listing.ts';
import { badField, oneOf } from '../validation/field-errors.ts';
import type { Routine } from '../routines/routine.ts';
import { readConversation } from '../routines/read-conversation.ts';

export type SearchRequest = Plain<SearchMessagesRequest>;
type Hit = Plain<SearchHit>;

interface SearchResult {
  readonly response: {
    readonly hits: readonly Hit[];
    readonly nextPageToken: string;
    readonly truncated?: boolean;
    readonly incomplete: boolean;
  };
  readonly replayed: false;
}

type ContentDecoder = Pick<GatewayContext, 'decodeContent'>;
type SearchContext = Pick<GatewayContext, 'decodeContent' | 'shardCount'>;

interface SearchCriteria {
  readonly text: string;
  readonly terms: readonly Term[];
  readonly labels: readonly string[];
  readonly senderUserId: string;
  readonly kind: SearchKind | undefined;
  readonly fromTimeMs: number;
  readonly untilTimeMs: number;
}

const PAGE_DEFAULT = 20;
const PAGE_MAX = 100;
/** A search lets other work run after matching about this much normalized text. */
const SLICE_UNITS = 2 ** 13;
const SLICE_ENTITIES = 1024;
/** A request stops and returns a page token after scanning this much normalized text. */
const TEXT_UNITS_MAX = 2 ** 20;
/** In the worst case, matching compares the whole query at every offset, so longer queries scan proportionally less text. */
const SHORT_QUERY_UNITS = 32;
/** A page that has hits ends after this much unindexed text, so that a long tail does not delay them. */
const TAIL_UNITS_MAX = TEXT_UNITS_MAX / 6;
/** Decoding a byte costs about this share of matching a unit of text. */
const READ_COST = 1 / 4;

/** An unavailable shard fails the search only if the index returns a part that is stored in it. */
export function* searchMessages(
  request: SearchRequest,
  caller: Caller,
  context: ScopeContext & ContentDecoder,
): Routine<SearchResult> {
  const wanted = parseCriteria(request);
  yield [{ ask: 'search-turn', userId: caller.userId, entitiesRead: 0 }];
  const { open, epoch } = yield* readOwnDirectory(caller, context, 0, {
    allowPartial: true,
    skipShards: [...listUnavailableShards(context)],
  });
  const own = { open: open.slice(), epoch };
  const scope = request.includeChannels
    ? yield* addChannels(own, parseNamed(request, caller), caller, context)
    : own;
  return yield* searchWithin(
    request,
    caller,
    { ...scope, decodeContent: context.decodeContent, shardCount: context.shardCount },
    wanted,
  );
}

/** Searches the given conversations with the caller's permissions. */
export function* searchWithin(
  request: SearchRequest,
  caller: Caller,
  scope: SearchScope & SearchContext,
  wanted: SearchCriteria = parseCriteria(request),
): Routine<SearchResult> {
  const order = oneOf(request.order, SEARCH_ORDERS, 'order');
  const pageSize = request.pageSize <= 0 ? PAGE_DEFAULT : Math.min(request.pageSize, PAGE_MAX);
  const { open, epoch, mayPreview = false } = scope;
  const named = parseNamed(request, caller);
  const owner = { user: caller.user, argumentsHash: hashArguments(request) };
  const cursor = request.pageToken === '' ? undefined : decodeSearchToken(request.pageToken, owner);
  // Do not reveal a conversation that the caller cannot read, even through a page token.
  if (named !== undefined && !splitIds(open).some((one) => sameBytes(one, named)))
    return { response: { hits: [], nextPageToken: '', incomplete: false }, replayed: false };
  const { text, labels, fromTimeMs, untilTimeMs } = wanted;
  const tailFor = { user: caller.user, epoch, mayPreview };
  const merge = new MessageMerge(
    { conversations: named ?? open, query: text, labels, fromTimeMs, untilTimeMs, tailFor },
    new PartReader({ caller, mayPreview, shardCount: scope.shardCount }),
    cursor,
  );
  const criteria = { ...wanted, decodeContent: scope.decodeContent };
  const scan = new PageScan(merge, criteria, caller, order === 'best' ? undefined : pageSize);
  const hasMore = yield* scan.run();
  // Encrypted content is never a candidate, so this check is only needed if there was none. A channel is not encrypted.
  if (merge.isEmpty && named !== undefined && !mayPreview) yield* assertSearchable(named, caller);
  const incomplete = merge.isIncomplete || scope.isIncomplete === true;
  if (order === 'best') return pickBestHits(scan.hits, wanted, pageSize, { hasMore, incomplete });
  const nextPageToken = hasMore ? encodeSearchToken(merge.position, owner) : '';
  return { response: { hits: scan.hits, nextPageToken, incomplete }, replayed: false };
}

/** Matches candidates, newest first, until the page is full or the request's budget is spent. */
class PageScan {
  readonly hits: Hit[] = [];
  readonly #merge: MessageMerge;
  readonly #wanted: SearchCriteria & ContentDecoder;
  readonly #caller: Caller;
  readonly #pageSize: number | undefined;
  /** A search that has only one page keeps this much of its budget for the index. */
  readonly #reservedUnits: number;
  #unitsLeft: number;
  #tailUnits = 0;
  /** The entities decoded since the last turn. They make a message expensive without adding to its text. */
  #entitiesRead = 0;

  /** `pageSize` is undefined if the search has only one page. */
  constructor(
    merge: MessageMerge,
    wanted: SearchCriteria & ContentDecoder,
    caller: Caller,
    pageSize: number | undefined,
  ) {
    this.#merge = merge;
    this.#wanted = wanted;
    this.#caller = caller;
    this.#pageSize = pageSize;
    this.#unitsLeft = getTextBudget(wanted);
    this.#reservedUnits = pageSize === undefined ? this.#unitsLeft / 2 : -Infinity;
  }

  /** Returns true if candidates may remain. */
  *run(): Routine<boolean> {
    const merge = this.#merge;
    for (;;) {
      const next = yield* merge.peek();
      if (next === 'end' || next === 'budget') return next === 'budget';
      if (next.isTail && this.#unitsLeft <= this.#reservedUnits) {
        merge.abandonTail();
        continue;
      }
      if (this.#isSpent(next.isTail)) return true;
      const hit = yield* this.#match(next);
      if (hit !== undefined && this.hits.length === this.#pageSize) return true;
      if (hit !== undefined) this.hits.push(hit);
      merge.advance(next);
    }
  }

  #isSpent(isTail: boolean): boolean {
    const canEndEarly = isTail && this.#pageSize !== undefined && this.hits.length > 0;
    return this.#unitsLeft <= 0 || (canEndEarly && this.#tailUnits > TAIL_UNITS_MAX);
  }

  *#match(candidate: Candidate): Routine<Hit | undefined> {
    const { senderUserId, kind, terms, decodeContent } = this.#wanted;
    if (senderUserId !== '' && encodeId('usr', candidate.sender) !== senderUserId) return undefined;
    const body = readPlainText(candidate.content);
    const decoded = body === undefined ? decodeContent(candidate.content) : undefined;
    const content = decoded ?? {
      message: { text: { body: body ?? '' }, attachments: [], fallback: '' },
    };
    const message = { senderUserId, content };
    const isWanted =
      message.content.message !== undefined && (kind === undefined || isOfKind(message, kind));
    const texts = isWanted ? toSearchableTexts(message) : [];
    const shown = findSnippet(terms, texts);
    const hit = shown && toHit(candidate, decoded ?? decodeContent(candidate.content), shown, kind);
    const units = Math.max(countUnits(texts), candidate.content.length * READ_COST);
    if (candidate.isTail) this.#tailUnits += units;
    this.#entitiesRead += decoded?.message?.text?.entities?.length ?? 0;
    if (units > this.#unitsLeft % SLICE_UNITS || this.#entitiesRead >= SLICE_ENTITIES) {
      yield [{ ask: 'search-turn', userId: this.#caller.userId, entitiesRead: this.#entitiesRead }];
      this.#entitiesRead = 0;
    }
    this.#unitsLeft -= units;
    return hit;
  }
}

function parseNamed({ conversationId }: SearchRequest, { user }: Caller): Uint8Array | undefined {
  return conversationId === ''
    ? undefined
    : parseAddress(conversationId, user, 'conversationId').conversation;
}

function getTextBudget({ text }: SearchCriteria): number {
  const queryUnits = Math.max(SHORT_QUERY_UNITS, ...getSpellings(text).map(({ length }) => length));
  return (TEXT_UNITS_MAX * SHORT_QUERY_UNITS) / queryUnits;
}

function countUnits(texts: readonly SearchableText[]): number {
  let units = 0;
  for (const { spellings } of texts) for (const { length } of spellings) units += length;
  return units;
}

function pickBestHits(
  hits: readonly Hit[],
  wanted: SearchCriteria,
  pageSize: number,
  { hasMore, incomplete }: { readonly hasMore: boolean; readonly incomplete: boolean },
): SearchResult {
  const best = hits.toSorted(
    (a, b) => rankHit(b, wanted) - rankHit(a, wanted) || b.timeMs - a.timeMs,
  );
  const response = {
    hits: best.slice(0, pageSize),
    nextPageToken: '',
    truncated: hasMore || incomplete || best.length > pageSize,
    incomplete,
  };
  return { response, replayed: false };
}

function* assertSearchable(conversation: Uint8Array, caller: Caller): Routine<void> {
  const { encryption, encryptedFrom } = yield* readConversation(conversation, caller);
  // Messages from before encryption was turned on stay searchable.
  if (encryption === 'mls' && encryptedFrom === 0)
    throw new ParleyError(
      'ENCRYPTED_NO_SEARCH',
      'this conversation is end-to-end encrypted: search it on a device',
    );
}

function parseCriteria(request: SearchRequest): SearchCriteria {
  const { query: text, senderUserId, fromTimeMs, untilTimeMs } = request;
  checkFields(request, REQUEST_RULES.SearchMessagesRequest);
  const kind = request.kind === '' ? undefined : oneOf(request.kind, SEARCH_KINDS, 'kind');
  if (isQueryTooLong(text)) throw badField('query', 'is too long: search for fewer words');
  const terms = parseQuery(text);
  const labels = [
    ...(senderUserId === '' ? [] : [senderLabel(senderUserId)]),
    ...(kind === undefined ? [] : [kindLabel(kind)]),
  ];
  const isBrowsing = text === '' && (request.conversationId !== '' || fromTimeMs + untilTimeMs > 0);
  if (terms.length + labels.length === 0 && !isBrowsing)
    throw badField('query', 'must contain a word');
  return { text, terms, labels, senderUserId, kind, fromTimeMs, untilTimeMs };
}

function toHit(
  { conversation, sequence, sender, timeMs, channelName }: Candidate,
  content: Content,
  shown: Snippet,
  kind: SearchKind | undefined,
): Hit {
  const conversationId = encodeId('cnv', conversation);
  const senderUserId = isZero(sender) ? '' : encodeId('usr', sender);
  const { attachments = [], custom } = content.message ?? {};
  const files = attachments.map((file) => ({ ...file, preview: new Uint8Array() }));
  const lifetimeMs = content.message?.expireAfterMs ?? 0;
  const expireTimeMs = lifetimeMs && timeMs + lifetimeMs;
  return {
    conversationId,
    sequence,
    senderUserId,
    timeMs,
    captionLength: 0,
    ...shown,
    media: kind === 'media' ? files.filter(isMedia) : [],
    attachments: kind === 'media' ? [] : files,
    ...(custom && isSummarizedByData({ custom }) && { custom }),
    channelName,
    expireTimeMs,
  };
}

/** An exact match of the whole query ranks highest, followed by whole-word matches. */
function rankHit({ snippet, highlights }: Hit, { text, terms }: SearchCriteria): number {
  const isPhrase = snippet.toLowerCase().includes(text.trim().toLowerCase());
  const lengths = new Set(terms.map(([typed]) => typed?.pieces.join(' ').length));
  const wholeWords = highlights.filter(({ length }) => lengths.has(length)).length;
  return (isPhrase ? 100 : 0) + Math.min(wholeWords, 99);
}

/** Omits `includeChannels` unless it is set, because issued tokens hold this hash. */
function hashArguments(request: SearchRequest): number {
  const { pageSize: _size, pageToken: _token, includeChannels, ...rest } = request;
  return hashText(JSON.stringify(includeChannels ? { ...rest, includeChannels } : rest));
}
