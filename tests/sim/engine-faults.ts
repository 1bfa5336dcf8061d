/**
 * What can go wrong with an engine and with media storage, and what the operator does: moves of the logs. While the
 * engine keeps them any number of disks may be lost at once.
 */
import { isEngineEra } from '../../broker/consensus/keeper.ts';
import type { ShardReport } from '../../broker/runtime/peers/store-report.ts';
import { ParleyError } from '../../core/errors.ts';
import type { Chance } from './chance.ts';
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

interface EngineFaultsParts {
  readonly here: Scope;
  readonly cluster: VirtualCluster;
  readonly engine: VirtualEngine;
  /** No disk is being replaced, and no change of members is under way. */
  isQuiet(): boolean;
  crash(how: 'kill' | 'power', restartMs: number, node: VirtualNode): void;
  broken(what: string): void;
}

/** As `parley log move` repeats its steps. */
const STEP_MS = 200;

export class EngineFaults {
  readonly #parts: EngineFaultsParts;
  #isMoving = false;
  #hasMoved = false;
  /** Where the operator wants the logs. */
  #url: string | undefined;
  /** Moves that came to their end. */
  moves = 0;

  constructor(parts: EngineFaultsParts) {
    this.#parts = parts;
    this.#url = parts.engine.setting;
  }

  /** A move has not ended. It goes on when the world is healed. */
  get isMoving(): boolean {
    return this.#isMoving;
  }

  /** Every shard is on the engine and has a snapshot, as when `parley log move` has ended. */
  get mayLoseDisks(): boolean {
    const { cluster, isQuiet } = this.#parts;
    if (this.#url === undefined || this.#isMoving) return false;
    // A cluster that began there has its first snapshots a moment later.
    return (
      (this.#hasMoved || this.#isEverywhere(({ hasSnapshot }) => hasSnapshot)) &&
      (isQuiet() || cluster.nodes.length === 1)
    );
  }

  /** False = it could not be done now. */
  inflict(kind: EngineFaultKind, chance: Chance, node: VirtualNode): boolean {
    const { engine, cluster, here, crash } = this.#parts;
    const ms = chance.delay(100, 15_000);
    switch (kind) {
      case 'engine-away':
        engine.logs.isAway = true;
        here.after(ms, () => (engine.logs.isAway = false));
        return true;
      case 'engine-cut-off':
        engine.cutOff(node.replica, true);
        here.after(ms, () => engine.cutOff(node.replica, false));
        return true;
      case 'storage-away':
        engine.storage.isAway = true;
        here.after(ms, () => (engine.storage.isAway = false));
        return true;
      case 'most-away':
        for (const other of cluster.members)
          if (other !== node) crash('power', chance.between(1000, 30_000), other);
        return cluster.members.length > 1;
      case 'disks-lost':
        return this.#loseDisks(chance, node);
      case 'move':
        return this.#move();
    }
  }

  /** All of them, or all but one, which may be away for long. */
  #loseDisks(chance: Chance, node: VirtualNode): boolean {
    const { cluster, engine, crash } = this.#parts;
    if (!this.mayLoseDisks) return false;
    const { members } = cluster;
    const spared = members.length > 1 && chance.is(0.4) ? node : undefined;
    engine.storage.crash();
    for (const member of members) {
      crash('power', chance.delay(200, 20_000), member);
      if (member !== spared) member.replaceDisk();
    }
    return true;
  }

  #move(): boolean {
    const { engine } = this.#parts;
    if (this.#isMoving) return false;
    this.#isMoving = true;
    this.#url = this.#url === undefined ? ENGINE_URL : undefined;
    // An operator may leave the setting as it is after a move back.
    engine.setting ??= this.#url;
    this.#step();
    return true;
  }

  #step(): void {
    const { cluster, here, broken } = this.#parts;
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
        if (!(error instanceof ParleyError)) broken(`a move failed: ${String(error)}`);
      });
    here.after(STEP_MS, () => this.#step());
  }

  /** Whether each shard has a leader of which it is so. */
  #isEverywhere(isSo: (shard: ShardReport) => boolean): boolean {
    const reports = this.#parts.cluster.members.flatMap(
      ({ store }) => store?.report().shards ?? [],
    );
    const arrived = reports.filter((one) => one.isLeading && isSo(one)).map(({ shard }) => shard);
    return reports.length > 0 && reports.every(({ shard }) => arrived.includes(shard));
  }
}
