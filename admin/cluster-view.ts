/** Assembles a view of the whole cluster from each node's report on itself and the shards that it leads. */
import { toParleyError } from '../core/errors.ts';
import type { Fields, Plain } from '../proto/codec.ts';
import { DecodeError } from '../proto/decode-error.ts';
import type * as pb from '../proto/gen/parley/admin/v1/admin_pb.ts';

const UNREACHABLE_REASONS = ['no-response', 'untrusted', 'certificate', 'version'] as const;
export type UnreachableReason = (typeof UNREACHABLE_REASONS)[number];

interface Unreachable {
  readonly unreachable: string;
  readonly unreachableReason: UnreachableReason;
}

/** The result of querying one node. */
export interface NodeResult {
  readonly node: number;
  readonly address: string;
  /** The response, or the reason why the node did not respond. */
  readonly answer: Plain<pb.NodeReport> | Unreachable;
  /** When the request was sent and the response was received, according to the querying node's clock. */
  readonly askedMs: number;
  readonly answeredMs: number;
}

export interface ClusterView {
  readonly nodes: readonly Fields<pb.ClusterNode>[];
  readonly shards: readonly Plain<pb.ClusterShard>[];
}

/** The replica count to assume if a node does not report `cluster_replicas`. */
export const DEFAULT_REPLICAS = 3;

/** Converts the error of a call to a node. */
export function describeUnreachable(thrown: unknown): Unreachable {
  if (thrown instanceof DecodeError)
    return { unreachable: 'it runs an incompatible version', unreachableReason: 'version' };
  const { message, details } = toParleyError(thrown);
  const reason = UNREACHABLE_REASONS.find((each) => each === details['cause']);
  return { unreachable: message, unreachableReason: reason ?? 'no-response' };
}

export function buildClusterView(results: readonly NodeResult[]): ClusterView {
  const shards = collectShards(results);
  const nodes = results.map((one): Fields<pb.ClusterNode> => {
    const { node, address, answer } = one;
    const behind = shards.flatMap(({ followers }) =>
      followers.filter((each) => each.node === node),
    );
    const seen = {
      node,
      address,
      entriesBehind: behind.reduce((sum, { entriesBehind }) => sum + entriesBehind, 0),
      shardsLed: shards.filter(({ leader }) => leader === node).length,
    };
    if ('unreachable' in answer) return { ...seen, ...answer };
    const { state, replicas } = answer;
    return {
      ...seen,
      shardsHeld: replicas.length - (state?.shardsLacking ?? 0),
      clockAheadMs: clockAheadMs(one, state?.timeMs ?? 0),
      state,
    };
  });
  return { nodes, shards };
}

function collectShards(results: readonly NodeResult[]): Plain<pb.ClusterShard>[] {
  const shards = new Map<number, Plain<pb.ClusterShard>>();
  const reporting = new Set(
    results.flatMap(({ node, answer }) =>
      'unreachable' in answer || answer.replicas.length === 0 ? [] : [node],
    ),
  );
  for (const { node, answer } of results) {
    if ('unreachable' in answer) continue;
    for (const { shard, leader, stopped, followers } of answer.replicas) {
      const known = shards.get(shard) ?? { shard, leader: 0, stoppedNodes: [], followers: [] };
      const stoppedNodes = stopped ? [...known.stoppedNodes, node] : known.stoppedNodes;
      // The leader's own report takes precedence. If the leader is unreachable, rely on its followers to identify it.
      const isLeading = leader === node && !stopped;
      // Followers may still name a node that has just handed over its leadership.
      const named = leader !== node && reporting.has(leader) ? 0 : leader;
      if (isLeading) shards.set(shard, { shard, stoppedNodes, leader, followers });
      else shards.set(shard, { ...known, stoppedNodes, leader: known.leader || named });
    }
  }
  return [...shards.values()].toSorted((a, b) => a.shard - b.shard);
}

/**
 * The node read its clock at some point between the request and the response, so only count the offset that falls
 * outside that interval.
 */
function clockAheadMs({ askedMs: requestedMs, answeredMs }: NodeResult, timeMs: number): number {
  if (timeMs > answeredMs) return timeMs - answeredMs;
  return timeMs < requestedMs ? timeMs - requestedMs : 0;
}
