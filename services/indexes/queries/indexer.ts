/** Collects the conversations that the journals report, and indexes each once per flush, however many messages it received. */
import type { Clock } from '../../../core/clock.ts';
import { toParleyError } from '../../../core/errors.ts';
import { IdMap } from '../../../core/collections/id-map.ts';
import {
  RENEW_MS,
  type Consumer,
  type ShardChanges,
  type ShardFailures,
} from '../../../platform/journal/contract.ts';

interface IndexerOptions {
  /** Copies the conversations' current state into the index. */
  readonly refresh: (conversations: readonly Uint8Array[]) => Promise<void>;
  readonly reset: (shard: number) => Promise<void>;
  readonly isIdle: () => boolean;
  readonly clock: Pick<Clock, 'monotonicMs'>;
}

interface Deferred {
  readonly since: number;
  readonly conversations: IdMap<Uint8Array>;
  /** Deferring the shard again would clear its failure report. */
  hasFailed?: boolean;
}

const POLL_MS = 500;
/** A flush is followed by a pause of this many times its duration. */
const PAUSE_FACTOR = 50;
const PAUSE_MS_MAX = 30_000;
const DEFERRED_PER_SHARD_MAX = 4096;

export class ConversationIndexer implements Consumer {
  readonly begins = 'all';
  readonly isIdempotent = true;
  /** False until the indexer has reached the end of its journals once. It defers nothing before that. */
  hasCaughtUp = false;
  readonly #options: IndexerOptions;
  readonly #deferred = new Map<number, Deferred>();
  #flushAtMs = 0;

  constructor(options: IndexerOptions) {
    this.#options = options;
  }

  async process(changes: readonly ShardChanges[]): Promise<ShardFailures> {
    const { clock, refresh } = this.#options;
    const startMs = clock.monotonicMs();
    const isDue = !this.hasCaughtUp || startMs >= this.#flushAtMs;
    const failed = new Map<number, string>();
    for (const { shard, since, conversations } of changes) {
      const deferred: Deferred = this.#deferred.get(shard) ?? {
        since,
        conversations: new IdMap<Uint8Array>(),
      };
      this.#deferred.set(shard, deferred);
      for (const id of conversations) deferred.conversations.set(id, id);
      // A scan, whose `since` is 0, saves its progress regardless of deferred changes.
      const mayDefer = !isDue && since > 0 && deferred.hasFailed !== true;
      if (mayDefer && deferred.conversations.size < DEFERRED_PER_SHARD_MAX) continue;
      try {
        await refresh([...deferred.conversations.values()]);
        this.#deferred.delete(shard);
      } catch (thrown) {
        deferred.hasFailed = true;
        if (toParleyError(thrown).reason !== 'SHARD_UNAVAILABLE') throw thrown;
        failed.set(shard, toParleyError(thrown).message);
      }
    }
    const endMs = clock.monotonicMs();
    if (isDue && this.hasCaughtUp)
      this.#flushAtMs = endMs + Math.min(PAUSE_FACTOR * (endMs - startMs), PAUSE_MS_MAX);
    return failed;
  }

  getDeferredSince(shard: number): number | undefined {
    return this.#deferred.get(shard)?.since;
  }

  async onRoundEnd(isComplete: boolean): Promise<number> {
    const { clock, isIdle } = this.#options;
    this.hasCaughtUp ||= isComplete;
    return isIdle() || this.#flushAtMs - clock.monotonicMs() > RENEW_MS ? RENEW_MS : POLL_MS;
  }

  onEpochChange(shard: number): Promise<void> {
    this.#deferred.delete(shard);
    this.hasCaughtUp = false;
    return this.#options.reset(shard);
  }
}
