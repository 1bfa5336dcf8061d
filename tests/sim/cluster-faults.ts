/**
 * Injects faults between nodes, along with concurrent operator actions: drains, leadership transfers, disk replacements
 * and membership changes. At most one disk is lost at a time, as the manual requires.
 */
import { ParleyError } from '../../core/errors.ts';
import type { ReplicaId } from '../../core/ids.ts';
import type { SimRandom } from './sim-random.ts';
import { KEEPALIVE_MS, type VirtualCluster } from './virtual-cluster.ts';
import type { VirtualGateway } from './virtual-gateway.ts';
import type { VirtualNode } from './virtual-node.ts';
import type { Scope } from './virtual-time.ts';

export const CLUSTER_FAULTS = [
  'partition',
  'node-away',
  'node-silent',
  'disk-lost',
  'drain',
  'transfer',
  'members',
] as const;
export type ClusterFaultKind = (typeof CLUSTER_FAULTS)[number];

interface ClusterFaultsOptions {
  readonly here: Scope;
  readonly cluster: VirtualCluster;
  readonly gateways: readonly VirtualGateway[];
  /** Terminates the process with SIGKILL or a power cut, and restarts it later. */
  crash(how: 'kill' | 'power', restartMs: number, node: VirtualNode): void;
  /** Sends SIGTERM and then restarts the node. */
  restart(node: VirtualNode, restartMs: number): void;
  startLater(restartMs: number, node: VirtualNode): void;
  reportViolation(what: string): void;
}

const MEMBERS_MIN = 3;
/** How often the operator checks whether a membership change has completed. */
const POLL_INTERVAL_MS = 1000;

export class ClusterFaults {
  readonly #options: ClusterFaultsOptions;
  /** The node that the operator is removing. */
  #leaving: VirtualNode | undefined;
  #isHealed = false;

  constructor(options: ClusterFaultsOptions) {
    this.#options = options;
  }

  /** Returns false if the fault cannot be injected right now. */
  inject(kind: ClusterFaultKind, random: SimRandom, node: VirtualNode): boolean {
    switch (kind) {
      case 'partition':
        return this.#partition(random, node);
      case 'node-away':
        // The node comes back sooner if all faults are cleared in the meantime.
        this.#options.crash(
          random.chance(0.5) ? 'kill' : 'power',
          random.between(3000, 60_000),
          node,
        );
        return true;
      case 'node-silent':
        return this.silence(node, random.between(200, 30_000));
      case 'disk-lost':
        return this.#loseDisk(node, random.between(200, 20_000));
      case 'drain':
        return this.#drain(node, random.between(500, 20_000));
      case 'transfer':
        return this.#transfer(random);
      case 'members':
        return this.#changeMembers(random);
    }
  }

  /** The operator finishes any operations in progress. */
  heal(): void {
    const { cluster } = this.#options;
    this.#isHealed = true;
    for (const node of cluster.nodes) {
      this.#drained(node, false);
      if (!cluster.isMember(node)) node.stop(() => cluster.cutLinks(node));
      else if (node.voters !== cluster.wanted) this.#configure(node);
    }
  }

  /** Partitions the node from one peer or from all peers, for inbound traffic, outbound traffic or both. */
  #partition(random: SimRandom, node: VirtualNode): boolean {
    const { cluster } = this.#options;
    const ms = random.between(100, 10_000);
    const others = random.chance(0.5) ? cluster.nodes : [random.pick(cluster.nodes)];
    const ways = random.pick(['to', 'from', 'both']);
    for (const other of others) {
      if (ways !== 'from') cluster.block(other, node, ms);
      if (ways !== 'to') cluster.block(node, other, ms);
    }
    return true;
  }

  /**
   * Makes the machine disappear, along with everything running on it. Peers only notice when it fails to respond or
   * when it comes back.
   */
  silence(node: VirtualNode, ms: number): boolean {
    if (!node.isAlive) return false;
    const { here, cluster, gateways, startLater } = this.#options;
    node.crash('power');
    node.isSilent = true;
    const links = gateways.flatMap((gateway) =>
      gateway.home === node ? gateway.failSilently() : [gateway.getLink(node.replica - 1)],
    );
    const ways = cluster.getLinks(node);
    here.after(Math.min(ms, KEEPALIVE_MS), () => {
      for (const link of [...links, ...ways]) link?.cut();
    });
    startLater(ms, node);
    return true;
  }

  /** Skipped while another node is missing data, because data that is lost on both nodes would be unrecoverable. */
  #loseDisk(node: VirtualNode, ms: number): boolean {
    if (!this.isQuiet) return false;
    this.#options.crash('power', ms, node);
    node.replaceDisk();
    return true;
  }

  #drain(node: VirtualNode, ms: number): boolean {
    if (node.store === undefined || node === this.#leaving) return false;
    this.#drained(node, true);
    this.#options.here.after(ms, () => {
      if (node !== this.#leaving) this.#drained(node, false);
    });
    return true;
  }

  #drained(node: VirtualNode, isDrained: boolean): void {
    node.store?.drain(isDrained);
    for (const { home, gateway } of this.#options.gateways) {
      if (home !== node) continue;
      if (isDrained) gateway?.drain();
      else gateway?.undrain();
    }
  }

  /** Transfers leadership of some of a node's shards to another node, if that node accepts. */
  #transfer(random: SimRandom): boolean {
    const { cluster, reportViolation } = this.#options;
    const leads = cluster.members.flatMap((node) =>
      (node.store?.units ?? []).flatMap(({ shard }) => (shard.isServing ? [{ node, shard }] : [])),
    );
    if (leads.length === 0) return false;
    const { node, shard } = random.pick(leads);
    const to = random.pick(cluster.wanted.filter((replica) => replica !== node.replica));
    node.store?.transferShard(shard.shard, to).catch((error: unknown) => {
      if (!(error instanceof ParleyError)) reportViolation(`a transfer failed: ${String(error)}`);
    });
    return true;
  }

  // ---- Membership

  /** True if all nodes have their data and the last membership change has completed. */
  get isQuiet(): boolean {
    const { cluster } = this.#options;
    const areWhole = cluster.members.every(
      (node) => node.isWhole && node.voters === cluster.wanted,
    );
    return this.#leaving === undefined && areWhole && cluster.isUp && cluster.isSettled;
  }

  /** Adds a spare machine or removes a node. The other nodes receive the new member list one at a time. */
  #changeMembers(random: SimRandom): boolean {
    const { cluster, here } = this.#options;
    const { members, wanted, nodes } = cluster;
    const spares = nodes.filter((node) => !cluster.isMember(node));
    if (!this.isQuiet || (spares.length === 0 && members.length <= MEMBERS_MIN)) return false;
    const doesJoin = members.length <= MEMBERS_MIN || (spares.length > 0 && random.chance(0.5));
    const node = random.pick(doesJoin ? spares : members);
    const stepMs = random.between(200, 8000);
    const others = members.filter((member) => member !== node);
    if (doesJoin) {
      cluster.wanted = [...wanted, node.replica].toSorted((a, b) => a - b);
      // A node that was previously removed may rejoin with its old data.
      if (node.lives === 0 || random.chance(0.5)) node.replaceDisk();
      node.voters = cluster.wanted;
      node.start();
    } else {
      cluster.wanted = wanted.filter((replica) => replica !== node.replica);
      this.#leaving = node;
      this.#drained(node, true);
    }
    const list = cluster.wanted;
    for (const [i, other] of others.entries())
      here.after((i + 1) * stepMs, () => this.#isHealed || this.#configure(other, list));
    if (!doesJoin) here.after((others.length + 1) * stepMs, () => this.#stopLeaving());
    return true;
  }

  #configure(node: VirtualNode, list: readonly ReplicaId[] = this.#options.cluster.wanted): void {
    node.voters = list;
    if (node.isAlive) this.#options.restart(node, 100);
  }

  /** Stops the node that is being removed, once all shards have stopped depending on it. */
  #stopLeaving(): void {
    const { cluster, here } = this.#options;
    const node = this.#leaving;
    if (node === undefined || this.#isHealed) return;
    if (!cluster.isSettled) return void here.after(POLL_INTERVAL_MS, () => this.#stopLeaving());
    node.stop(() => cluster.cutLinks(node));
    this.#leaving = undefined;
  }
}
