/** Rates placements by the regions and zones of their brokers. Zone names are local to their region. */
import type { ClusterMap, ClusterMember } from './cluster-map.ts';

export type LabeledNode = Pick<ClusterMember, 'id' | 'region' | 'zone' | 'isInLeaderRegion'>;
export type DomainKind = 'region' | 'zone';
type Nodes = readonly number[];

export const DOMAIN_KINDS: readonly DomainKind[] = ['region', 'zone'];
/** Each weight exceeds the largest possible sum of the smaller ones. */
const SHARED_REGION_COST = 1_000_000;
const SHARED_ZONE_COST = 2;
const NO_LEADER_REGION_COST = 1;

/** Returns the node IDs in each region or zone, by its name. Nodes without that label are omitted. */
export function groupByDomain(
  nodes: readonly LabeledNode[],
  kind: DomainKind,
): ReadonlyMap<string, Nodes> {
  const domains = new Map<string, Nodes>();
  for (const node of nodes) {
    if (node[kind] === '') continue;
    const name = kind === 'zone' && node.region !== '' ? `${node.region}/${node.zone}` : node[kind];
    domains.set(name, [...(domains.get(name) ?? []), node.id]);
  }
  return domains;
}

export function keepsMajority(replicas: Nodes, lost: Nodes): boolean {
  return 2 * replicas.filter((node) => !lost.includes(node)).length > replicas.length;
}

/** Counts the shards that would lose their majority with one of several regions or zones. */
export function countShardsAtRisk({ members, placement }: ClusterMap): number {
  const brokers = members.filter(({ role }) => role === 'broker');
  const domains = DOMAIN_KINDS.map((kind) => [...groupByDomain(brokers, kind).values()]);
  const losses = domains.filter(({ length }) => length > 1).flat();
  return placement.filter((place) => losses.some((lost) => !keepsMajority(place, lost))).length;
}

export class Topology {
  readonly hasLabels: boolean;
  readonly #members: ReadonlyMap<number, LabeledNode>;
  readonly #active: readonly LabeledNode[];

  constructor({ members }: ClusterMap) {
    this.#members = new Map(members.map((member) => [member.id, member]));
    this.#active = members.filter(({ role, state }) => role === 'broker' && state === 'active');
    this.hasLabels = this.#active.some(({ region, zone }) => region !== '' || zone !== '');
  }

  isInLeaderRegion(node: number): boolean {
    return this.#members.get(node)?.isInLeaderRegion === true;
  }

  /** Lower is better, among placements of the same size. A broker without a label could be next to any other broker. */
  getCost(place: Nodes): number {
    if (!this.hasLabels) return 0;
    const nodes = place.flatMap((node) => this.#members.get(node) ?? []);
    let cost = place.some((node) => this.isInLeaderRegion(node)) ? 0 : NO_LEADER_REGION_COST;
    for (const [i, a] of nodes.entries())
      for (const b of nodes.slice(0, i))
        if (mayMatch(a.region, b.region))
          cost += SHARED_REGION_COST + (mayMatch(a.zone, b.zone) ? SHARED_ZONE_COST : 0);
    return cost;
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
   * Whether three replicas can survive the loss of a region or zone that `size` replicas cannot. Incomplete labels can
   * keep a shard at three replicas, but never shrink it.
   */
  areThreeSafer(size: number, current: Nodes): boolean {
    const minority = Math.floor((size - 1) / 2);
    return DOMAIN_KINDS.some((kind) => {
      if (current.length > 3 && (this.#isPartial('region') || this.#isPartial(kind))) return false;
      const domains = [...groupByDomain(this.#active, kind).values()];
      const capacity = domains.reduce((sum, { length }) => sum + Math.min(length, minority), 0);
      return domains.length >= 3 && capacity < size;
    });
  }

  #isPartial(kind: DomainKind): boolean {
    return new Set(this.#active.map((node) => node[kind] === '')).size > 1;
  }
}

function mayMatch(a: string, b: string): boolean {
  return a === b || a === '' || b === '';
}
