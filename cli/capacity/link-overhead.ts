/**
 * The costs of having many Links, which a calibration with three nodes cannot observe. They come from
 * `npm run bench -- node-share`, and average its results with 1,024 and 2,048 Links.
 */
import type { Costs } from './costs.ts';
import { BACKGROUND_LINKS } from './link-work.ts';
import type { Traffic } from './traffic.ts';
import { WATCHERS, countChanges, countPolls, type Demand, type Part, type Work } from './work.ts';

/** A direct slab's cost is assumed to grow linearly up to this many Links. */
const MEASURED_LINKS = 1024;
/** `few` is the built-in calibration. Another machine's calibration is scaled by the same ratios. */
const SLAB_US = {
  store: { few: 18, direct: 59.8, nats: 31.7 },
  gateway: { few: 15.9, direct: 60.8, nats: 42.5 },
} as const;
/** Measured on one server. In a NATS cluster, a slab crosses two. */
export const NATS_SLAB_US: number = 2 * 17.8;
/**
 * Per second, at each end. A Link of 0.5.0 cost 15 µs on the calibration's machine. The ratios are from
 * `npm run bench -- cluster-loops`. A Link keeps its socket with NATS, so this cost and its memory stay.
 */
const IDLE_LINK_US = { gateway: (15 * 7) / 9.6, background: (15 * 1.5) / 9.6 } as const;
const LINK_BYTES = 150e3;
/** At each end of a presence poll, besides its slabs. Measured on version 0.4.0. A notice is one record, and costs half. */
const POLL_US = 30;
/** A store finds the watchers of a presence change among 8,192 gateway threads, in `npm run bench -- cluster-loops`. */
const CHANGE_US = 9.7;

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
  const gatewayIdleUs = (nodes - 1) * traffic.gatewayThreads * IDLE_LINK_US.gateway;
  const backgroundUs = (nodes - 1) * IDLE_LINK_US.background;
  const changes = countChanges(traffic, demand);
  const pollsUs = (countPolls(traffic, demand) + (changes * WATCHERS) / 2) * POLL_US;
  const presenceUs = nodes * led * (pollsUs + changes * CHANGE_US);
  return {
    store: (slabsUs('store') + gatewayIdleUs + BACKGROUND_LINKS * backgroundUs + presenceUs) / 1e6,
    gateway: (slabsUs('gateway') + gatewayIdleUs + pollsUs) / 1e6,
    main: backgroundUs / 1e6,
  };
}

/** Returns the memory that the Links of one node's store, gateway threads and main thread use. */
export function computeLinkBytes({ shape, gatewayThreads }: Traffic): number {
  return (shape.nodes - 1) * (BACKGROUND_LINKS + 2 * gatewayThreads + 1) * LINK_BYTES;
}
