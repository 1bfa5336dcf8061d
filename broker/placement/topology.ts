/** Rates placements by the regions, zones and hosts of their brokers. Each name is local to the level above it. */
import type { ClusterMap, ClusterMember } from './cluster-map.ts';

export type LabeledNode = Pick<
  ClusterMember,
  'id' | 'region' | 'zone' | 'host' | 'isInLeaderRegion'
>;
export type DomainKind = 'region' | 'zone' | 'host';
type Nodes = readonly number[];

export const DOMAIN_KINDS: readonly DomainKind[] = ['region', 'zone', 'host'];
/** Node IDs have eight bits. */
export const PAIRS_MAX: number = 1 << 16;
/** Each weight exceeds the largest possible sum of the smaller ones. */
const SHARED_REGION_COST = 10_000_000_000;
const SHARED_ZONE_COST = 100_000;
const SHARED_HOST_COST = 2;
const NO_LEADER_REGION_COST = 1;

export function getPairIndex(a: number, b: number): number {
  return (a << 8) | b;
}

/** Returns the node IDs in each region, zone or host, by its name. Nodes without that label are omitted. */
export function groupByDomain(
  nodes: readonly LabeledNode[],
  kind: DomainKind,
): ReadonlyMap<string, Nodes> {
  const domains = new Map<string, Nodes>();
  for (const node of nodes) {
    if (!node[kind]) continue;
    const levels = DOMAIN_KINDS.slice(0, DOMAIN_KINDS.indexOf(kind) + 1);
    const name = levels.flatMap((level) => node[level] || []).join('/');
    domains.set(name, [...(domains.get(name) ?? []), node.id]);
  }
  return domains;
}

/** Like `groupByDomain`, but once any node has a host label, each node without one counts as a host of its own. */
export function listDomains(nodes: readonly LabeledNode[], kind: DomainKind): readonly Nodes[] {
  const named = [...groupByDomain(nodes, kind).values()];
  if (kind !== 'host' || named.length === 0) return named;
  return [...named, ...nodes.filter(({ host }) => !host).map(({ id }) => [id])];
}

export function keepsMajority(replicas: Nodes, lost: Nodes): boolean {
  return 2 * replicas.filter((node) => !lost.includes(node)).length > replicas.length;
}

/** Counts the shards that would lose their majority with one of several regions, zones or hosts. */
export function countShardsAtRisk({ members, placement }: ClusterMap): number {
  const brokers = members.filter(({ role }) => role === 'broker');
  const levels = DOMAIN_KINDS.map((kind) => listDomains(brokers, kind))
    .filter(({ length }) => length > 1)
    .map((domains) => new Map(domains.flatMap((nodes) => nodes.map((id) => [id, nodes] as const))));
  return placement.filter((place) =>
    levels.some((domains) => place.some((node) => !keepsMajority(place, domains.get(node) ?? []))),
  ).length;
}

export class Topology {
  readonly hasLabels: boolean;
  readonly #members: readonly ClusterMember[];
  readonly #active: readonly LabeledNode[];
  readonly #leaders: ReadonlySet<number>;
  #pairs: { readonly costs: Float64Array; readonly min: number } | undefined;

  constructor({ members }: ClusterMap) {
    this.#members = members;
    this.#leaders = new Set(members.flatMap((one) => (one.isInLeaderRegion ? one.id : [])));
    this.#active = members.filter(({ role, state }) => role === 'broker' && state === 'active');
    this.hasLabels = this.#active.some(hasLabel);
  }

  isInLeaderRegion(node: number): boolean {
    return this.#leaders.has(node);
  }

  /** Returns what a replica on `node` adds to the cost of a placement without `replaced`. Lower is better. */
  getCost(place: Nodes, node: number, replaced: number = node): number {
    if (!this.hasLabels) return 0;
    const { costs } = this.#getPairs();
    let cost = 0;
    let isOnlyLeader = this.#leaders.has(node);
    for (const other of place) {
      if (other === replaced) continue;
      cost += costs[getPairIndex(node, other)] ?? 0;
      isOnlyLeader &&= !this.#leaders.has(other);
    }
    return isOnlyLeader ? cost - NO_LEADER_REGION_COST : cost;
  }

  getGain(place: Nodes, from: number, to: number): number {
    return this.getCost(place, from) - this.getCost(place, to, from);
  }

  /** Returns an upper bound of `getGain` for any target. */
  getGainMax(place: Nodes, from: number): number {
    const needsLeader =
      this.#leaders.size > 0 && place.every((node) => node === from || !this.#leaders.has(node));
    const costMin = this.#getPairs().min * (place.length - 1);
    return this.getCost(place, from) - costMin + (needsLeader ? NO_LEADER_REGION_COST : 0);
  }

  /**
   * The smallest drop in cost that justifies a move. Labels arrive one broker at a time, and acting on the first few
   * would move every shard to those brokers.
   */
  get gainMin(): number {
    if (!this.hasLabels || this.#isPartial('region')) return Infinity;
    return this.#isPartial('zone') ? SHARED_REGION_COST / 2 : NO_LEADER_REGION_COST;
  }

  /**
   * Whether three replicas can survive the loss of a region, zone or host that `size` replicas cannot. Incomplete labels can
   * keep a shard at three replicas, but never shrink it.
   */
  areThreeSafer(size: number, current: Nodes): boolean {
    const minority = Math.floor((size - 1) / 2);
    return DOMAIN_KINDS.some((kind) => {
      if (current.length > 3 && (this.#isPartial('region') || this.#isPartial(kind))) return false;
      const domains = listDomains(this.#active, kind);
      const capacity = domains.reduce((sum, { length }) => sum + Math.min(length, minority), 0);
      return domains.length >= 3 && capacity < size;
    });
  }

  #getPairs(): { readonly costs: Float64Array; readonly min: number } {
    if (this.#pairs !== undefined) return this.#pairs;
    const costs = new Float64Array(PAIRS_MAX);
    const brokers = this.#members.filter(({ role }) => role === 'broker');
    let min = 2 * SHARED_REGION_COST;
    for (const a of brokers)
      for (const b of brokers) {
        if (a === b) break;
        const cost = getPairCost(a, b);
        costs[getPairIndex(a.id, b.id)] = costs[getPairIndex(b.id, a.id)] = cost;
        min = Math.min(min, cost);
      }
    return (this.#pairs = { costs, min });
  }

  #isPartial(kind: DomainKind): boolean {
    return kind !== 'host' && new Set(this.#active.map((node) => node[kind] === '')).size > 1;
  }
}

export function hasLabel(node: LabeledNode): boolean {
  return DOMAIN_KINDS.some((kind) => Boolean(node[kind]));
}

/** A broker without a region or zone could be next to any other broker. A broker without a host has its own. */
function getPairCost(a: LabeledNode, b: LabeledNode): number {
  if (!mayMatch(a.region, b.region)) return 0;
  if (!mayMatch(a.zone, b.zone)) return SHARED_REGION_COST;
  return (
    SHARED_REGION_COST + SHARED_ZONE_COST + (a.host && a.host === b.host ? SHARED_HOST_COST : 0)
  );
}

function mayMatch(a: string, b: string): boolean {
  return a === b || a === '' || b === '';
}
