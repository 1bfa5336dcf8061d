/**
 * Performs a store's part of a split (README.md). A leader proposes a split entry whenever its modulus is below the
 * shard count, so a split continues by itself after any crash.
 */
import type { Timer, Timers } from '../../../core/clock.ts';
import { decodeCommand, encodeCommand } from '../../../core/commands/command-codec.ts';
import { COMMAND_KIND, NO_ID } from '../../../core/commands/command.ts';
import { ParleyError } from '../../../core/errors.ts';
import { getSlot, type Index, type Term } from '../../../core/ids.ts';
import { invariant } from '../../../core/invariant.ts';
import type { Logger } from '../../../core/monitoring/observe.ts';
import type { StateStore } from '../../../storage-engine/contract.ts';
import { shardKey } from '../../../storage-engine/keys.ts';
import { isJoint } from '../../consensus/configuration.ts';
import type { ClusterMap, MapChange } from '../../placement/cluster-map.ts';
import { type ShardMap, SHARDS_MAX } from '../../placement/shard-map.ts';
import { getSettingsKey } from '../../placement/shard-settings.ts';
import type { Flusher } from '../flush/flusher.ts';
import { encodeReplaced, SHARD_PART } from '../flush/shard-meta.ts';
import type { Gateways } from '../links/gateways.ts';
import type { EngineManager } from '../log/engine-manager.ts';
import type { ShardLogEntry } from '../log/shard-log.ts';
import type { InboundTransfers } from '../peers/inbound-transfers.ts';
import type { ShardReloader } from '../shard/shard-reloader.ts';
import type { ShardUnit } from '../shard/shard-unit.ts';
import type { StoreOptions } from '../store-options.ts';
import { isChildStarting } from './split-progress.ts';
import { StateSplit } from './state-split.ts';

interface SplitterDependencies {
  readonly store: {
    readonly options: StoreOptions;
    readonly gateways: Gateways;
    readonly engines: EngineManager;
    readonly clusterMap: ClusterMap | undefined;
    changeClusterMap(change: MapChange): Promise<ClusterMap>;
  };
  readonly map: ShardMap;
  readonly state: StateStore;
  readonly units: readonly ShardUnit[];
  readonly flusher: Flusher;
  readonly reloader: ShardReloader;
  /** Its queue orders splits with state transfers and drops, which write to the same keys. */
  readonly arrivals: InboundTransfers;
  readonly budget: { readonly isDiskLow: boolean };
  readonly timers: Timers;
  readonly log: Logger;
  readonly schedule: () => void;
}

const RETRY_MS = 50;
/** How long one `prepare` call works. This is well below the timeout of calls between nodes. */
const PREPARE_MS = 500;
/** All shards pause together, and a store splits its replicas one at a time. With more, the pause would last minutes. */
const REPLICAS_MAX = 512;

export class Splitter {
  readonly #deps: SplitterDependencies;
  readonly #splits = new WeakMap<ShardUnit, StateSplit>();
  readonly #prepared = new WeakSet<StateSplit>();
  readonly #proposing = new Set<ShardUnit>();
  readonly #splitting = new Set<ShardUnit>();
  #timer: Timer | undefined;
  #isRunning = false;

  constructor(deps: SplitterDependencies) {
    this.#deps = deps;
  }

  start(): void {
    const { store, units } = this.#deps;
    this.#isRunning = true;
    if (units.length > store.options.limits.shards) store.options.onShardCount?.(units.length);
    this.grow(store.clusterMap?.placement.length ?? 0);
  }

  stop(): void {
    this.#isRunning = false;
    this.#timer?.cancel();
  }

  /**
   * Does some of the work for a doubling to `shards` in advance, which shortens the pause. Returns the number of
   * replicas that are not prepared yet. Rejects if this store cannot split.
   */
  async prepare(shards: number): Promise<number> {
    const { store, units, arrivals, flusher } = this.#deps;
    const { clock } = store.options;
    this.#assertSupported(shards);
    const isDue = (unit: ShardUnit): boolean =>
      !unit.log.isPassive &&
      2 * unit.modulus === shards &&
      !this.#prepared.has(this.#getSplit(unit));
    const untilMs = clock.monotonicMs() + PREPARE_MS;
    while (this.#isRunning && clock.monotonicMs() < untilMs) {
      const isDone = await arrivals.enqueue(async () => {
        const unit = units.find(isDue);
        if (unit === undefined) return true;
        const split = this.#getSplit(unit);
        if (!(await split.copyJournal())) return false;
        await flusher.flushNow(unit.shard.shard);
        this.#prepared.add(split);
        return false;
      });
      if (isDone !== false) break;
    }
    return units.filter(isDue).length;
  }

  /** Commits the cluster to a doubling. This cannot be undone. Does nothing unless `shards` is twice the current count. */
  async begin(shards: number): Promise<void> {
    const { store, units, state, arrivals } = this.#deps;
    if (shards !== 2 * units.length || shards > SHARDS_MAX) return;
    this.#assertSupported(shards);
    if (store.options.cluster !== undefined || store.options.nodes.length > 1) {
      await store.changeClusterMap({ kind: 'split', shards });
      return;
    }
    // A standalone server has no cluster map. It records the count by marking the last shard as absent.
    await arrivals.enqueue(async () => {
      if (shards <= units.length) return;
      const batch = state.newBatch();
      batch.put(
        shardKey(shards - 1, SHARD_PART.replaced),
        encodeReplaced({ index: 0, members: [] }),
      );
      await batch.write({ sync: true });
      this.grow(shards);
    });
  }

  /** Adopts a committed shard count. Requests for the new shards are rejected and retried until those shards have leaders. */
  grow(shards: number): void {
    const { store, map, units, reloader, arrivals, log } = this.#deps;
    if (!this.#isRunning || shards <= units.length) return;
    log.info('splitting the shards', { from: units.length, to: shards });
    const parents = [...units];
    map.shards = shards;
    store.gateways.sendShardCount();
    while (units.length < shards) {
      arrivals.addShard(units.length);
      reloader.addShard(shards);
    }
    for (const { courier } of parents) courier.resize(shards);
    store.engines.closeUnused();
    store.options.onShardCount?.(shards);
    this.proposeSplits();
  }

  /** Proposes the pending splits of the shards that this store leads, and repeats until none is left. */
  proposeSplits(): void {
    const { units, timers } = this.#deps;
    const pending = units.filter(
      ({ shard, modulus }) => modulus < units.length && shard.isLeading && !shard.isStopped,
    );
    if (!this.#isRunning || pending.length === 0) return;
    for (const unit of pending) if (this.#canPropose(unit)) this.#propose(unit);
    this.#timer ??= timers.after(RETRY_MS, () => {
      this.#timer = undefined;
      this.proposeSplits();
    });
  }

  /** Called when a replica reaches a committed split entry. Returns true once the replica may apply it and continue. */
  onEntry(unit: ShardUnit, entry: ShardLogEntry): boolean {
    if (this.#splitting.has(unit)) return false;
    const command = decodeCommand(entry.payload);
    invariant(command.kind === COMMAND_KIND.split, 'split.entry-kind');
    // An entry from before `parley recover` would give the child the old epoch and voters. The leader proposes it again.
    if (command.shards !== 2 * unit.modulus || entry.index <= unit.courier.epochStart) return true;
    if (!this.#isRunning) return false;
    this.#splitting.add(unit);
    this.grow(command.shards);

    void this.#deps.arrivals.enqueue(() => this.#split(unit, entry));
    return false;
  }

  async #split(unit: ShardUnit, { index, term }: ShardLogEntry): Promise<void> {
    const { units, flusher, arrivals, schedule } = this.#deps;
    const { shard } = unit.shard;
    await flusher.hold(shard);
    if (this.#isRunning && !unit.shard.isStopped) {
      const split = this.#getSplit(unit);
      const meta = await split.commit({ index: index as Index, term: term as Term });
      await arrivals.startChild(split.child);
      unit.split = meta;
      unit.modulus = meta.shards;
      this.#splits.delete(unit);
      evictMoved(unit);
      if (unit.log.leaderTerm !== 0) units[split.child]?.log.campaign();
    }
    flusher.release(shard);
    this.#splitting.delete(unit);
    schedule();
  }

  #canPropose(unit: ShardUnit): boolean {
    const { shard, log } = unit;
    // The child inherits the configuration, so the majority that commits the entry must also be able to elect its leader.
    const isStable = !isJoint(log.status.configuration) && !isJoint(log.appliedConfiguration);
    const isBusy = this.#proposing.has(unit) || isChildStarting(unit, this.#deps.units);
    return (
      shard.isServing &&
      isStable &&
      !isBusy &&
      log.engineState === 'own' &&
      // The child copies the settings, which a new shard has yet to apply.
      unit.machine.settings.epoch !== 0
    );
  }

  #propose(unit: ShardUnit): void {
    const header = { timeMs: 0, key: getSettingsKey(unit.shard.shard), caller: NO_ID };
    const command = encodeCommand({
      kind: COMMAND_KIND.split,
      ...header,
      shards: 2 * unit.modulus,
    });
    const settle = (): void => void this.#proposing.delete(unit);
    this.#proposing.add(unit);
    unit.shard.proposeSplit(command, { onCommit: settle, refused: settle });
  }

  #assertSupported(shards: number): void {
    const held = this.#deps.units.filter(({ log }) => !log.isPassive);
    if (held.some(({ log }) => log.engineState !== 'own'))
      throw new ParleyError(
        'FEATURE_DISABLED',
        'shards cannot split while their logs are on a log engine: run parley log move --to own, split, and then move the logs back to the engine',
      );
    if (held.length > REPLICAS_MAX && shards > this.#deps.units.length)
      throw new ParleyError(
        'BAD_FIELD',
        `a broker can split at most ${REPLICAS_MAX} replicas, and this one has ${held.length}: add brokers, wait for the rebalance, then try again`,
      );
    if (this.#deps.budget.isDiskLow)
      throw new ParleyError(
        'SHARD_UNAVAILABLE',
        'the disk of a node is nearly full: free up space (parley doctor), then try again',
      );
  }

  #getSplit(unit: ShardUnit): StateSplit {
    const split =
      this.#splits.get(unit) ??
      new StateSplit(this.#deps.state, { shard: unit.shard.shard, shards: unit.modulus });
    this.#splits.set(unit, split);
    return split;
  }
}

/** Frees the parent's in-memory copies of the conversations and accounts that now belong to its child. */
function evictMoved({ shard: { shard }, modulus, machine, accounts, quarantine }: ShardUnit): void {
  quarantine.evict((key) => getSlot(key) % modulus !== shard);
  for (const cache of [machine, accounts]) {
    const moved: Uint8Array[] = [];
    cache.forEachEvictable((id) => {
      if (getSlot(id) % modulus !== shard) moved.push(id.slice());
      return true;
    });
    for (const id of moved) cache.evict(id);
  }
}
