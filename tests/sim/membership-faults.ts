/**
 * The operator adds and removes nodes, either with `parley node add` and `parley node remove` or by editing the node
 * list and restarting every node. Other faults continue in the meantime.
 */
import type { MapChange } from '../../broker/placement/cluster-map.ts';
import { createNodeMatcher } from '../../broker/placement/node-list.ts';
import { ParleyError } from '../../core/errors.ts';
import type { ReplicaId } from '../../core/ids.ts';
import type { SimRandom } from './sim-random.ts';
import type { VirtualCluster } from './virtual-cluster.ts';
import type { VirtualNode } from './virtual-node.ts';
import type { Scope } from './virtual-time.ts';

export interface MembershipFaultsOptions {
  readonly here: Scope;
  readonly cluster: VirtualCluster;
  /** Terminates the process with SIGKILL or a power cut, and restarts it later if the node is still a member. */
  crash(how: 'kill' | 'power', restartMs: number, node: VirtualNode): void;
  /** Sends SIGTERM and then restarts the node, if it is still a member. */
  restart(node: VirtualNode, restartMs: number): void;
  startLater(restartMs: number, node: VirtualNode): void;
  reportViolation(what: string): void;
}

const MEMBERS_MIN = 3;
/** How often the operator checks whether a command or a membership change has completed. */
const POLL_INTERVAL_MS = 500;

export class MembershipFaults {
  readonly #options: MembershipFaultsOptions;
  /** The node that the operator is removing. */
  #leaving: VirtualNode | undefined;
  /** True until the cluster confirms the operator's command. The operator repeats it even after all faults have ended. */
  isCommandPending = false;
  /** The nodes that must still be restarted with the edited list. */
  #unedited: VirtualNode[] = [];

  constructor(options: MembershipFaultsOptions) {
    this.#options = options;
  }

  /** True if all nodes have their data and the last membership change has completed. */
  get isQuiet(): boolean {
    const { cluster } = this.#options;
    const areWhole = cluster.members.every(({ isWhole }) => isWhole);
    return this.#isIdle && areWhole && cluster.isUp && cluster.isSettled;
  }

  /** Restarts the remaining nodes with the edited list, and switches off a leaving node without waiting for it. */
  heal(): void {
    while (this.#unedited.length > 0) this.#editNext();
    if (this.#leaving?.isAlive === true) this.#options.restart(this.#leaving, 0);
  }

  /** Adds a spare machine. Replicas may still be moving because of an earlier change. */
  add(random: SimRandom): boolean {
    const { cluster, startLater } = this.#options;
    const spares = cluster.nodes.filter((node) => !cluster.isMember(node) && !node.isAlive);
    if (!this.#isIdle || cluster.map === undefined || spares.length === 0) return false;
    const node = random.pick(spares);
    const change = { kind: 'add', ...node.listing } as const;
    this.#runCommand(change, random, () => {
      cluster.wanted = withNode(cluster.wanted, node);
      node.voters = cluster.wanted;
      node.replaceDisk();
      startLater(random.delay(100, 10_000), node);
    });
    return true;
  }

  /** Removes a running node, or a node that has died for good. */
  remove(random: SimRandom): boolean {
    const { cluster, crash } = this.#options;
    if (!this.isQuiet || cluster.map === undefined || cluster.members.length <= MEMBERS_MIN)
      return false;
    const node = random.pick(cluster.members);
    this.#beginLeaving(node);
    if (random.chance(0.4)) crash('power', 1000, node);
    this.#runCommand({ kind: 'remove', id: node.replica }, random, () => undefined);
    return true;
  }

  /** Adds a spare machine to the list or deletes a node from it. The other nodes restart one at a time. */
  editList(random: SimRandom): boolean {
    const { cluster, here } = this.#options;
    if (!this.isQuiet) return false;
    const { members, nodes, map } = cluster;
    const isRemoved = createNodeMatcher(map?.removed);
    // Only a difference from the list that the map reflects counts as an edit, and no edit undoes `node remove`.
    const candidates = nodes.filter((node) => {
      const isListed = map?.list.nodes.some(({ id }) => id === node.replica);
      return cluster.isMember(node)
        ? members.length > MEMBERS_MIN && isListed !== false
        : !node.isAlive && isListed !== true && !isRemoved(node.listing);
    });
    if (candidates.length === 0) return false;
    const node = random.pick(candidates);
    if (cluster.isMember(node)) this.#beginLeaving(node);
    else {
      cluster.wanted = withNode(cluster.wanted, node);
      // Without a map, a node that was previously removed may rejoin with its old data.
      if (map !== undefined || node.lives === 0 || random.chance(0.5)) node.replaceDisk();
      node.voters = cluster.wanted;
      node.start();
    }
    const stepMs = random.between(200, 8000);
    this.#unedited = members.filter((member) => member !== node);
    for (const i of this.#unedited.keys()) here.after((i + 1) * stepMs, () => this.#editNext());
    return true;
  }

  get #isIdle(): boolean {
    return this.#leaving === undefined && !this.isCommandPending && this.#unedited.length === 0;
  }

  #editNext(): void {
    const node = this.#unedited.shift();
    if (node === undefined) return;
    node.voters = this.#options.cluster.wanted;
    if (node.isAlive) this.#options.restart(node, 100);
  }

  /** Stops the node once no shard depends on it. */
  #beginLeaving(node: VirtualNode): void {
    const { cluster, here, restart } = this.#options;
    cluster.wanted = cluster.wanted.filter((replica) => replica !== node.replica);
    this.#leaving = node;
    const poll = here.every(POLL_INTERVAL_MS, () => {
      // Without a map, the node never learns of its removal, so the operator must drain it. A restart ends a drain.
      if (cluster.map === undefined) node.store?.drain(true);
      if (this.isCommandPending || this.#unedited.length > 0 || !cluster.isSettled) return;
      poll.cancel();
      if (node.isAlive) restart(node, 0);
      this.#leaving = undefined;
    });
  }

  /** Sends the change to one node after another, until a node confirms it. */
  #runCommand(change: MapChange, random: SimRandom, onConfirmed: () => void): void {
    const { cluster, here, reportViolation } = this.#options;
    /** The process that is working on the command. */
    let target: Scope | undefined;
    this.isCommandPending = true;
    const poll = here.every(POLL_INTERVAL_MS, () => {
      const { scope, newestStore } = random.pick(cluster.members);
      if (target?.isDead === false || scope.isDead || newestStore === undefined) return;
      target = scope;
      newestStore.changeClusterMap(change).then(
        () => {
          poll.cancel();
          this.isCommandPending = false;
          onConfirmed();
        },
        (error: unknown) => {
          target = undefined;
          if (!(error instanceof ParleyError) || error.reason === 'BAD_FIELD')
            reportViolation(`node ${change.kind} failed: ${String(error)}`);
        },
      );
    });
  }
}

function withNode(replicas: readonly ReplicaId[], { replica }: VirtualNode): readonly ReplicaId[] {
  return [...replicas, replica].toSorted((a, b) => a - b);
}
