/**
 * The costs of having many Links, which a calibration with three nodes cannot observe. They come from
 * `npm run bench -- node-share` (bench/results.md), and average its results with 1,024 and 2,048 Links.
 */
import type { Costs } from './costs.ts';
import { LINKS_PER_NODE, isQuiet } from './link-work.ts';
import type { Traffic } from './traffic.ts';
import { countPolls, type Demand, type Part, type Work } from './work.ts';

/** A direct slab's cost is assumed to grow linearly up to this many Links. */
const MEASURED_LINKS = 1024;
/** `few` is the built-in calibration. Another machine's calibration is scaled by the same ratios. */
const SLAB_US = {
  store: { few: 18, direct: 59.8, nats: 31.7 },
  gateway: { few: 15.9, direct: 60.8, nats: 42.5 },
} as const;
/** Measured on one server. In a NATS cluster, a slab crosses two. */
export const NATS_SLAB_US: number = 2 * 17.8;
/** Per second, at each end. A Link keeps its socket with NATS, so this cost and its memory stay. */
const IDLE_LINK_US = 15;
const LINK_BYTES = 150e3;
/** At each end of a presence poll, besides its slabs. Measured on version 0.4.0. */
const POLL_US = 30;
/** The assumed time in which a store tests whether one gateway watches a user. */
const WATCH_TEST_US = 0.1;

/** Returns the additional cores of a node that does `work` and leads the share `led` of the shards. */
export function computeLinkCores(
  { unitUs }: Costs,
  traffic: Traffic,
  demand: Demand,
  { work, led, hasNats }: { readonly work: Work; readonly led: number; readonly hasNats: boolean },
): Partial<Record<Part, number>> {
  const { nodes } = traffic.shape;
  const slabsUs = (part: keyof typeof SLAB_US): number => {
    const { few, direct, nats } = SLAB_US[part];
    const natsSlabs = hasNats ? work.gatewaySlabs[part] : 0;
    const directSlabs = (work[part].slabs ?? 0) - natsSlabs;
    const extraUs =
      directSlabs * (direct - few) * Math.min(1, (nodes - 1) / MEASURED_LINKS) +
      natsSlabs * (nats - few);
    return (extraUs * (unitUs[part].slabs ?? 0)) / few;
  };
  const idleUs = (nodes - 1) * IDLE_LINK_US;
  const pollsUs = countPolls(traffic, demand) * POLL_US;
  const changes = isQuiet(nodes) ? 2 * (demand.reconnectsPerSecond ?? 0) : 0;
  const presenceUs = nodes * led * (pollsUs + changes * traffic.gatewayThreads * WATCH_TEST_US);
  return {
    store: (slabsUs('store') + LINKS_PER_NODE * idleUs + presenceUs) / 1e6,
    gateway: (slabsUs('gateway') + traffic.gatewayThreads * idleUs + pollsUs) / 1e6,
    main: idleUs / 1e6,
  };
}

/** Returns the memory that the Links of one node's store, gateway threads and main thread use. */
export function computeLinkBytes({ shape, gatewayThreads }: Traffic): number {
  return (shape.nodes - 1) * (LINKS_PER_NODE + gatewayThreads + 1) * LINK_BYTES;
}
