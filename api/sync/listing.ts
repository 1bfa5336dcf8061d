/**
 * Implements Sync.ListConversations, which returns pages of changed conversations, newest first. The server does not
 * keep any state between pages. Each page runs a new query that continues after the last conversation of the previous
 * page. A conversation that changes in the meantime moves to the top and is missing from the remaining pages. The next
 * listing includes it, because the sync token comes from the first page.
 *
 * With `allowPartial`, a page omits the conversations in unavailable shards. That page and all later pages are marked as
 * incomplete, and the list ends without a sync token.
 */
import { ByteReader, ByteWriter } from '../../core/bytes.ts';
import { ParleyError } from '../../core/errors.ts';
import type { Plain } from '../../proto/codec.ts';
import type { ListConversationsRequest } from '../../proto/gen/parley/client/v1/sync_pb.ts';
import { renderUnavailable } from './availability.ts';
import {
  getAvailableChangesSince,
  getChangesSince,
  filterStillLeft,
  newestFirst,
  fetchViews,
  type ChangedConversation,
} from './changes.ts';
import { PAGE_DEFAULT, PAGE_MAX, RECENT_CONVERSATIONS } from '../validation/limits.ts';
import { badField } from '../validation/field-errors.ts';
import type { Routine } from '../routines/routine.ts';
import type { Caller } from '../methods/caller.ts';
import type { GatewayContext } from '../methods/contract.ts';
import {
  toBase64Url,
  encodeSyncToken,
  fromBase64Url,
  readIndexes,
  getUsablePosition,
  writeIndexes,
  type SyncPosition,
} from './sync-token.ts';
import type { Reply } from '../routines/handler.ts';

export type ListRequest = Plain<ListConversationsRequest>;

export interface ListedPosition extends SyncPosition {
  /** True if the position comes from a page token, and so may be older than the connection. */
  readonly isFromEarlierPage?: boolean;
}

export interface ListResult {
  readonly response: Reply<'Sync.ListConversations'>['response'];
  /** The sync position of a device that has stored all pages. Set only on the last page of a complete list. */
  readonly position: ListedPosition | undefined;
}

const PAGE_TOKEN_VERSION = 1;
/** Marks a token that follows an incomplete page. The layout is the same. */
const PARTIAL_PAGE_TOKEN_VERSION = 2;
const PAGE_TOKEN_TTL_MS = 24 * 3_600_000;
const MESSAGES_MAX = 50;

interface PageCursor {
  readonly position: SyncPosition;
  readonly last: Pick<ChangedConversation, 'conversation' | 'timeMs'>;
  /** True if an earlier page was incomplete. */
  readonly isPartial: boolean;
}

export function* listConversations(
  request: ListRequest,
  caller: Caller,
  context: GatewayContext,
): Routine<ListResult> {
  const since = parseSince(request.since, caller, context);
  if (request.messages < 0) throw badField('messages', 'must not be negative');
  const page =
    request.pageToken === '' ? undefined : decodePageToken(request, caller, context.wallMs());
  const getChanges = request.allowPartial ? getAvailableChangesSince : getChangesSince;
  const changes = yield* getChanges(caller, context, since);
  const isPartial = page?.isPartial === true || changes.unavailable !== undefined;
  const position = page?.position ?? changes.position;
  const after = page?.last;
  const rest =
    after === undefined
      ? changes.changed
      : changes.changed.filter((entry) => newestFirst(entry, after) > 0);
  const batch = rest.slice(0, clampPageSize(request.pageSize));
  const recentOf = after === undefined && request.messages > 0 ? RECENT_CONVERSATIONS : 0;
  const views = yield* fetchViews(caller, batch, {
    each: Math.min(request.messages, MESSAGES_MAX),
    of: recentOf,
  });
  const shown = batch.slice(0, views.answered);
  const removed = after === undefined ? yield* filterStillLeft(caller, changes.left) : [];
  const isLast = shown.length === rest.length;
  const isComplete = isLast && !isPartial;
  const last = shown.at(-1);
  const response = {
    conversations: views.conversations,
    recent: views.recent,
    removed,
    total: changes.changed.length,
    syncToken: isComplete
      ? encodeSyncToken({ epoch: context.epoch(), timeMs: context.wallMs(), position }, caller.user)
      : '',
    nextPageToken:
      isLast || last === undefined
        ? ''
        : encodePageToken({ position, last, isPartial }, request, caller, context.wallMs()),
    ...(isPartial ? { unavailable: renderUnavailable(changes.unavailable) } : {}),
  };
  const listed = page === undefined ? position : { ...position, isFromEarlierPage: true };
  return { response, position: isComplete ? listed : undefined };
}

function clampPageSize(pageSize: number): number {
  if (pageSize <= 0) return PAGE_DEFAULT;
  return Math.min(pageSize, PAGE_MAX);
}

function parseSince(
  since: string,
  caller: Caller,
  context: GatewayContext,
): SyncPosition | undefined {
  if (since === '') return undefined;
  const position = getUsablePosition(since, caller.user, context);
  if (position === undefined)
    throw new ParleyError('BAD_CURSOR', 'since is not a valid sync token, or has expired', {
      field: 'since',
    });
  return position;
}

// Layout: version (u8), issue time (u53), caller (8 bytes), arguments hash (u32), the last conversation's time (u53)
// and ID (16 bytes), account sequence number (u53), indexes.
function encodePageToken(
  page: PageCursor,
  request: ListRequest,
  caller: Caller,
  nowMs: number,
): string {
  const out = new ByteWriter(128);
  out
    .u8(page.isPartial ? PARTIAL_PAGE_TOKEN_VERSION : PAGE_TOKEN_VERSION)
    .u53(nowMs)
    .raw(caller.user.subarray(8, 16))
    .u32(hashArguments(request));
  out.u53(page.last.timeMs).raw(page.last.conversation).u53(page.position.accountSequence);
  writeIndexes(out, page.position);
  return toBase64Url(out.finish());
}

function decodePageToken(request: ListRequest, caller: Caller, nowMs: number): PageCursor {
  const refused = new ParleyError(
    'BAD_PAGE_TOKEN',
    'the page token does not belong to this list, or is older than 24 hours',
    { field: 'pageToken' },
  );
  const bytes = fromBase64Url(request.pageToken);
  if (bytes === undefined || bytes.length < 55) throw refused;
  const isPartial = request.allowPartial && bytes[0] === PARTIAL_PAGE_TOKEN_VERSION;
  if (bytes[0] !== PAGE_TOKEN_VERSION && !isPartial) throw refused;
  const input = new ByteReader(bytes, 1);
  const isFresh = nowMs - input.u53() <= PAGE_TOKEN_TTL_MS;
  const isOwn = input.raw(8).every((byte, i) => byte === caller.user[8 + i]);
  const isSame = input.u32() === hashArguments(request);
  const last = { timeMs: input.u53(), conversation: input.raw(16) };
  const accountSequence = input.u53();
  const shards = readIndexes(input);
  const isWhole = shards !== undefined;
  const isCounted = Number.isSafeInteger(accountSequence) && Number.isSafeInteger(last.timeMs);
  if (!isFresh || !isOwn || !isSame || !isWhole || !isCounted) throw refused;
  return { position: { accountSequence, ...shards }, last, isPartial };
}

/** Hashes the arguments that a page token is bound to. */
function hashArguments(request: ListRequest): number {
  return hashText(`${request.messages}|${request.since}`);
}

/** FNV-1a. */
export function hashText(text: string): number {
  let hash = 0x811c9dc5;
  for (const letter of text) {
    hash ^= letter.codePointAt(0) ?? 0;
    hash = Math.imul(hash, 0x01000193) >>> 0;
  }
  return hash;
}
