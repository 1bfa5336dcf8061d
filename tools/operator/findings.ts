/** What is wrong with a cluster, as far as its nodes can tell, and what to do about it. */
import type { Plain } from '../../proto/codec.ts';
import type {
  Cluster,
  ClusterNode,
  NodeState,
  ServerStatus,
} from '../../proto/gen/parley/admin/v1/admin_pb.ts';
import type { ListBackupsResponse } from '../../proto/gen/parley/admin/v1/backup_pb.ts';
import { REPLICAS_UNSAID } from '../../server/admin/cluster-view.ts';
import { CUT_OFF } from '../../server/ops-page.ts';
import { momentOf, sizeOf } from './output.ts';

export interface Finding {
  /** 0 = it is not about one node. */
  readonly node: number;
  readonly what: string;
  /** What to do. */
  readonly advice: string;
}

type Node = Plain<ClusterNode>;
type Told = Node & { readonly state: Plain<NodeState> };

const CLOCK_MS = 500;
/** State comes one shard after the other, some seconds each. */
const STATE_MS = 60_000;
/** A backup is late after so many periods, and what a large one takes. */
const LATE_TIMES = 2;
const LATE_MS = 600_000;

export function findingsOf(
  { users, processId, roles }: Plain<ServerStatus>,
  { nodes, shards }: Plain<Cluster>,
): readonly Finding[] {
  const told = nodes.filter((node): node is Told => node.state !== undefined);
  const findings = nodes.flatMap((node) => (isTold(node) ? ofNode(node) : [ofSilent(node)]));
  findings.push(...differences(told));
  const knowsAccounts = roles.length === 0 || roles.includes('gateway');
  if (users === undefined && knowsAccounts)
    findings.push({
      node: 0,
      what: `the accounts do not answer the server that was asked (process ${processId})`,
      advice: 'look at the PostgreSQL that PARLEY_POSTGRES_URL names; chats go on meanwhile',
    });
  const orphans = shards.filter(({ leader }) => leader === 0).map(({ shard }) => shard);
  if (orphans.length > 0)
    findings.push({
      node: 0,
      what: `nobody leads ${named('shard', orphans)}: their conversations stand still`,
      advice:
        'a shard needs more than half of its nodes: start those that are away; if all are there, look for slow disks in their logs',
    });
  for (const { shard, stoppedNodes } of shards)
    for (const node of stoppedNodes)
      findings.push({
        node,
        what: `shard ${shard} met a fault and stands still there`,
        advice: 'keep the data and the log line "shard stopped", and report it',
      });
  return findings;
}

/** Of the backups that the server makes of itself; none if it is not to make any. */
export function ofBackups(
  { place, periodMs, backups, making, fault, faultTimeMs }: Plain<ListBackupsResponse>,
  nowMs: number,
): readonly Finding[] {
  if (place === '') return [];
  const found: Finding[] = [];
  const add = (what: string, advice: string): unknown => found.push({ node: 0, what, advice });
  const [newest] = backups;
  const ageMs = nowMs - (newest?.timeMs ?? 0);
  if (fault !== '')
    add(
      `the last backup, on ${momentOf(faultTimeMs)}, failed: ${fault}`,
      'put that right; the server tries again by itself, and "parley backup to" does it now',
    );
  else if (newest !== undefined && !making && ageMs > LATE_TIMES * periodMs + LATE_MS)
    add(
      `the newest backup is of ${momentOf(newest.timeMs)}`,
      'read in the log of the server why there is none since',
    );
  const [tested] = backups.flatMap(({ test }) => test ?? []);
  if (tested !== undefined && tested.fault !== '')
    add(
      `a backup failed its test on ${momentOf(tested.timeMs)}: ${tested.fault}`,
      'make a new one into another place, and test it: parley backup test',
    );
  return found;
}

/** Of a server that does not run where the command was given. */
export function notRunning({ notReady }: Plain<ServerStatus>): Finding {
  return {
    node: 0,
    what: `the server here does not run: ${notReady.join('; ')}`,
    advice:
      'start it, or read in its log what it waits for; other nodes can be asked where they run',
  };
}

function isTold(node: Node): node is Told {
  return node.state !== undefined;
}

function ofSilent({ node, address, unreachable }: Node): Finding {
  return { node, what: `cannot be asked: ${unreachable}`, advice: adviceFor(unreachable, address) };
}

function adviceFor(unreachable: string, address: string): string {
  if (unreachable.includes('key file'))
    return 'copy the key file of a node that works to that machine, and start it again; with certificates of your own, see that all nodes name their authority in PARLEY_NODE_TLS_CA_FILE';
  if (unreachable.includes('certificate'))
    return 'give it a new certificate in the place of the old one: it is taken within seconds';
  if (unreachable.includes('version')) return 'bring all nodes to the same version';
  return `start it; if it runs, see that ${address} is its address and that no firewall closes the port`;
}

function ofNode({ node, clockAheadMs, state }: Told): Finding[] {
  const found: Finding[] = [];
  const add = (what: string, advice: string): unknown => found.push({ node, what, advice });
  if (state.drained) add('is drained', `when its work is done: parley node undrain ${node}`);
  else if (state.notReady.length > 0)
    add(
      `does not serve: ${state.notReady.join('; ')}`,
      state.notReady.includes(CUT_OFF)
        ? 'start the nodes that are away; if they run, look at the network between them and this one'
        : 'wait if it was just started, else read its log',
    );
  if (Math.abs(clockAheadMs) > CLOCK_MS)
    add(
      `its clock is ${Math.abs(clockAheadMs)} ms ${clockAheadMs > 0 ? 'ahead' : 'behind'}`,
      'let a time service (chrony, systemd-timesyncd) set the clocks of all machines',
    );
  const freePercent = (100 * state.diskFreeBytes) / Math.max(1, state.diskTotalBytes);
  if (freePercent < 2 * state.diskFreePercentMin)
    add(
      `its disk is nearly full: ${sizeOf(state.diskFreeBytes)}, ${freePercent.toFixed(1)} %, are free`,
      `free space; below ${state.diskFreePercentMin} % messages are refused`,
    );
  if (state.shardsLacking > 0 && state.lackingSilentMs > STATE_MS)
    add(
      `waits for the state of ${state.shardsLacking} shards, and nothing has come for ${Math.round(state.lackingSilentMs / 1000)} s`,
      'see that the other nodes run and reach it; the logs of those that lead say why a replica took no state',
    );
  for (const refused of state.refuses)
    found.push({
      node: refused.node,
      what: `is refused by node ${node}: ${refused.why}`,
      advice:
        'if no other process runs as this node, move its data directory away and start it: it gets everything from the others',
    });
  return found;
}

/** What has to be the same on all nodes. What most of them have is taken for right. */
function differences(nodes: readonly Told[]): Finding[] {
  return [
    ...differing(
      nodes,
      ({ clusterId }) => clusterId,
      'belongs to another cluster',
      'if it holds nothing that you need, move its data directory away and start it again: it then joins this one',
    ),
    ...differing(
      nodes,
      ({ clusterNodes }) => clusterNodes.toSorted().join(','),
      'has another list of nodes',
      'set PARLEY_CLUSTER_NODES to the same on every node, and restart those where it changed',
    ),
    ...differing(
      nodes,
      ({ clusterGateways }) => clusterGateways.toSorted().join(',') || 'none',
      'has another list of gateways',
      'set PARLEY_CLUSTER_GATEWAYS to the same on every node, and restart those where it changed',
    ),
    ...differing(
      nodes,
      ({ clusterReplicas }) => String(clusterReplicas || REPLICAS_UNSAID),
      'places conversations on another number of nodes',
      'set PARLEY_CLUSTER_REPLICAS to the same on every node, and restart those where it changed',
    ),
    ...differing(
      nodes,
      ({ accounts }) => accounts,
      'has its accounts in another database',
      'set PARLEY_POSTGRES_URL to the same database on every node, and restart it',
    ),
  ];
}

function differing(
  nodes: readonly Told[],
  valueOf: (state: Plain<NodeState>) => string,
  what: string,
  advice: string,
): Finding[] {
  const known = nodes.filter(({ state }) => valueOf(state) !== '');
  const count = (value: string): number =>
    known.filter(({ state }) => valueOf(state) === value).length;
  const [usual] = known.map(({ state }) => valueOf(state)).toSorted((a, b) => count(b) - count(a));
  return known
    .filter(({ state }) => valueOf(state) !== usual)
    .map(({ node }) => ({ node, what, advice }));
}

function named(what: string, numbers: readonly number[]): string {
  return `${what}${numbers.length === 1 ? '' : 's'} ${numbers.join(', ')}`;
}
