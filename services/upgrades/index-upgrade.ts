/**
 * Upgrades the 0.2.0 index in the background: backfills the rows that are only in the legacy index, and then frees the
 * legacy index. The upgrade runs between the indexer's rounds, so the two never write to the same conversation
 * concurrently.
 */
import { countShards } from '../../core/shard-count.ts';
import { BLOCK_ROWS, type Backfill, type BackfillStep } from '../indexes/search/contract.ts';
import { getBlockNumber } from '../indexes/search/part-builder.ts';
import type { IndexUpgradeOptions } from '../indexes/search/postgres-index.ts';

const CONVERSATIONS_AT_ONCE = 16;
/** The number of blocks that fit in one broker page. */
const BLOCKS_AT_ONCE = 3;
/** New messages wait at most this long to be indexed, plus the time for one step and its throttle delay. */
const TURN_MS = 300;
/** The poll interval while only other workers have work left. */
const POLL_MS = 2_000;

export class IndexUpgrade {
  readonly #options: IndexUpgradeOptions;
  #isFinished = false;
  #pollAtMs = -Infinity;

  constructor(options: IndexUpgradeOptions) {
    this.#options = options;
  }

  /** Runs the upgrade for a short time. Returns true if this worker has more work to do immediately. */
  async advance(): Promise<boolean> {
    const { tables, legacy, shards, getOwnedShards, throttle, clock } = this.#options;
    const beganMs = clock.monotonicMs();
    if (this.#isFinished || beganMs < this.#pollAtMs) return false;
    for (;;) {
      const stepBeganMs = clock.monotonicMs();
      const due = await tables.listBackfills(
        countShards(shards),
        getOwnedShards(),
        CONVERSATIONS_AT_ONCE,
      );
      if (due.length === 0) break;
      const steps = await Promise.all(due.map((backfill) => this.#read(backfill)));
      await tables.putBackfill({
        parts: steps.flatMap(({ parts }) => parts),
        stale: steps.flatMap(({ stale }) => stale),
        next: steps.flatMap(({ next }) => next),
      });
      await throttle(clock.monotonicMs() - stepBeganMs);
      if (clock.monotonicMs() - beganMs >= TURN_MS) return true;
    }
    this.#pollAtMs = clock.monotonicMs() + POLL_MS;
    if (await legacy.isNeeded()) return false;
    if (!(await legacy.isEmpty())) await legacy.clear();
    this.#isFinished = true;
    return false;
  }

  async #read(backfill: Backfill): Promise<BackfillStep> {
    const { conversation, block, legacyThrough, through } = backfill;
    const done = getBlockNumber(legacyThrough) + 1;
    const end = Math.min(block + BLOCKS_AT_ONCE, done);
    const last = Math.min(end * BLOCK_ROWS - 1, through);
    const { parts, firstKept } = await this.#options.builder.rebuild(backfill, last);
    const stale = Array.from({ length: end - block }, (_, i) => ({
      conversation,
      block: block + i,
    }));
    const next = firstKept === undefined ? done : Math.max(end, getBlockNumber(firstKept));
    return { parts, stale, next: [{ ...backfill, nextBlock: next }] };
  }
}
