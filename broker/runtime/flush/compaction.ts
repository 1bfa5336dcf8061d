/**
 * Triggers a full compaction of the state store after message bodies have been erased, so that they are removed from
 * disk within a day. Compaction runs concurrently with flushes, because blocking flushes would cause sends to be
 * rejected.
 */
import type { Clock } from '../../../core/clock.ts';
import type { Tasks } from '../../../core/concurrency/tasks.ts';
import type { StateStore } from '../../../storage-engine/contract.ts';
import { shardKey } from '../../../storage-engine/keys.ts';
import { SHARD_PART } from './shard-meta.ts';

/** A compaction costs as much as copying the whole store, so erasures are batched for almost a day. */
const COMPACT_MS = 20 * 60 * 60 * 1000;
/**
 * The compaction delay when erasure markers are found at startup. This ensures that a store that restarts daily still
 * gets compacted.
 */
const COMPACT_AT_START_MS = 60_000;

interface CompactionDependencies {
  readonly state: StateStore;
  readonly clock: Clock;
  readonly tasks: Tasks;
  readonly erased: ErasedShards;
  /** Whether a long-lived view is open. A compaction would have to keep the erased data that the view can see. */
  readonly hasView?: () => boolean;
}

/**
 * The value of SHARD_PART.erased: a u8 version, a u8 that is always 1, and four zero bytes. Before RocksDB 11, the
 * server used this value to list what needed compacting. Now all files are compacted regardless of the value.
 */
export const ERASED_MARKER: Uint8Array = Uint8Array.of(1, 1, 0, 0, 0, 0);

/**
 * Tracks the shards whose erased message bodies are still present in older store files. A per-shard marker is written
 * in the same batch as the flush that erased the bodies, so this information survives a restart.
 */
export class ErasedShards {
  /** For each shard, whether anything has been erased since the current compaction started. */
  readonly #shards = new Map<number, boolean>();

  get isEmpty(): boolean {
    return this.#shards.size === 0;
  }

  /** Records that bodies were erased, by this process or an earlier one. Returns the marker to store with the flush. */
  add(shard: number): Uint8Array {
    this.#shards.set(shard, true);
    return ERASED_MARKER;
  }

  /** Called when a full compaction starts. Bodies erased after this point may still end up in the new files. */
  begin(): void {
    for (const shard of this.#shards.keys()) this.#shards.set(shard, false);
  }

  /** Called when the compaction finishes. Returns the shards whose markers should be deleted. */
  finish(): readonly number[] {
    const done = [...this.#shards].filter(([, isFresh]) => !isFresh).map(([shard]) => shard);
    for (const shard of done) this.#shards.delete(shard);
    return done;
  }
}

export class Compaction {
  readonly #deps: CompactionDependencies;
  /** The last time a compaction finished or was skipped because there was nothing to compact. */
  #idleSinceMs: number;
  #phase: 'resting' | 'running' | 'ended' = 'resting';

  constructor(deps: CompactionDependencies) {
    this.#deps = deps;
    this.#idleSinceMs = deps.clock.monotonicMs();
    if (!deps.erased.isEmpty) this.#idleSinceMs -= COMPACT_MS - COMPACT_AT_START_MS;
  }

  /** Starts a compaction if one is due, without waiting for it to finish. Only called when no other writer is running. */
  async step(): Promise<void> {
    if (this.#phase === 'running') return;
    const { erased, clock } = this.#deps;
    const nowMs = clock.monotonicMs();
    if (this.#phase === 'ended') await this.#end(nowMs);
    if (erased.isEmpty) this.#idleSinceMs = nowMs;
    if (nowMs - this.#idleSinceMs >= COMPACT_MS && this.#deps.hasView?.() !== true) this.#begin();
  }

  #begin(): void {
    const { tasks, state, erased } = this.#deps;
    try {
      tasks.run('store.compact', async () => {
        this.#phase = 'running';
        erased.begin();
        try {
          await state.compact();
          this.#phase = 'ended';
        } catch (thrown) {
          // Shutdown interrupts the compaction. The markers are found again at the next startup.
          if (state.health !== 'closing' && state.health !== 'closed') throw thrown;
        }
      });
    } catch {
      // Too many tasks are running. The next step will start the compaction.
    }
  }

  async #end(nowMs: number): Promise<void> {
    const { state, erased } = this.#deps;
    const batch = state.newBatch();
    for (const shard of erased.finish()) batch.del(shardKey(shard, SHARD_PART.erased));
    await batch.write({ sync: true });
    this.#phase = 'resting';
    this.#idleSinceMs = nowMs;
  }
}
