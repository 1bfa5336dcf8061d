/** Reports which losses of a region, zone or host the cluster survives, from the replicas that are healthy now. */
import {
  DOMAIN_KINDS,
  groupByDomain,
  keepsMajority,
  listDomains,
  type DomainKind,
} from '../../broker/placement/topology.ts';
import type { Plain } from '../../proto/codec.ts';
import type { Cluster, ClusterNode } from '../../proto/gen/parley/admin/v1/admin_pb.ts';
import type { Finding } from './contract.ts';

interface FaultTolerance {
  /** One sentence for each region, zone and host. Empty if no broker has a label. */
  readonly summary: readonly string[];
  readonly findings: readonly Finding[];
}

const LOOPBACK = /^(localhost|127(\.\d+){3}|\[::1\])?$/;

export function assessFaultTolerance(cluster: Plain<Cluster>): FaultTolerance {
  const nodes = cluster.nodes.map((node) => ({ ...node, id: node.node }));
  const replicas = new Set(cluster.shards.flatMap(listReplicas));
  const brokers = nodes.filter((node) => replicas.has(node.id) || hasRole(node, 'broker'));
  const summary: string[] = [];
  const findings: Finding[] = findUnlabeledHosts(brokers);
  for (const kind of DOMAIN_KINDS) {
    const count = listDomains(brokers, kind).length;
    if (count === 0) continue;
    for (const [name, lost] of groupByDomain(nodes, kind)) {
      const effect = describeLoss(cluster, lost);
      const loss = `the loss of ${kind} ${name}`;
      if (effect === undefined) summary.push(`Messaging survives ${loss}.`);
      // A cluster in a single region, zone or host is not meant to survive its loss.
      else if (count === 1) summary.push(`Messaging does not survive ${loss}.`);
      else
        findings.push({ node: 0, what: `${loss} would ${effect}`, advice: getAdvice(kind, count) });
    }
    if (kind === 'host') continue;
    for (const { node } of brokers.filter((broker) => count > 1 && broker[kind] === ''))
      findings.push({
        node,
        what: `has no ${kind}, so replicas are not spread across ${kind}s`,
        advice: `set PARLEY_${kind.toUpperCase()} on that node and restart it`,
      });
  }
  return { summary, findings };
}

/** Finds the brokers whose address shows that they share a machine. A local cluster is only for trying Parley out. */
function findUnlabeledHosts(brokers: readonly Plain<ClusterNode>[]): Finding[] {
  const machines = brokers.map(({ address }) => address.replace(/:\d+$/, '').toLowerCase());
  return brokers.flatMap(({ node, host }, i) => {
    const machine = machines[i] ?? '';
    const other = brokers.find((_, j) => j !== i && machines[j] === machine);
    if (host !== '' || other === undefined || LOOPBACK.test(machine)) return [];
    return {
      node,
      what: `shares ${machine} with node ${other.node} but has no host label, so one machine may hold most replicas of a shard`,
      advice: 'set PARLEY_NODE_HOST to the name of the node’s machine and restart the node',
    };
  });
}

function describeLoss(
  { nodes, shards }: Plain<Cluster>,
  lost: readonly number[],
): string | undefined {
  const down = [
    ...lost,
    ...nodes.filter(({ state }) => state === undefined).map(({ node }) => node),
  ];
  const stopped = shards.filter((shard) => {
    const lagging = shard.followers.filter(({ well }) => !well).map(({ node }) => node);
    return !keepsMajority(listReplicas(shard), [...down, ...lagging, ...shard.stoppedNodes]);
  });
  if (stopped.length > 0) return `stop ${stopped.length} of ${shards.length} shards`;
  const hasGateway = nodes.some((node) => !down.includes(node.node) && hasRole(node, 'gateway'));
  return hasGateway ? undefined : 'leave no gateway';
}

function listReplicas({ leader, followers }: Plain<Cluster>['shards'][number]): readonly number[] {
  return leader === 0 ? [] : [leader, ...followers.map(({ node }) => node)];
}

function hasRole({ state }: Plain<ClusterNode>, role: string): boolean {
  return state !== undefined && (state.roles.length === 0 || state.roles.includes(role));
}

function getAdvice(kind: DomainKind, count: number): string {
  const where = kind === 'host' ? 'on' : 'in';
  return count === 2
    ? `add a broker ${where} a third ${kind}, because one of two ${kind}s always holds at least half of the replicas`
    : `start any stopped nodes and wait for replicas to move (parley node list); if the problem remains, add nodes ${where} the other ${kind}s and use an odd PARLEY_CLUSTER_REPLICAS`;
}
