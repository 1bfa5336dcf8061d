/**
 * Decides how many of this node's clients to ask to reconnect after another node has returned. The load balancer picks
 * each client's next node, so this node only watches whether its own excess falls and the emptier nodes fill.
 */
import type { Timer, Timers } from '../../core/clock.ts';
import type { Logger } from '../../core/monitoring/observe.ts';
import { computeLoad } from '../../gateways/rest/gateway-list.ts';

interface PeerLoad {
  readonly connections: number;
  /** The connections as a share of the peer's own limit, in steps of 0.01. */
  readonly load: number;
}

interface ConnectionBalancerOptions {
  readonly intervalMs: number;
  readonly connectionsMax: number;
  readonly listOtherNodes: () => readonly number[];
  /** Resolves to undefined while this node is not ready. */
  readonly countConnections: () => Promise<number | undefined>;
  readonly moveConnections: (count: number, withinMs: number) => Promise<void>;
  readonly timers: Timers;
  readonly log: Logger;
}

/** The work that follows the return of a node. */
interface Rebalance {
  round: number;
  /** The excess at the last progress check, and the moves since then. */
  checkedExcess: number;
  moved: number;
  /** The nodes that were below the average at the last check of arrivals. */
  targets: readonly (readonly [node: number, load: PeerLoad])[];
  /** The number of connections that those nodes still have to gain. */
  awaited: number;
}

/** The load balancer must notice the node first, and a rolling restart need not move clients at every step. */
const SETTLE_ROUNDS = 6;
const ROUNDS_PER_CHECK = 3;
/** The excess must fall, and the emptier nodes must grow, by this share of the moves. Round robin over three nodes achieves a third. */
const PROGRESS_MIN = 0.2;
const EXCESS_SHARE_MAX = 0.05;
const EXCESS_TOLERATED = 2;
const AVERAGE_MIN = 10;
const ROUND_SHARE_MAX = 0.02;
/** For a whole region, because every moved client may arrive at the same node. */
const MOVES_PER_SECOND_MAX = 100;

export class ConnectionBalancer {
  readonly #options: ConnectionBalancerOptions;
  /** The other ready gateways in this region. */
  readonly #peers = new Map<number, PeerLoad>();
  #rebalance: Rebalance | undefined;
  #timer: Timer | undefined;
  #isBusy = false;

  constructor(options: ConnectionBalancerOptions) {
    this.#options = options;
  }

  start(): void {
    const { timers, intervalMs } = this.#options;
    this.#timer ??= timers.every(intervalMs, () => void this.#tick());
  }

  stop(): void {
    this.#timer?.cancel();
    this.#rebalance = undefined;
  }

  /** `peer` is undefined if the node cannot take this node's clients. */
  recordPeer(node: number, peer: PeerLoad | undefined): void {
    if (peer === undefined) return void this.#peers.delete(node);
    const before = this.#peers.get(node)?.connections ?? Infinity;
    this.#peers.set(node, peer);
    // A quick restart can fall between two polls, and then shows only as a drop.
    if (before >= AVERAGE_MIN && peer.connections < before / 2)
      this.#rebalance = { round: 0, checkedExcess: 0, moved: 0, targets: [], awaited: 0 };
  }

  /** Scales a peer's connections to this node's limit. A peer does not report its limit, but its load reveals a different one. */
  #scale({ connections, load }: PeerLoad): number {
    const { connectionsMax } = this.#options;
    return computeLoad(connections, connectionsMax) === load ? connections : load * connectionsMax;
  }

  async #tick(): Promise<void> {
    if (this.#rebalance === undefined || this.#isBusy) return;
    const { countConnections, moveConnections, intervalMs } = this.#options;
    this.#isBusy = true;
    try {
      const count = this.#planRound(await countConnections());
      // The moves end early, so that the next round sees their effect.
      if (count > 0) await moveConnections(count, intervalMs * 0.8);
    } catch {
      // The gateway is stopping. Otherwise, the next round tries again.
    } finally {
      this.#isBusy = false;
    }
  }

  /** Returns the number of clients to move. */
  #planRound(own: number | undefined): number {
    const { listOtherNodes, intervalMs, log } = this.#options;
    const rebalance = this.#rebalance;
    if (rebalance === undefined || own === undefined) return 0;
    const peers = listOtherNodes().flatMap((node) => this.#peers.get(node) ?? []);
    const average = peers.reduce((sum, peer) => sum + this.#scale(peer), own) / (peers.length + 1);
    const excess = own - average;
    const fields = { connections: own, average: Math.round(average) };
    if (average < AVERAGE_MIN || excess <= Math.max(EXCESS_TOLERATED, average * EXCESS_SHARE_MAX)) {
      if (rebalance.moved > 0) log.info('connections are rebalanced', fields);
      this.#rebalance = undefined;
      return 0;
    }
    const round = rebalance.round++ - SETTLE_ROUNDS;
    if (round < 0) return 0;
    if (round === 0) log.info('rebalancing connections', fields);
    if (round % ROUNDS_PER_CHECK === 0) {
      if (round > 0 && rebalance.checkedExcess - excess < rebalance.moved * PROGRESS_MIN) {
        const advice = 'use a load balancer that picks the node with the fewest connections';
        log.warn('rebalancing stopped, because moved clients come back', { ...fields, advice });
        this.#rebalance = undefined;
        return 0;
      }
      if (!this.#checkArrivals(rebalance, average)) {
        const advice = 'run parley doctor, and check that clients can connect to the emptiest node';
        log.warn('rebalancing stopped, because moved clients do not arrive', { ...fields, advice });
        this.#rebalance = undefined;
        return 0;
      }
      rebalance.checkedExcess = excess;
      rebalance.moved = 0;
    }
    const rateMax = (MOVES_PER_SECOND_MAX * intervalMs) / 1000 / peers.length;
    const count = Math.ceil(Math.min(own * ROUND_SHARE_MAX, rateMax));
    rebalance.moved += count;
    rebalance.awaited += count * PROGRESS_MIN;
    return count;
  }

  /** The excess also falls if moved clients cannot connect again, for example because the emptiest node is at its limit. */
  #checkArrivals(rebalance: Rebalance, average: number): boolean {
    // A large cluster polls each node only every few checks.
    if (rebalance.targets.some(([node, before]) => this.#peers.get(node) === before)) return true;
    for (const [node, { connections }] of rebalance.targets) {
      const gained = Math.max(0, (this.#peers.get(node)?.connections ?? 0) - connections);
      rebalance.awaited = Math.max(0, rebalance.awaited - gained);
    }
    const members = new Set(this.#options.listOtherNodes());
    rebalance.targets = [...this.#peers].filter(
      ([node, peer]) => members.has(node) && this.#scale(peer) < average,
    );
    return rebalance.awaited <= EXCESS_TOLERATED;
  }
}
