/**
 * Computes what has changed for a user since a given position. Hello, ListConversations(since), resyncs and
 * audits all use this routine. For a live connection, the gateway registers its routes first, so any
 * concurrent change is either included in the result or pushed.
 */
import { compareBytes, EMPTY } from '../../core/bytes.ts';
import { retryError } from '../../core/errors.ts';
import { encodeId, getSlot } from '../../core/ids.ts';
import type { Shallow } from '../../proto/codec.ts';
import type { ViewsAnswer } from '../../proto/gen/parley/broker/v1/link_pb.ts';
import {
  allUnavailable,
  getShard,
  isShardFailure,
  listUnavailableShards,
  type Unavailable,
} from './availability.ts';
import { readRoutedDirectory, type Directory } from './directory.ts';
import { repeatAfterSplit } from '../routines/repeat-after-split.ts';
import { shallowQuery, query, type Query, type Routine } from '../routines/routine.ts';
import type { Caller } from '../methods/caller.ts';
import type { GatewayContext } from '../methods/contract.ts';
import {
  EMPTY_POSITION,
  packIndexes,
  resizePosition,
  unpackIndexes,
  type SyncPosition,
} from './sync-token.ts';

export interface ChangedConversation {
  readonly conversation: Uint8Array;
  readonly timeMs: number;
  /**
   * True if the conversation was added to the user's directory after the given position. A connection that was opened
   * in the meantime may not have been notified.
   */
  readonly isJoined: boolean;
}

interface Changes {
  /** Most recently changed first. */
  readonly changed: readonly ChangedConversation[];
  /** The raw IDs of conversations removed from the directory. Call `filterStillLeft` before reporting them to a client. */
  readonly left: readonly Uint8Array[];
  /** The concatenated raw IDs of all conversations in the directory. */
  readonly open: Uint8Array;
  /** The lists above include every change at or below this position. */
  readonly position: SyncPosition;
  /** The part that could not be read. `position` does not advance for that part. */
  readonly unavailable: Unavailable | undefined;
}

/** The maximum number of conversations in one Link.Views response. */
const VIEWS_MAX = 200;

/** Returns all changes, or fails if any shard is unavailable. */
export function* getChangesSince(
  caller: Caller,
  context: GatewayContext,
  since: SyncPosition = EMPTY_POSITION,
): Routine<Changes> {
  // Without this check, the request would be retried until its deadline.
  if (listUnavailableShards(context).length > 0) {
    const { unavailable } = yield* getAvailableChangesSince(caller, context, since);
    if (unavailable !== undefined && (unavailable.isAll || unavailable.conversations.length > 0))
      throw retryError(
        'SHARD_UNAVAILABLE',
        'some conversations are temporarily unavailable: retry later, or call Sync.ListConversations with allowPartial',
      );
  }
  return yield* repeatAfterSplit(context, () => findChanges(caller, context, since));
}

/** Returns the changes in the available shards, and reports the rest in `unavailable`. */
export function* getAvailableChangesSince(
  caller: Caller,
  context: GatewayContext,
  since: SyncPosition = EMPTY_POSITION,
  { isLive = false }: { readonly isLive?: boolean } = {},
): Routine<Changes> {
  let skipShards = listUnavailableShards(context);
  // Each retry skips more shards than the previous attempt, so the loop ends.
  while (!skipShards.includes(getShard(caller.user, context))) {
    try {
      const options = { allowPartial: true, skipShards, isLive };
      return yield* repeatAfterSplit(context, () => findChanges(caller, context, since, options));
    } catch (error) {
      const known = new Set([...skipShards, ...listUnavailableShards(context)]);
      if (!isShardFailure(error) || known.size === skipShards.length) throw error;
      skipShards = [...known];
    }
  }
  return {
    changed: [],
    left: [],
    open: EMPTY,
    position: since,
    unavailable: allUnavailable(caller, context),
  };
}

function* findChanges(
  caller: Caller,
  context: GatewayContext,
  given: SyncPosition,
  options?: Parameters<typeof readRoutedDirectory>[3],
): Routine<Changes> {
  const directory = yield* readRoutedDirectory(caller, context, given.accountSequence, options);
  const since = resizePosition(given, context);
  const sinceIndexes = unpackIndexes(since.pairs);
  const skipped = new Set(directory.unconfirmedShards);
  const joined = new Set(
    given === EMPTY_POSITION ? [] : splitIds(directory.joined).map((raw) => encodeId('cnv', raw)),
  );
  const isSkipped = (raw: Uint8Array): boolean => skipped.has(getShard(raw, context));
  const questions = buildShardQueries(
    directory,
    { sinceIndexes, joined },
    context.shardCount,
  ).filter(({ shard }) => !skipped.has(shard));
  const left = given === EMPTY_POSITION ? [] : splitIds(directory.left);
  const unread = skipped.size === 0 ? [] : [...splitIds(directory.open), ...left].filter(isSkipped);
  const indexes = new Map<number, number>();
  for (const shard of skipped) indexes.set(shard, sinceIndexes.get(shard) ?? 0);
  const changed: ChangedConversation[] = [];
  if (questions.length > 0) {
    const answer = yield* query({
      method: 'Link.Changed',
      key: caller.user,
      caller,
      request: { shards: questions },
    });
    for (const shard of answer.shards) {
      // If there are two responses for one shard, use the lower index, because the combined result is only complete up
      // to that index.
      indexes.set(shard.shard, Math.min(indexes.get(shard.shard) ?? Infinity, shard.askedAtIndex));
      for (const [i, conversation] of splitIds(shard.changed).entries())
        changed.push({
          conversation,
          timeMs: shard.changeTimeMs[i] ?? 0,
          isJoined: joined.size > 0 && joined.has(encodeId('cnv', conversation)),
        });
    }
  }
  changed.sort(newestFirst);
  return {
    changed,
    open: directory.open,
    left: left.filter((raw) => !isSkipped(raw)),
    position: {
      ...since,
      // The user may have joined or left a skipped conversation, and a later call must still see that entry.
      accountSequence: unread.length > 0 ? since.accountSequence : directory.accountSequence,
      pairs: packIndexes(indexes),
    },
    unavailable:
      skipped.size === 0
        ? undefined
        : {
            shards: [...skipped],
            shardCount: context.shardCount,
            conversations: unread,
            isAll: false,
          },
  };
}

/**
 * Returns the caller's view of the first `answered` conversations. Conversations that the caller can no longer see are
 * omitted.
 */
export function* fetchViews(
  caller: Caller,
  conversations: readonly Pick<ChangedConversation, 'conversation'>[],
  messages: { readonly each: number; readonly of: number },
): Routine<Shallow<ViewsAnswer>> {
  if (conversations.length === 0)
    return { conversations: [], recent: [], answered: 0, places: [], recentPlaces: [] };
  return yield* shallowQuery(buildViewsQuery(caller, conversations, messages));
}

function buildViewsQuery(
  caller: Caller,
  conversations: readonly Pick<ChangedConversation, 'conversation'>[],
  messages: { readonly each: number; readonly of: number },
): Query<'Link.Views'> {
  return {
    method: 'Link.Views',
    key: caller.user,
    caller,
    request: {
      conversations: joinIds(conversations.map(({ conversation }) => conversation)),
      messages: messages.each,
      messagesOf: messages.of,
    },
  };
}

/**
 * Filters the given conversations down to those that the caller is still not a member of. The caller may have been
 * re-added (and notified) since the directory was read, and if we sent a stale removal after that, it would never be
 * corrected.
 */
export function* filterStillLeft(caller: Caller, left: readonly Uint8Array[]): Routine<string[]> {
  const gone: string[] = [];
  for (let at = 0; at < left.length;) {
    const entries = left.slice(at, at + VIEWS_MAX).map((conversation) => ({ conversation }));
    const views = yield* query(buildViewsQuery(caller, entries, { each: 0, of: 0 }));
    const { answered } = views;
    const open = new Set(views.conversations.map(({ conversationId }) => conversationId));
    for (const { conversation } of entries.slice(0, answered)) {
      const id = encodeId('cnv', conversation);
      if (!open.has(id)) gone.push(id);
    }
    at += answered;
  }
  return gone;
}

/** Sorts newest first, breaking ties by ID so that pages have no overlaps or gaps. */
export function newestFirst(
  a: Pick<ChangedConversation, 'conversation' | 'timeMs'>,
  b: Pick<ChangedConversation, 'conversation' | 'timeMs'>,
): number {
  return a.timeMs === b.timeMs ? compareBytes(a.conversation, b.conversation) : b.timeMs - a.timeMs;
}

interface ShardQuery {
  readonly shard: number;
  readonly sinceIndex: number;
  readonly conversations: Uint8Array;
}

/** Builds one query per shard. Newly joined conversations count as changed, regardless of the shard's index. */
function buildShardQueries(
  directory: Directory,
  {
    sinceIndexes,
    joined,
  }: { readonly sinceIndexes: ReadonlyMap<number, number>; readonly joined: ReadonlySet<string> },
  shardCount: number,
): ShardQuery[] {
  const known = new Map<number, Uint8Array[]>();
  const fresh = new Map<number, Uint8Array[]>();
  for (const raw of splitIds(directory.open)) {
    const shard = getSlot(raw) % shardCount;
    const into = joined.size > 0 && joined.has(encodeId('cnv', raw)) ? fresh : known;
    const list = into.get(shard);
    if (list === undefined) into.set(shard, [raw]);
    else list.push(raw);
  }
  const questions: ShardQuery[] = [];
  for (const [shard, raws] of known)
    questions.push({
      shard,
      sinceIndex: sinceIndexes.get(shard) ?? 0,
      conversations: joinIds(raws),
    });
  for (const [shard, raws] of fresh)
    questions.push({ shard, sinceIndex: 0, conversations: joinIds(raws) });
  return questions;
}

export function splitIds(bytes: Uint8Array): Uint8Array[] {
  const ids: Uint8Array[] = [];
  for (let at = 0; at + 16 <= bytes.length; at += 16) ids.push(bytes.subarray(at, at + 16));
  return ids;
}

export function joinIds(raws: readonly Uint8Array[]): Uint8Array {
  const joined = new Uint8Array(raws.length * 16);
  for (const [i, raw] of raws.entries()) joined.set(raw, i * 16);
  return joined;
}
