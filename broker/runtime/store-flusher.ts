/** Creates a store's flusher, together with the maintenance that runs between flushes. */
import { Compaction, type ErasedShards } from './flush/compaction.ts';
import { Flusher } from './flush/flusher.ts';
import { HeldRowPurger } from './flush/held-rows.ts';
import { StoreMaintenance } from './flush/store-maintenance.ts';
import type { ShardArrays } from './shard/shard-reloader.ts';
import type { StoreDependencies } from './shard/shard-unit.ts';
import type { StoreOptions } from './store-options.ts';

/** Eviction visits every local shard, so a store with more shards than this skips it in some of the flusher's turns. */
const SHARDS_PER_TURN = 64;

interface Dependencies extends StoreDependencies, ShardArrays {
  readonly erased: ErasedShards;
  readonly recordSettings: () => Promise<void>;
  /** Whether a state transfer holds a view of the state store open. */
  readonly hasView: () => boolean;
  readonly trimWal: ConstructorParameters<typeof Flusher>[0]['trimWal'];
}

export function createFlusher(options: StoreOptions, deps: Dependencies): Flusher {
  const { storage, clock, timers, limits } = options;
  const { state } = storage;
  const { residency, hotTail, cache, tasks, units, local, machines, erased, hasView } = deps;
  const maintenance = new StoreMaintenance({
    state,
    clock,
    compaction: new Compaction({ state, clock, tasks, erased, hasView }),
    stamps: deps.stamps,
    getCourierFloor: (shard) => units[shard]?.courier.floor,
  });
  const held = new HeldRowPurger({ state, clock, machines, residency, erased });
  let turns = 0;
  return new Flusher({
    state,
    shards: units,
    local,
    hotTail,
    cache,
    clock,
    timers,
    tasks,
    intervalMs: limits.flushIntervalMs,
    bytesMax: limits.flushBytesMax,
    trimWal: deps.trimWal,
    onErase: (shard) => erased.add(shard),
    maintain: async (mayWrite) => {
      if (++turns % Math.ceil(Math.max(1, local.units.length) / SHARDS_PER_TURN) === 0)
        residency.shrink();
      if (!mayWrite) return;
      await deps.recordSettings();
      await maintenance.step();
      // A partially updated conversation could appear to have no legal hold.
      if (held.isDue && local.units.every(({ shard }) => shard.fault === undefined))
        await held.step();
    },
  });
}
