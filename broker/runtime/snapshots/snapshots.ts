/**
 * Manages a store's snapshots. Media storage is not accessed unless one of the store's logs is on a storage engine or
 * has been in the past.
 */
import type { Timer } from '../../../core/clock.ts';
import type { Tasks } from '../../../core/concurrency/tasks.ts';
import type { ShardUnit } from '../shard/shard-unit.ts';
import type { StoreOptions } from '../store-options.ts';
import { SnapshotFetcher } from './snapshot-fetcher.ts';
import { SnapshotManager } from './snapshot-manager.ts';
import type { SnapshotDependencies } from './snapshot-dependencies.ts';
import { SnapshotStore } from './snapshot-store.ts';

export interface SnapshotCounts {
  readonly written: number;
  readonly taken: number;
  /** The number of shards led by this node whose snapshots are out of date. */
  readonly failing: number;
}

/** Returns undefined if this store does not keep snapshots. */
export function createSnapshots(
  options: StoreOptions,
  {
    tasks,
    ...parts
  }: Pick<SnapshotDependencies, 'units' | 'local' | 'flusher' | 'arrivals' | 'engines' | 'maps'> & {
    readonly tasks: Tasks;
  },
): Snapshots | undefined {
  const { engines, storage } = options;
  if (engines?.snapshots === undefined) return undefined;
  // A failed task shuts down the store.
  const onFatal = (error: unknown): void =>
    tasks.run('store.snapshots', () => Promise.reject(error));
  const own = {
    snapshots: engines.snapshots,
    recordSeal: engines.seal,
    state: storage.state,
    onFatal,
  };
  return new Snapshots({ ...options, ...parts, ...own }, engines.url !== undefined);
}

export class Snapshots {
  readonly #deps: Omit<SnapshotDependencies, 'isStopped'>;
  readonly #manager: SnapshotManager;
  readonly #fetcher: SnapshotFetcher;
  /** True if the operator has configured an engine. */
  readonly #hasEngine: boolean;
  readonly #timers = new Map<SnapshotManager | SnapshotFetcher, Timer>();
  #isStopped = false;

  constructor(deps: Omit<SnapshotDependencies, 'isStopped'>, isNamed: boolean) {
    const all = { ...deps, isStopped: () => this.#isStopped };
    const store = new SnapshotStore(deps.snapshots);
    this.#deps = deps;
    this.#hasEngine = isNamed;
    this.#manager = new SnapshotManager(all, store);
    this.#fetcher = new SnapshotFetcher(all, store);
  }

  get counts(): SnapshotCounts {
    const { written, failing } = this.#manager;
    return { written, failing, taken: this.#fetcher.taken };
  }

  hasSnapshot(unit: ShardUnit): boolean {
    return this.#manager.hasSnapshot(unit);
  }

  start(): void {
    if (this.#timers.size === 0)
      for (const one of [this.#manager, this.#fetcher]) this.#schedule(one);
  }

  /** Any work in progress stops after its current part. */
  stop(): void {
    this.#isStopped = true;
    for (const timer of this.#timers.values()) timer.cancel();
  }

  #schedule(one: SnapshotManager | SnapshotFetcher): void {
    if (this.#isStopped) return;
    const { timers, snapshots, local, onFatal } = this.#deps;
    const poll = (): void => {
      if (!this.#hasEngine && local.units.every(({ log }) => log.keeper.era === 0))
        return this.#schedule(one);
      one.poll().then(() => this.#schedule(one), onFatal);
    };
    this.#timers.set(one, timers.after(snapshots.lookMs, poll));
  }
}
