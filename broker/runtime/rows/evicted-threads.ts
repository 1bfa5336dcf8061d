/**
 * Stores the threads that left the thread index (conversation/thread-index.ts) with unread replies, until each follower
 * has read them. Each unread follower has a key, whose value is the u53 time of the last reply, so a user's threads are
 * a range read. A record per thread, with that time and the index's followers, lets a flush write only the keys that changed.
 */
import { ByteReader, ByteWriter, EMPTY, u53At } from '../../../core/bytes.ts';
import { IdMap } from '../../../core/collections/id-map.ts';
import type { StateBatch, StateStore } from '../../../storage-engine/contract.ts';
import {
  evictedThreadKey,
  readThreadKeyRoot,
  unreadThreadKey,
} from '../../../storage-engine/keys.ts';
import { SEQUENCE_MAX } from '../../../core/ids.ts';
import {
  decodeFollowers,
  findFollowedThread,
  type FollowedThread,
  type IndexEntry,
} from '../../conversation/thread-index.ts';
import type { TimeSlicer } from '../flush/time-slicer.ts';

export interface EvictedThread extends IndexEntry {
  readonly conversation: Uint8Array;
}

export interface ThreadFollower {
  readonly raw: Uint8Array;
  readonly slot: number;
  /** The first row that the follower can read. */
  readonly first: number;
}

/**
 * A read returns this many of a follower's threads with a mention, and this many without, newest root first. Older
 * threads stay stored, and take the place of those that are read.
 */
export const EVICTED_READ_MAX = 1_000;
const LOOKUP_BATCH_SIZE = 256;

/** A shard's changes that are not durable yet. */
export class EvictedThreads {
  #fresh = new IdMap<Map<number, EvictedThread>>();
  #flushing = new IdMap<Map<number, EvictedThread>>();

  set(thread: EvictedThread): void {
    const byRoot = this.#fresh.get(thread.conversation) ?? new Map<number, EvictedThread>();
    this.#fresh.set(thread.conversation, byRoot.set(thread.root, thread));
  }

  /** Returns a copy, by root. */
  list(conversation: Uint8Array): Map<number, EvictedThread> {
    return new Map([
      ...(this.#flushing.get(conversation) ?? []),
      ...(this.#fresh.get(conversation) ?? []),
    ]);
  }

  /** Discards the changes to trimmed roots so that they are never written. */
  drop(conversation: Uint8Array, through: number): void {
    const fresh = this.#fresh.get(conversation);
    for (const root of fresh?.keys() ?? []) if (root <= through) fresh?.delete(root);
  }

  cut(): EvictedThread[] {
    this.#flushing = this.#fresh;
    this.#fresh = new IdMap();
    return [...this.#flushing.values()].flatMap((byRoot) => [...byRoot.values()]);
  }

  onFlushed(): void {
    this.#flushing = new IdMap();
  }
}

export async function readEvictedThreads(
  state: Pick<StateStore, 'range'>,
  pending: EvictedThreads,
  { raw, slot, first }: ThreadFollower,
): Promise<FollowedThread[]> {
  // A flush may discard the pending changes while the older stored keys are being read.
  const newer = pending.list(raw);
  const changed = [...newer.values()].flatMap((entry) => findFollowedThread(entry, slot) ?? []);
  const readKind = async (isMentioned: boolean): Promise<FollowedThread[]> => {
    const entries = await state.range({
      gte: unreadThreadKey(raw, slot, isMentioned, first),
      lt: unreadThreadKey(raw, slot, isMentioned, SEQUENCE_MAX + 1),
      reverse: true,
      limit: EVICTED_READ_MAX + Math.min(newer.size, EVICTED_READ_MAX),
    });
    return entries
      .map(({ key, value }): FollowedThread => {
        const root = readThreadKeyRoot(key);
        return { root, timeMs: u53At(value, 0), hasUnread: true, isMentioned };
      })
      .filter(({ root }) => !newer.has(root))
      .concat(changed.filter((each) => each.isMentioned === isMentioned && each.root >= first))
      .sort((a, b) => b.root - a.root)
      .slice(0, EVICTED_READ_MAX);
  };
  return (await Promise.all([readKind(true), readKind(false)])).flat();
}

export async function putEvictedThreads(
  threads: readonly EvictedThread[],
  batch: StateBatch,
  state: StateStore,
  slices: TimeSlicer,
): Promise<void> {
  for (let from = 0; from < threads.length; from += LOOKUP_BATCH_SIZE) {
    const part = threads.slice(from, from + LOOKUP_BATCH_SIZE);
    const stored = await state.getMany(
      part.map(({ conversation, root }) => evictedThreadKey(conversation, root)),
    );
    for (const [i, thread] of part.entries()) {
      replaceRecord(batch, stored[i], thread);
      if (slices.isOver) await slices.yieldToLoop();
    }
  }
}

/** Deletes the threads of trimmed roots. */
export async function eraseEvictedThreads(
  state: StateStore,
  batch: StateBatch,
  trimmed: { readonly conversation: Uint8Array; readonly from: number; readonly through: number },
): Promise<void> {
  const { conversation, from, through } = trimmed;
  const gte = evictedThreadKey(conversation, from);
  const lt = evictedThreadKey(conversation, through + 1);
  for (const { key, value } of await state.range({ gte, lt })) {
    const root = readThreadKeyRoot(key);
    replaceRecord(batch, value, { conversation, root, timeMs: 0, followers: EMPTY });
  }
}

function replaceRecord(
  batch: StateBatch,
  stored: Uint8Array | undefined,
  thread: EvictedThread,
): void {
  const { conversation, root, timeMs, followers } = thread;
  const input = stored && new ByteReader(stored);
  const old = { root, timeMs: input?.u53() ?? 0, followers: input?.rest() ?? EMPTY };
  const [before, after] = [decodeFollowers(old), decodeFollowers(thread)];
  for (const [slot, isMentioned] of before)
    if (after.get(slot) !== isMentioned)
      batch.del(unreadThreadKey(conversation, slot, isMentioned, root));
  const time = new ByteWriter(8).u53(timeMs).finish();
  for (const [slot, isMentioned] of after)
    if (before.get(slot) !== isMentioned || old.timeMs !== timeMs)
      batch.put(unreadThreadKey(conversation, slot, isMentioned, root), time);
  const key = evictedThreadKey(conversation, root);
  if (after.size > 0)
    batch.put(key, new ByteWriter(8 + followers.length).raw(time).raw(followers).finish());
  else if (stored !== undefined) batch.del(key);
}
