/** Rates placements by the regions, zones and hosts of their brokers. Each name is local to the level above it. */
import type { ClusterMap, ClusterMember } from './cluster-map.ts';

export type LabeledNode = Pick<
  ClusterMember,
  'id' | 'region' | 'zone' | 'host' | 'isInLeaderRegion'
>;
export type DomainKind = 'region' | 'zone' | 'host';
type Nodes = readonly number[];

export const DOMAIN_KINDS: readonly DomainKind[] = ['region', 'zone', 'host'];
/** Each weight exceeds the largest possible sum of the smaller ones. */
const SHARED_REGION_COST = 10_000_000_000;
const SHARED_ZONE_COST = 100_000;
const SHARED_HOST_COST = 2;
const NO_LEADER_REGION_COST = 1;

/** Returns the node IDs in each region, zone or host, by its name. Nodes without that label are omitted. */
export function groupByDomain(
  nodes: readonly LabeledNode[],
  kind: DomainKind,
): ReadonlyMap<string, Nodes> {
  const domains = new Map<string, number[]>();
  for (const node of nodes) {
    if (!node[kind]) continue;
    const levels = DOMAIN_KINDS.slice(0, DOMAIN_KINDS.indexOf(kind) + 1);
    const name = levels.flatMap((level) => node[level] || []).join('/');
    if (!domains.has(name)) domains.set(name, []);
    domains.get(name)?.push(node.id);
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

/** A node's labels as numbers, where 0 means that the label is not set. */
interface Location extends Readonly<Record<DomainKind, number>> {
  readonly isLeader: boolean;
}

const NO_LOCATION: Location = { region: 0, zone: 0, host: 0, isLeader: false };

export class Topology {
  readonly hasLabels: boolean;
  readonly #active: readonly LabeledNode[];
  readonly #locations = new Map<number, Location>();

  constructor({ members }: ClusterMap) {
    this.#active = members.filter(({ role, state }) => role === 'broker' && state === 'active');
    this.hasLabels = this.#active.some(hasLabel);
    const numbers = new Map([['', 0]]);
    const toNumber = (label = ''): number => {
      if (!numbers.has(label)) numbers.set(label, numbers.size);
      return numbers.get(label) ?? 0;
    };
    for (const { id, region, zone, host, isInLeaderRegion: isLeader = false } of members)
      this.#locations.set(id, {
        region: toNumber(region),
        zone: toNumber(zone),
        host: toNumber(host),
        isLeader,
      });
  }

  isInLeaderRegion(node: number): boolean {
    return this.#locate(node).isLeader;
  }

  /** Returns what a replica on `node` adds to the cost of a placement without `replaced`. Lower is better. */
  getCost(place: Nodes, node: number, replaced: number = node): number {
    return this.#sumCosts(place, node, replaced, SHARED_HOST_COST);
  }

  getGain(place: Nodes, from: number, to: number): number {
    return this.getCost(place, from) - this.getCost(place, to, from);
  }

  /** Returns an upper bound of `getGain` for all targets that have the same `getZoneKey` as `to`. */
  getZoneGain(place: Nodes, from: number, to: number): number {
    return this.getCost(place, from) - this.#sumCosts(place, to, from, 0);
  }

  /** Nodes with the same key differ only in their hosts. */
  getZoneKey(node: number): string {
    const { region, zone, isLeader } = this.#locate(node);
    return `${region} ${zone} ${isLeader}`;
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

  /** A broker without a region or zone could be next to any other broker. A broker without a host has its own. */
  #sumCosts(place: Nodes, node: number, replaced: number, hostCost: number): number {
    if (!this.hasLabels) return 0;
    const own = this.#locate(node);
    let cost = 0;
    let isOnlyLeader = own.isLeader;
    for (const id of place) {
      if (id === replaced) continue;
      const other = this.#locate(id);
      isOnlyLeader &&= !other.isLeader;
      if (!mayMatch(own.region, other.region)) continue;
      cost += SHARED_REGION_COST;
      if (mayMatch(own.zone, other.zone))
        cost += SHARED_ZONE_COST + (own.host !== 0 && own.host === other.host ? hostCost : 0);
    }
    return isOnlyLeader ? cost - NO_LEADER_REGION_COST : cost;
  }

  #locate(node: number): Location {
    return this.#locations.get(node) ?? NO_LOCATION;
  }

  #isPartial(kind: DomainKind): boolean {
    return kind !== 'host' && new Set(this.#active.map((node) => node[kind] === '')).size > 1;
  }
}

export function hasLabel(node: LabeledNode): boolean {
  return DOMAIN_KINDS.some((kind) => Boolean(node[kind]));
}

function mayMatch(a: number, b: number): boolean {
  return a === b || a === 0 || b === 0;
}
