/**
 * Injects faults between nodes, along with concurrent operator actions: drains, leadership transfers, disk replacements
 * and membership changes. At most one disk is lost at a time, as the manual requires.
 */
import { ParleyError } from '../../core/errors.ts';
import { MembershipFaults, type MembershipFaultsOptions } from './membership-faults.ts';
import type { SimRandom } from './sim-random.ts';
import { SplitFaults } from './split-faults.ts';
import type { VirtualGateway } from './virtual-gateway.ts';
import { KEEPALIVE_MS } from './virtual-network.ts';
import type { VirtualNode } from './virtual-node.ts';

export const CLUSTER_FAULTS = [
  'partition',
  'node-away',
  'node-silent',
  'disk-lost',
  'drain',
  'transfer',
  'list-edit',
] as const;
/** Operator commands that need a cluster map. */
export const MAP_FAULTS = ['node-add', 'node-remove'] as const;
export type ClusterFaultKind =
  (typeof CLUSTER_FAULTS)[number] | (typeof MAP_FAULTS)[number] | 'split';

interface ClusterFaultsOptions extends MembershipFaultsOptions {
  readonly gateways: readonly VirtualGateway[];
}

export class ClusterFaults {
  readonly #options: ClusterFaultsOptions;
  readonly membership: MembershipFaults;
  readonly splits: SplitFaults;

  constructor(options: ClusterFaultsOptions) {
    this.#options = options;
    this.splits = new SplitFaults(options);
    this.membership = new MembershipFaults(options);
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
      case 'split':
        return this.splits.inject(random);
      case 'list-edit':
        return this.membership.editList(random);
      case 'node-add':
        return this.membership.add(random);
      case 'node-remove':
        return this.membership.remove(random);
    }
  }

  /** The operator finishes any operations in progress. */
  heal(): void {
    for (const node of this.#options.cluster.nodes) this.#drained(node, false);
    this.membership.heal();
    this.splits.heal();
  }

  /** Partitions the node from one peer or from all peers, for inbound traffic, outbound traffic or both. */
  #partition(random: SimRandom, node: VirtualNode): boolean {
    const { cluster } = this.#options;
    const ms = random.between(100, 10_000);
    const others = random.chance(0.5) ? cluster.nodes : [random.pick(cluster.nodes)];
    const ways = random.pick(['to', 'from', 'both']);
    for (const other of others) {
      if (ways !== 'from') cluster.network.block(other, node, ms);
      if (ways !== 'to') cluster.network.block(node, other, ms);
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
    const ways = cluster.network.silence(node);
    here.after(Math.min(ms, KEEPALIVE_MS), () => {
      for (const link of [...links, ...ways]) link?.timeOut();
    });
    startLater(ms, node);
    return true;
  }

  /** Skipped while another node is missing data, because data that is lost on both nodes would be unrecoverable. */
  #loseDisk(node: VirtualNode, ms: number): boolean {
    if (!this.membership.isQuiet) return false;
    this.#options.crash('power', ms, node);
    node.replaceDisk();
    return true;
  }

  #drain(node: VirtualNode, ms: number): boolean {
    if (node.store === undefined) return false;
    this.#drained(node, true);
    this.#options.here.after(ms, () => this.#drained(node, false));
    return true;
  }

  #drained(node: VirtualNode, isDrained: boolean): void {
    node.store?.drain(isDrained);
    for (const gateway of this.#options.gateways)
      if (gateway.home === node) gateway.isDrained = isDrained;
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
}
