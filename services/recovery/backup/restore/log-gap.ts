/** Explains why the log in one backup does not continue an earlier backup. */
import type { Backup } from '../contract.ts';

/** Returns '' if the log continues, and undefined if the manifests lack the information. */
export function describeLogGap(base: Backup, next: Backup): string | undefined {
  if (base.epoch !== next.epoch) return 'a restore or recovery started a new log';
  if (base.splitTo !== next.splitTo) return 'the shards were split';
  const ends = new Map(base.logSpans?.map(([shard, , , last]) => [shard, last]));
  const isAfterBase = (shard: number, index: number): boolean =>
    index > (ends.get(shard) ?? Infinity);
  if (next.logSpans?.some(([shard, , copied]) => isAfterBase(shard, copied)))
    return 'replicas were copied between nodes without their logs, as in a rebalance';
  if (next.logSpans?.some(([shard, trimmed]) => isAfterBase(shard, trimmed)))
    return 'the log was not retained, because of its age, PARLEY_WAL_BYTES_MAX or low disk space';
  return hasAllSpans(base) && hasAllSpans(next) ? '' : undefined;
}

function hasAllSpans({ logSpans, stores = [] }: Backup): boolean {
  return logSpans !== undefined && logSpans.length >= stores.flatMap(({ shards }) => shards).length;
}
