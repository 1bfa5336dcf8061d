/** The NATS setups that `versus` measures, and the choice of the one that Parley is compared with. */
import type { Measurements } from './fleet.ts';

/** Every setup syncs a message before acknowledging it. */
export interface NatsSetup {
  /** If set, sends are combined into atomic batches and spread over several streams. */
  readonly usesBatches: boolean;
  /** If set, consumer positions are synced and replicated, like Parley's delivery markers. */
  readonly syncsPositions: boolean;
}

export const NATS_SETUPS: Readonly<Record<string, NatsSetup>> = {
  unbatched: { usesBatches: false, syncsPositions: true },
  batched: { usesBatches: true, syncsPositions: true },
  positionsInMemory: { usesBatches: true, syncsPositions: false },
};

export type LoadName = 'rate' | 'group' | 'pairs' | 'broker';

type Speed = Pick<Measurements, 'sendsPerSecond' | 'ackMs'>;

/** At a fixed rate, latency only counts if a setup reaches this share of the best throughput. */
const SUSTAINED_SHARE = 0.9;

/** Returns the fastest result that is as durable as Parley's: the most sends or, at a fixed rate, the lowest median latency. */
export function selectFastestDurable<T extends Speed>(
  load: LoadName,
  bySetup: Readonly<Record<string, Partial<Record<LoadName, T>>>>,
): T & { readonly setup: string } {
  const durable = Object.entries(bySetup).flatMap(([setup, { [load]: result }]) =>
    result !== undefined && NATS_SETUPS[setup]?.syncsPositions ? [{ setup, ...result }] : [],
  );
  const most = Math.max(...durable.map((one) => one.sendsPerSecond));
  return durable
    .filter((one) => one.sendsPerSecond >= most * (load === 'rate' ? SUSTAINED_SHARE : 1))
    .reduce((best, one) => (one.ackMs.p50 < best.ackMs.p50 ? one : best));
}
