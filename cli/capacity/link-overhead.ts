/**
 * The costs of having many Links, which a calibration with three nodes cannot observe. They were measured once, on one
 * real store with 16 and with 1,024 TLS Links.
 */
import type { Costs } from './costs.ts';
import { LINKS_PER_NODE } from './link-work.ts';
import type { Traffic } from './traffic.ts';
import { countPolls, type Demand, type Part, type Work } from './work.ts';

const MEASURED_LINKS = 1024;
/** A slab cost 57 µs with that many Links, and 24.6 µs with few. */
const SLAB_FACTOR = 57 / 24.6;
/** Per second, at each end. */
const IDLE_LINK_US = 12;
/** At each end of a presence poll, besides its slabs. */
const POLL_US = 30;
const LINK_BYTES = 140e3;

/** Returns the additional cores of a node that does `work` and leads the share `led` of the shards. */
export function computeLinkCores(
  { unitUs }: Costs,
  traffic: Traffic,
  demand: Demand,
  { work, led }: { readonly work: Work; readonly led: number },
): Partial<Record<Part, number>> {
  const { nodes } = traffic.shape;
  const extraShare = (SLAB_FACTOR - 1) * Math.min(1, (nodes - 1) / MEASURED_LINKS);
  const slabsUs = (part: Part): number =>
    extraShare * (work[part].slabs ?? 0) * (unitUs[part].slabs ?? 0);
  const idleUs = (nodes - 1) * IDLE_LINK_US;
  const pollsUs = countPolls(traffic, demand) * POLL_US;
  return {
    store: (slabsUs('store') + LINKS_PER_NODE * idleUs + nodes * led * pollsUs) / 1e6,
    gateway: (slabsUs('gateway') + traffic.gatewayThreads * idleUs + pollsUs) / 1e6,
    main: idleUs / 1e6,
  };
}

/** Returns the memory that the Links of one node's store, gateway threads and main thread use. */
export function computeLinkBytes({ shape, gatewayThreads }: Traffic): number {
  return (shape.nodes - 1) * (LINKS_PER_NODE + gatewayThreads + 1) * LINK_BYTES;
}
