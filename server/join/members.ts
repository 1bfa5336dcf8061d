/**
 * Prepares the instructions shown to an operator before a node is added or removed. Cluster membership is stored in
 * each node's settings, so this module does not change anything. The response contains the new node list and, for a new
 * machine, a join code that the machine uses to fetch its settings and the key file.
 */
import type { Random } from '../../core/clock.ts';
import { ParleyError } from '../../core/errors.ts';
import type { Plain } from '../../proto/codec.ts';
import type * as pb from '../../proto/gen/parley/admin/v1/admin_pb.ts';
import { formatKey } from '../../storage-engine/key-file.ts';
import type { AdminCalls } from '../../services/admin/admin-calls.ts';
import type { MemberHandlers } from '../admin/admin-service.ts';
import { getClusterAddresses, toEnvName } from '../config/config.ts';
import { CLUSTER_NODE, type Config } from '../config/config-table.ts';
import { SECRET_BYTES, formatCode, deriveProof, deriveCipher } from '../links/join-code.ts';
import { ActiveCode } from './active-code.ts';
import { findSecretSettings, buildNodeSettings, type NewNode } from './shared-settings.ts';

export interface MembersOptions {
  readonly config: Config;
  /** The secret from the key file. */
  readonly secret: Uint8Array;
  readonly getCluster: AdminCalls['getCluster'];
  /** The number of shards in the cluster. */
  readonly shards: number;
  /** The fingerprint of the CA that nodes use to authenticate each other. */
  readonly getCaFingerprint: () => Promise<Uint8Array>;
  readonly nowMs: () => number;
  readonly random: Random;
}

/** The JSON payload that a new machine receives in exchange for its join code. */
export interface JoinPayload {
  /** Keyed by environment variable name. */
  readonly settings: Readonly<Record<string, string>>;
  /** The contents of the key file. */
  readonly keyFile: string;
}

type NodeListName = 'clusterNodes' | 'clusterGateways';
type Node = Plain<pb.ClusterNode>;

const NODE_MAX = 255;

export class Members implements MemberHandlers {
  readonly #options: MembersOptions;
  readonly #code: ActiveCode;

  constructor(options: MembersOptions) {
    this.#options = options;
    this.#code = new ActiveCode(options.nowMs);
  }

  readonly addNode: MemberHandlers['addNode'] = async ({ address, gateway: wantsGateway }) => {
    const { config, secret: key, random, getCaFingerprint } = this.#options;
    const own = this.#getAddress(config.nodeId);
    const { nodes } = await this.#options.getCluster({});
    this.#assertSameLists(nodes);
    const known = nodes.find((one) => one.address === address);
    const node = known === undefined ? this.#chooseNodeNumber(address) : reuseNodeNumber(known);
    const gateway = wantsGateway || config.clusterGateways.includes(`${node}=${address}`);
    if (wantsGateway && config.clusterNodes.includes(`${node}=${address}`))
      throw badFieldError(
        `node ${node} stores conversations, because it is listed in PARLEY_CLUSTER_NODES`,
      );
    const added: NewNode = { node, address, roles: gateway ? ['gateway'] : getBrokerRoles(nodes) };
    const settings = buildNodeSettings(config, added);
    const secret = random.bytes(SECRET_BYTES);
    const welcome: JoinPayload = { settings, keyFile: formatKey(key) };
    const sealed = deriveCipher(secret).wrap(Buffer.from(JSON.stringify(welcome)));
    const code = formatCode({ secret, authority: await getCaFingerprint(), address: own });
    const name = toEnvName(gateway ? 'clusterGateways' : 'clusterNodes');
    return {
      node,
      code,
      expireTimeMs: this.#code.issue({ node, address }, deriveProof(secret), sealed),
      list: known === undefined ? { name, value: settings[name] ?? '' } : undefined,
      secrets: findSecretSettings(settings),
    };
  };

  readonly removeNode: MemberHandlers['removeNode'] = async ({ node }) => {
    const { config } = this.#options;
    this.#getAddress(node);
    const { nodes, shards } = await this.#options.getCluster({});
    const state = nodes.find((one) => one.node === node)?.state;
    if (state?.drained === false)
      throw badFieldError(`node ${node} is still active: run parley node drain ${node} first`);
    for (let number = 0; number < this.#options.shards; number++) {
      const shard = shards.find((one) => one.shard === number);
      const why = explainWhyNeeded(shard, node);
      if (why !== undefined) throw badFieldError(`shard ${number} ${why}`);
    }
    const isNamed = (entry: string): boolean => entry.startsWith(`${node}=`);
    const list: NodeListName = config.clusterNodes.some(isNamed)
      ? 'clusterNodes'
      : 'clusterGateways';
    const left = config[list].filter((entry) => !isNamed(entry));
    if (list === 'clusterNodes' && left.length === 0)
      throw badFieldError(`node ${node} is the only node that stores conversations`);
    return { list: { name: toEnvName(list), value: left.join(',') } };
  };

  /**
   * Returns the payload for a new machine that has proved it has the join code. In the meantime, a different node may
   * have assigned the same node number to another machine.
   */
  async redeem(proof: string): Promise<Uint8Array> {
    const { node, address, sealed } = this.#code.redeem(proof);
    const { nodes } = await this.#options.getCluster({});
    const other = nodes
      .flatMap(({ state }) => [...(state?.clusterNodes ?? []), ...(state?.clusterGateways ?? [])])
      .find((entry) => entry.startsWith(`${node}=`) && entry !== `${node}=${address}`);
    if (other !== undefined)
      throw badFieldError(
        `the node ID is taken: ${other} has since joined the cluster. Create a new code with parley node add`,
      );
    return sealed;
  }

  #getAddress(node: number): string {
    const addresses = getClusterAddresses(this.#options.config);
    const address = addresses.get(node);
    if (address !== undefined) return address;
    throw badFieldError(
      addresses.size === 0
        ? 'this is a standalone server: set PARLEY_CLUSTER_NODES and PARLEY_POSTGRES_URL first (docs/operate/clustering.md)'
        : `node ${node} does not exist: the node lists contain ${[...addresses.keys()].join(', ')}`,
    );
  }

  /**
   * Allows only one membership change at a time. If the new node list were built from an outdated one, the most
   * recently added node would be dropped.
   */
  #assertSameLists(nodes: readonly Node[]): void {
    const own = formatLists(this.#options.config);
    const other = nodes.find(({ state }) => state !== undefined && formatLists(state) !== own);
    if (other !== undefined)
      throw badFieldError(
        `node ${other.node} has a different node list: finish the previous change first (parley doctor)`,
      );
  }

  /** Prefers a number higher than all existing node numbers, so that the only shards that move are those assigned to the new node. */
  #chooseNodeNumber(address: string): number {
    const addresses = getClusterAddresses(this.#options.config);
    const { joined } = this.#code;
    if (joined !== undefined && !addresses.has(joined.node) && joined.address !== address)
      throw badFieldError(
        `node ${joined.node} (${joined.address}) has joined, but this node does not list it yet: update this node's list and restart it first`,
      );
    const highest = Math.max(...addresses.keys());
    const free = Array.from({ length: NODE_MAX }, (_, i) => i + 1).filter(
      (number) => !addresses.has(number),
    );
    const node = free.find((number) => number > highest) ?? free[0];
    if (node === undefined) throw badFieldError(`a cluster can have at most ${NODE_MAX} nodes`);
    if (!CLUSTER_NODE.test(`${node}=${address}`))
      throw badFieldError(
        `${address} is not a host:port address that the other nodes can connect to, such as 10.0.0.${node}:8082`,
      );
    return node;
  }
}

/** If a machine was lost or never set up, a new machine at the same address reuses its node number. */
function reuseNodeNumber({ node, address, state }: Node): number {
  if (state === undefined) return node;
  throw badFieldError(`node ${node} already uses ${address}`);
}

/** Returns the reason why the shard still needs the node, or undefined if it does not need it. */
function explainWhyNeeded(
  shard: Plain<pb.ClusterShard> | undefined,
  node: number,
): string | undefined {
  const { leader = 0, followers = [] } = shard ?? {};
  if (leader === 0) return 'currently has no leader: run parley doctor';
  if (leader === node) return `is still led by node ${node}: try again in a moment`;
  const left = 1 + followers.filter((one) => one.node !== node && one.well).length;
  const members = 1 + followers.length;
  return 2 * left > members
    ? undefined
    : `would have ${left} of ${members} replicas without node ${node}, which is not a majority: run parley doctor`;
}

function formatLists(of: Readonly<Record<NodeListName, readonly string[]>>): string {
  return [of.clusterNodes, of.clusterGateways].map((list) => list.toSorted().join()).join(' ');
}

/** If gateways run on dedicated nodes, the new node only gets the broker role, like the existing brokers. */
function getBrokerRoles(nodes: readonly Node[]): readonly string[] {
  return nodes.some(({ state }) => state?.roles.length === 0) ? [] : ['broker'];
}

function badFieldError(message: string): ParleyError {
  return new ParleyError('BAD_FIELD', message);
}
