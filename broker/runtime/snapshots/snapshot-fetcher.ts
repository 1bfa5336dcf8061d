/**
 * Restores leaderless shards from their snapshots when this store is missing their state, either because its disk was
 * lost or because the engine has been trimmed past its position. If a shard has a leader, the leader sends its state
 * instead, just as it does when no engine is used. The restored shard then reads the remaining records from the
 * engine.
 */
import { toErrorMessage, ParleyError } from '../../../core/errors.ts';
import type { ShardUnit } from '../shard/shard-unit.ts';
import type { Snapshot } from './contract.ts';
import { scanTail } from './engine-tail.ts';
import type { SnapshotDependencies } from './snapshot-dependencies.ts';
import { isCorruptionError, type SnapshotStore } from './snapshot-store.ts';

/** All timestamps come from the monotonic clock. */
interface FetchState {
  againMs: number;
  /** The most recently reported reason why the shard cannot be restored. */
  told: string;
  /** Maps each damaged snapshot to its error. */
  readonly damaged: Map<string, string>;
}

/** Leaders announce their leadership every second. */
const LEADER_MS = 2000;
/** A leader that has not sent any state for this long is no longer considered the leader. */
const SILENT_MS = 15_000;
const AGAIN_MS = 3000;

export class SnapshotFetcher {
  readonly #deps: SnapshotDependencies;
  readonly #store: SnapshotStore;
  readonly #fetches = new Map<number, FetchState>();
  taken = 0;

  constructor(deps: SnapshotDependencies, store: SnapshotStore) {
    this.#deps = deps;
    this.#store = store;
  }

  /** Never rejects. */
  async poll(): Promise<void> {
    for (const unit of this.#deps.units) {
      const want = this.#findDueFetch(unit);
      if (want === undefined) continue;
      await this.#attempt(unit, want, async () =>
        this.#restore(unit, want, await this.#choose(unit, want)),
      );
    }
  }

  #findDueFetch(unit: ShardUnit): FetchState | undefined {
    const { shard } = unit.shard;
    const { clock, maps } = this.#deps;
    if (!this.#needsSnapshot(unit)) {
      this.#fetches.delete(shard);
      return undefined;
    }
    const nowMs = clock.monotonicMs();
    const want = this.#fetches.get(shard) ?? {
      againMs: maps.peers.length === 0 ? 0 : nowMs + LEADER_MS,
      told: '',
      damaged: new Map(),
    };
    this.#fetches.set(shard, want);
    return nowMs >= want.againMs ? want : undefined;
  }

  #needsSnapshot({ shard, log }: ShardUnit): boolean {
    const { arrivals, isStopped } = this.#deps;
    if (isStopped()) return false;
    if (arrivals.isAwaiting(shard.shard)) return log.leader === 0 || arrivals.silentMs > SILENT_MS;
    return log.engineState === 'lacking' && !shard.isStopped;
  }

  async #attempt(
    { shard: { shard } }: ShardUnit,
    want: FetchState,
    work: () => Promise<void>,
  ): Promise<void> {
    const { clock, log, isStopped, state, onFatal } = this.#deps;
    try {
      if (!isStopped()) await work();
    } catch (error) {
      if (state.health === 'suspect') return onFatal(error);
      want.againMs = clock.monotonicMs() + AGAIN_MS;
      const cause = toErrorMessage(error);
      if (cause === want.told || isStopped()) return;
      want.told = cause;
      if (isCorruptionError(error)) log.error(DAMAGED, { shard, cause });
      else
        log.warn('a shard is waiting for a snapshot or for a node that holds the shard', {
          shard,
          cause,
        });
    }
  }

  /** Chooses the latest intact snapshot, provided that the engine has all the records after it. */
  async #choose(unit: ShardUnit, { damaged }: FetchState): Promise<Snapshot> {
    const { shard } = unit.shard;
    const { engines, recordSeal, snapshots: options, log } = this.#deps;
    const { snapshots, faults: found } = await this.#store.list(shard);
    const faults = [...found, ...damaged.values()];
    const snapshot = snapshots.find(({ name }) => !damaged.has(name));
    const refuse = (why: string): never => {
      // An operator may restore the damaged files, so try them again next time.
      damaged.clear();
      if (faults.length > 0) throw new ParleyError('CORRUPT_ENTRY', faults.join('; '));
      throw new ParleyError('SHARD_UNAVAILABLE', why);
    };
    const folder = `${options.files.label}/${shard}`;
    if (snapshot === undefined)
      return refuse(
        `${folder} has no snapshot: check that this node uses the same media storage as the others`,
      );
    if (!(await options.isOwned()))
      return refuse(
        `${folder} belongs to another cluster, or to this cluster before it was restored`,
      );
    const url = engines.resolveUrl(snapshot.keeper.url);
    const tail = await engines.withEngine(url, (engine) => scanTail(snapshot, engine, recordSeal));
    if (tail === 'left') return refuse('its log has moved off the engine since the last snapshot');
    // Single-node clusters are exempt, because there is no other replica to vote for and the snapshot lets the node
    // recover.
    if (tail === 'lost' && this.#deps.maps.peers.length > 0)
      return refuse('the engine is behind the last snapshot: it was emptied or has lost records');
    if (tail === 'trimmed')
      return refuse(
        `the engine is trimmed beyond ${folder}/${snapshot.name}, and there is no newer snapshot`,
      );
    for (const cause of faults) log.warn('falling back to an older snapshot', { shard, cause });
    return snapshot;
  }

  async #restore(unit: ShardUnit, { damaged }: FetchState, snapshot: Snapshot): Promise<void> {
    const { arrivals, log, clock } = this.#deps;
    const { shard, at, applied, name, bytes } = snapshot;
    const startedMs = clock.monotonicMs();
    try {
      if (!this.#needsSnapshot(unit) || !(unit.shard.isStopped || unit.log.isBehind(at))) return;
      if (!(await arrivals.restore(shard, applied, this.#store.parts(snapshot)))) return;
    } catch (error) {
      if (!isCorruptionError(error)) throw error;
      // The next check will fall back to an older snapshot, use a newer one that has just replaced this one, or report
      // the error.
      damaged.set(name, error.message);
      return;
    }
    this.taken++;
    const ms = Math.round(clock.monotonicMs() - startedMs);
    log.info('restored a shard from its snapshot', { shard, index: at.index, bytes, ms });
  }
}

const DAMAGED =
  'cannot restore a shard from its snapshot: restore the file from a copy, or start a node that holds the shard so that it writes a new one';
