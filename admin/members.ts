/**
 * Adds nodes to the cluster map and removes them. A new machine gets a join code, which it uses to fetch its settings
 * and the key file.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import {
  getActiveBrokers,
  isWideMap,
  type ClusterMap,
  type ListedNode,
} from '../broker/placement/cluster-map.ts';
import { countShards, type ShardCount } from '../core/shard-count.ts';
import { formatNodeList } from '../platform/config/node-lists.ts';
import type { Membership } from '../cluster/membership/membership.ts';
import type { Random } from '../core/clock.ts';
import { ParleyError } from '../core/errors.ts';
import { BYTE_NODE_ID_MAX, NODE_ID_MAX } from '../core/wire/node-ids.ts';
import type { Plain } from '../proto/codec.ts';
import type * as pb from '../proto/gen/parley/admin/v1/admin_pb.ts';
import { formatKey } from '../storage-engine/key-file.ts';
import type { AdminCalls } from '../platform/service/admin-calls.ts';
import type { MemberHandlers } from '../admin/admin-service.ts';
import { toEnvName } from '../platform/config/config.ts';
import {
  CLUSTER_NODE,
  HOST_LABEL,
  NODE_LABEL,
  type Config,
} from '../platform/config/config-table.ts';
import { SECRET_BYTES, formatCode, deriveProof, deriveCipher } from '../cluster/links/join-code.ts';
import { ActiveCode } from '../cluster/join/active-code.ts';
import {
  findSecretSettings,
  buildNodeSettings,
  type JoinPayload,
} from '../cluster/join/shared-settings.ts';

export interface MembersOptions {
  readonly config: Config;
  /** The secret from the key file. */
  readonly secret: Uint8Array;
  readonly membership: Pick<Membership, 'members' | 'map' | 'change'>;
  readonly admin: Pick<AdminCalls, 'getCluster' | 'drainNode' | 'undrainNode'>;
  /** The number of shards in the cluster. */
  readonly shards: ShardCount;
  /** The fingerprint of the CA that nodes use to authenticate each other. */
  readonly getCaFingerprint: () => Promise<Uint8Array>;
  readonly nowMs: () => number;
  readonly random: Random;
}

type Node = Plain<pb.ClusterNode>;

/** Clients that are still connected after this many polls move when the node stops. */
const DRAIN_POLLS_MAX = 30;
const DRAIN_POLL_MS = 500;

export class Members implements MemberHandlers {
  readonly #options: MembersOptions;
  readonly #code: ActiveCode;

  constructor(options: MembersOptions) {
    this.#options = options;
    this.#code = new ActiveCode(options.nowMs);
  }

  readonly addNode: MemberHandlers['addNode'] = async (request) => {
    const { config, membership, admin, secret: key, random, getCaFingerprint } = this.#options;
    const own = this.#getMember(config.nodeId).address;
    const { address } = request;
    const { nodes } = await admin.getCluster({});
    const known = nodes.find((one) => one.address === address);
    const wanted = request.gateway ? 'gateway' : 'broker';
    const node =
      known === undefined ? this.#chooseNodeNumber(address, wanted) : reuseNodeNumber(known);
    const before = membership.members.find(({ id }) => id === node);
    if (request.gateway && before?.role === 'broker')
      throw badFieldError(
        `node ${node} stores conversations: remove it before you add a gateway at its address`,
      );
    const role = before?.role ?? wanted;
    const region = request.region || (before?.region ?? '');
    const zone = request.zone || (before?.zone ?? '');
    if (!NODE_LABEL.test(region) || !NODE_LABEL.test(zone))
      throw badFieldError(
        'a region or zone has at most 64 letters, digits, dots, hyphens and underscores',
      );
    const host = request.host || (before?.host ?? '');
    if (!HOST_LABEL.test(host))
      throw badFieldError(
        'a host label has at most 253 letters, digits, dots, hyphens and underscores',
      );
    const added: ListedNode = { id: node, address, role };
    const members = before === undefined ? [...membership.members, added] : membership.members;
    const roles = role === 'gateway' ? ['gateway'] : getBrokerRoles(nodes);
    const settings = buildNodeSettings(config, { node, roles, region, zone, host, members });
    if (before?.state !== 'active')
      await membership.change({ kind: 'add', ...added, region, zone, host });
    const secret = random.bytes(SECRET_BYTES);
    const welcome: JoinPayload = { settings, keyFile: formatKey(key) };
    const sealed = deriveCipher(secret).wrap(Buffer.from(JSON.stringify(welcome)));
    return {
      node,
      code: formatCode({ secret, authority: await getCaFingerprint(), address: own }),
      expireTimeMs: this.#code.issue({ node, address }, deriveProof(secret), sealed),
      list: known === undefined ? formatListSetting(members, role) : undefined,
      secrets: findSecretSettings(settings),
    };
  };

  readonly decommissionNode: MemberHandlers['decommissionNode'] = async ({ node, cancel }) => {
    const { config, membership } = this.#options;
    if (cancel === true) return this.#cancelRemoval(node).then(() => ({}));
    const list = this.#getListWithout(node);
    if (node === config.nodeId)
      throw badFieldError(
        `node ${node} cannot report on its own removal: run this command on another node`,
      );
    if (membership.map?.members.some(({ id }) => id === node) !== true)
      throw new ParleyError(
        'FEATURE_DISABLED',
        `node ${node} is not in a cluster map yet: start all nodes with the same node lists (parley doctor)`,
      );
    await this.#assertMajorityRemains(node, membership.map);
    await this.#drain(node);
    await membership.change({ kind: 'remove', id: node });
    return { list };
  };

  async #cancelRemoval(node: number): Promise<void> {
    const { membership, admin } = this.#options;
    const member = membership.members.find(({ id }) => id === node);
    if (member?.state !== 'leaving')
      throw badFieldError(
        `node ${node} is not being removed: ${member ? 'there is nothing to cancel' : 'add it with parley node add'}`,
      );
    await membership.change({ kind: 'add', id: node, address: member.address, role: member.role });
    if ((await this.#listReachable()).includes(node)) await admin.undrainNode({ node });
  }

  /** Catches the removal of a running broker in place of a dead one, which could never finish. */
  async #assertMajorityRemains(node: number, map: ClusterMap): Promise<void> {
    const reachable = await this.#listReachable();
    const brokers: readonly number[] = getActiveBrokers(map);
    if (!brokers.includes(node) || !reachable.includes(node)) return;
    const down = brokers.filter((id) => !reachable.includes(id));
    if (down.length > 0 && 2 * down.length >= brokers.length - 1)
      throw badFieldError(
        `without node ${node}, the running brokers would not be a majority: first start or remove node ${down.join(' and node ')}`,
      );
  }

  async #listReachable(): Promise<readonly number[]> {
    const { nodes } = await this.#options.admin.getCluster({});
    return nodes.filter(({ state }) => state !== undefined).map(({ node }) => node);
  }

  /** Does nothing if the node is down. */
  async #drain(node: number): Promise<void> {
    const { admin } = this.#options;
    for (let poll = 0; poll < DRAIN_POLLS_MAX; poll++) {
      const state = (await admin.getCluster({})).nodes.find((one) => one.node === node)?.state;
      if (state === undefined) return;
      if (!state.drained) await admin.drainNode({ node });
      if (state.connections === 0) return;
      await sleep(DRAIN_POLL_MS);
    }
  }

  /** Only checks, for programs that edit the node lists themselves. */
  readonly removeNode: MemberHandlers['removeNode'] = async ({ node }) => {
    const list = this.#getListWithout(node);
    const { nodes, shards } = await this.#options.admin.getCluster({});
    const state = nodes.find((one) => one.node === node)?.state;
    if (state?.drained === false)
      throw badFieldError(`node ${node} is still active: run parley node drain ${node} first`);
    for (let number = 0; number < countShards(this.#options.shards); number++) {
      const shard = shards.find((one) => one.shard === number);
      const why = explainWhyNeeded(shard, node, nodes);
      if (why !== undefined) throw badFieldError(`shard ${number} ${why}`);
    }
    return { list };
  };

  /** Returns the payload for a new machine that has proved it has the join code. */
  async redeem(proof: string): Promise<Uint8Array> {
    const { node, address, sealed } = this.#code.redeem(proof);
    const member = this.#options.membership.members.find(({ id }) => id === node);
    if (member?.address === address && member.state === 'active') return sealed;
    throw badFieldError(
      `node ${node} has since been removed: create a new code with parley node add`,
    );
  }

  #getListWithout(node: number): Plain<pb.ListSetting> {
    const { role } = this.#getMember(node);
    const list = formatListSetting(
      this.#options.membership.members.filter(({ id }) => id !== node),
      role,
    );
    if (role === 'broker' && list.value === '')
      throw badFieldError(`node ${node} is the only node that stores conversations`);
    return list;
  }

  #getMember(node: number): ListedNode {
    const { members } = this.#options.membership;
    const member = members.find(({ id }) => id === node);
    if (member !== undefined) return member;
    throw badFieldError(
      members.length === 0
        ? 'this is a standalone server: to make it node 1 of a cluster, stop it and run "parley migrate --to-postgres <url> --to-media-dir <directory> --address <host:port>" (docs/operate/clustering.md)'
        : `node ${node} does not exist: the cluster has nodes ${members.map(({ id }) => id).join(', ')}`,
    );
  }

  /**
   * A removed machine that is added again gets its number back, so that its settings stay valid. Other machines get a
   * new number if possible, because a machine that was off during its removal still uses the old one. A cluster
   * takes its first number above 255 only when the lower ones are in use.
   */
  #chooseNodeNumber(address: string, role: ListedNode['role']): number {
    const { members, map } = this.#options.membership;
    const removed = map?.removed ?? [];
    const highest = Math.max(...[...members, ...removed].map(({ id }) => id));
    const used = new Set(members.map(({ id }) => id));
    const free = Array.from({ length: NODE_ID_MAX }, (_, i) => i + 1).filter((id) => !used.has(id));
    const newMax = map !== undefined && isWideMap(map) ? NODE_ID_MAX : BYTE_NODE_ID_MAX;
    const former = removed.findLast((one) => one.address === address && one.role === role);
    const node =
      free.find((number) => number === former?.id) ??
      free.find((number) => number > highest && number <= newMax) ??
      free[0];
    if (node === undefined) throw badFieldError(`a cluster can have at most ${NODE_ID_MAX} nodes`);
    if (!CLUSTER_NODE.test(`${node}=${address}`))
      throw badFieldError(
        `${address} is not a host:port address that the other nodes can connect to, such as 10.0.0.${Math.min(node, 254)}:8082`,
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
  nodes: readonly Node[],
): string | undefined {
  const { leader = 0, followers = [] } = shard ?? {};
  if (leader === 0) return 'currently has no leader: run parley doctor';
  if (leader === node) return `is still led by node ${node}: try again in a moment`;
  // Only the leader reports the followers, so the list is empty if its store did not respond.
  if (!nodes.some((one) => one.node === leader && one.shardsHeld > 0))
    return `is led by node ${leader}, which did not report its replicas: run parley doctor`;
  const left = 1 + followers.filter((one) => one.node !== node && one.well).length;
  const members = 1 + followers.length;
  return 2 * left > members
    ? undefined
    : `would have ${left} of ${members} replicas without node ${node}, which is not a majority: run parley doctor`;
}

function formatListSetting(
  members: readonly ListedNode[],
  role: ListedNode['role'],
): Plain<pb.ListSetting> {
  const name = toEnvName(role === 'gateway' ? 'clusterGateways' : 'clusterNodes');
  return { name, value: formatNodeList(members, role).join() };
}

/** If gateways run on dedicated nodes, the new node only gets the broker role, like the existing brokers. */
function getBrokerRoles(nodes: readonly Node[]): readonly string[] {
  return nodes.some(({ state }) => state?.roles.length === 0) ? [] : ['broker'];
}

function badFieldError(message: string): ParleyError {
  return new ParleyError('BAD_FIELD', message);
}
