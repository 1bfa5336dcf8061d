/** Queries every node for the facts that the health checks evaluate. */
import { toParleyError } from '../../core/errors.ts';
import { getCodec, type Plain } from '../../proto/codec.ts';
import {
  ClusterSchema,
  type Cluster,
  type ClusterNode,
} from '../../proto/gen/parley/admin/v1/admin_pb.ts';
import type { LossReport } from '../../proto/gen/parley/admin/v1/troubles_pb.ts';
import type { AdminCalls } from '../../platform/service/admin-calls.ts';
import type { Membership } from '../../cluster/membership/membership.ts';
import { buildClusterView, describeUnreachable, type NodeResult } from '../cluster-view.ts';
import { describeMember } from '../map-service.ts';
import { describeFailedCheck } from './checks.ts';
import { FIX_CAUSE_FIRST, type Facts, type Finding } from './contract.ts';
import { withDeadline } from '../../platform/system/deadline.ts';
import { isReachable } from './node-findings.ts';

export interface FactSources {
  readonly membership: Pick<Membership, 'map' | 'nodes' | 'addresses'>;
  /** Returns undefined until this node knows which cluster it belongs to. */
  readonly cluster: () => { readonly shards: number } | undefined;
  readonly getCalls: (node: number) => AdminCalls;
  readonly nowMs: () => number;
}

/** Applies to this node. Calls to other nodes have a shorter deadline of their own. */
const NODE_MS = 6000;

export async function collectFacts(sources: FactSources, routine: boolean): Promise<Facts> {
  const { membership, getCalls, nowMs } = sources;
  const view = await fetchCluster(sources);
  const { map } = membership;
  const members = new Set(map?.members.map(({ id }) => id) ?? membership.nodes);
  const nodes = view.nodes.filter((one) => members.has(one.node) || !isReachable(one));
  const losses = collectLosses(sources, nodes, routine);
  const { answers: health, unchecked } = await queryNodes(nodes, (node) =>
    getCalls(node).getNodeHealth({ routine }),
  );
  const running = new Set([
    ...view.nodes.filter(isReachable).map(({ node }) => node),
    ...[...health.values()].flatMap(({ linkedNodes }) => linkedNodes),
  ]);
  return {
    nowMs: nowMs(),
    cluster: { nodes, shards: view.shards },
    map,
    outsiders: [...running].filter((node) => !members.has(node)).toSorted((a, b) => a - b),
    health,
    unchecked,
    reported: [...health.values()].flatMap(({ troubles }) => troubles),
    losses: await losses,
    services: undefined,
  };
}

/** Each node runs its own checks, because settings and network access can differ between nodes. */
export async function addServiceFacts({ getCalls }: FactSources, facts: Facts): Promise<Facts> {
  const { answers, unchecked } = await queryNodes(facts.cluster.nodes, (node) =>
    getCalls(node).checkServices({ own: true }),
  );
  const troubles = [...answers.values()].flatMap((answer) => answer.troubles);
  const services = [...new Set([...answers.values()].flatMap((answer) => answer.services))];
  const notes = [...new Set([...answers.values()].flatMap((answer) => answer.notes))];
  return { ...facts, services: { troubles, services, notes, unchecked } };
}

/** Never rejects. */
export async function collectLosses(
  { getCalls }: FactSources,
  nodes: readonly Plain<ClusterNode>[],
  routine: boolean,
): Promise<Plain<LossReport>> {
  const peers = nodes.filter(isReachable).map(({ node }) => node);
  const { answers, unchecked } = await queryNodes(nodes, (node) =>
    getCalls(node).listLosses({ peers, routine }),
  );
  const reports = [...answers.values()];
  const losses = reports.flatMap((report) => report.losses);
  return {
    losses: [...new Map(losses.map((loss) => [loss.lossId, loss])).values()],
    splits: reports.flatMap(({ splits }) => splits),
    unchecked: [...unchecked, ...reports.flatMap((report) => report.unchecked)],
    repairing: reports.some(({ repairing }) => repairing),
  };
}

export async function fetchCluster({
  membership,
  cluster,
  getCalls,
  nowMs,
}: FactSources): Promise<Plain<Cluster>> {
  const query = async (node: number): Promise<NodeResult> => {
    const [address, askedMs] = [membership.addresses.get(node) ?? '', nowMs()];
    const answer = await withDeadline(getCalls(node).getNode({}), NODE_MS).catch(
      describeUnreachable,
    );
    return { node, address, answer, askedMs, answeredMs: nowMs() };
  };
  const queries = membership.nodes.map(async (node) => {
    const result = await query(node);
    // A busy node can miss one deadline.
    return 'unreachable' in result.answer ? query(node) : result;
  });
  const { nodes, shards } = buildClusterView(await Promise.all(queries));
  // No node reports a shard whose replicas are all down.
  const length = Math.max(cluster()?.shards ?? 0, (shards.at(-1)?.shard ?? -1) + 1);
  const view = {
    nodes: nodes.map((node) => describeMember(node, membership.map)),
    shards: Array.from(
      { length },
      (_, shard) => shards.find((one) => one.shard === shard) ?? { shard },
    ),
  };
  // Decoding fills in the default values.
  const codec = getCodec(ClusterSchema);
  return codec.decode(codec.encode(view));
}

/** Skips the nodes that are already known to be unreachable. */
async function queryNodes<T>(
  nodes: readonly Plain<ClusterNode>[],
  call: (node: number) => Promise<T>,
): Promise<{ readonly answers: ReadonlyMap<number, T>; readonly unchecked: readonly Finding[] }> {
  const queries = nodes.map(async ({ node, state }): Promise<Finding | [number, T]> => {
    if (state === undefined) return { node, what: 'did not respond', advice: FIX_CAUSE_FIRST };
    const beganMs = performance.now();
    try {
      const answer = await call(node).catch((thrown: unknown) => {
        // A busy node can miss a keepalive ping, which ends the call early.
        if (performance.now() - beganMs < NODE_MS) return call(node);
        throw thrown;
      });
      return [node, answer];
    } catch (thrown) {
      return describeFailedCheck(node, toParleyError(thrown).message);
    }
  });
  const results = await Promise.all(queries);
  return {
    answers: new Map(results.filter((one) => Array.isArray(one))),
    unchecked: results.flatMap((one) => (Array.isArray(one) ? [] : [one])),
  };
}
