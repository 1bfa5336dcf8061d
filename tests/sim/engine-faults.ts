/**
 * Injects faults in the engine and in media storage, and simulates the operator moving logs. While the logs are stored
 * in the engine, any number of disks may be lost at once.
 */
import { isEngineEra } from '../../broker/consensus/log-backend.ts';
import type { ShardReport } from '../../broker/runtime/peers/store-report.ts';
import { ParleyError } from '../../core/errors.ts';
import type { SimRandom } from './sim-random.ts';
import type { VirtualCluster } from './virtual-cluster.ts';
import { ENGINE_URL, type VirtualEngine } from './virtual-engine.ts';
import type { VirtualNode } from './virtual-node.ts';
import type { Scope } from './virtual-time.ts';

export const ENGINE_FAULTS = [
  'engine-away',
  'engine-cut-off',
  'storage-away',
  'most-away',
  'disks-lost',
  'move',
] as const;
export type EngineFaultKind = (typeof ENGINE_FAULTS)[number];

interface EngineFaultsOptions {
  readonly here: Scope;
  readonly cluster: VirtualCluster;
  readonly engine: VirtualEngine;
  /** True if no disk replacement or membership change is in progress. */
  isQuiet(): boolean;
  crash(how: 'kill' | 'power', restartMs: number, node: VirtualNode): void;
  reportViolation(what: string): void;
}

/** The interval at which `parley log move` repeats its steps. */
const STEP_MS = 200;

export class EngineFaults {
  readonly #options: EngineFaultsOptions;
  #isMoving = false;
  #hasMoved = false;
  /** Where the operator wants the logs to be stored. */
  #url: string | undefined;
  /** The number of completed moves. */
  moves = 0;

  constructor(options: EngineFaultsOptions) {
    this.#options = options;
    this.#url = options.engine.setting;
  }

  /** True while a move is in progress. The move continues after all faults have been cleared. */
  get isMoving(): boolean {
    return this.#isMoving;
  }

  /** True if every shard is stored in the engine and has a snapshot, which is the case after `parley log move` completes. */
  get mayLoseDisks(): boolean {
    const { cluster, isQuiet } = this.#options;
    if (this.#url === undefined || this.#isMoving) return false;
    // A cluster that started on the engine takes its first snapshots shortly afterward.
    return (
      (this.#hasMoved || this.#isEverywhere(({ hasSnapshot }) => hasSnapshot)) &&
      (isQuiet() || cluster.nodes.length === 1)
    );
  }

  /** Returns false if the fault cannot be injected right now. */
  inject(kind: EngineFaultKind, random: SimRandom, node: VirtualNode): boolean {
    const { engine, cluster, here, crash } = this.#options;
    const ms = random.delay(100, 15_000);
    switch (kind) {
      case 'engine-away':
        engine.logs.isAway = true;
        here.after(ms, () => (engine.logs.isAway = false));
        return true;
      case 'engine-cut-off':
        engine.setCutOff(node.replica, true);
        here.after(ms, () => engine.setCutOff(node.replica, false));
        return true;
      case 'storage-away':
        engine.storage.isAway = true;
        here.after(ms, () => (engine.storage.isAway = false));
        return true;
      case 'most-away':
        for (const other of cluster.members)
          if (other !== node) crash('power', random.between(1000, 30_000), other);
        return cluster.members.length > 1;
      case 'disks-lost':
        return this.#loseDisks(random, node);
      case 'move':
        return this.#move();
    }
  }

  /** Simulates disk loss on all nodes, or on all but one. The node that keeps its disk may be unavailable for a long time. */
  #loseDisks(random: SimRandom, node: VirtualNode): boolean {
    const { cluster, engine, crash } = this.#options;
    if (!this.mayLoseDisks) return false;
    const { members } = cluster;
    const spared = members.length > 1 && random.chance(0.4) ? node : undefined;
    engine.storage.crash();
    for (const member of members) {
      crash('power', random.delay(200, 20_000), member);
      if (member !== spared) member.replaceDisk();
    }
    return true;
  }

  #move(): boolean {
    const { engine } = this.#options;
    if (this.#isMoving) return false;
    this.#isMoving = true;
    this.#url = this.#url === undefined ? ENGINE_URL : undefined;
    // An operator may leave the setting unchanged after moving the logs back.
    engine.setting ??= this.#url;
    this.#step();
    return true;
  }

  #step(): void {
    const { cluster, here, reportViolation } = this.#options;
    const url = this.#url;
    if (
      this.#isEverywhere((one) => (url === undefined ? !isEngineEra(one.era) : one.hasSnapshot))
    ) {
      this.#isMoving = false;
      this.#hasMoved = true;
      this.moves++;
      return;
    }
    for (const { store } of cluster.members)
      store?.engines.move(url).catch((error: unknown) => {
        if (!(error instanceof ParleyError)) reportViolation(`a move failed: ${String(error)}`);
      });
    here.after(STEP_MS, () => this.#step());
  }

  /** Whether every shard has a leader that satisfies the predicate. */
  #isEverywhere(isSo: (shard: ShardReport) => boolean): boolean {
    const reports = this.#options.cluster.members.flatMap(
      ({ store }) => store?.report().shards ?? [],
    );
    const arrived = reports.filter((one) => one.isLeading && isSo(one)).map(({ shard }) => shard);
    return reports.length > 0 && reports.every(({ shard }) => arrived.includes(shard));
  }
}
