/** Keeps the shard count in the cluster file up to date. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Logger } from '../../core/monitoring/observe.ts';
import { writeFileAtomic } from '../system/atomic-write.ts';
import { type Cluster, CLUSTER_FILE } from './cluster.ts';

/** Records a higher shard count in `cluster` and in the data directory. */
export function recordSplit(
  cluster: Cluster,
  shards: number,
  { dataDir, log }: { readonly dataDir: string; readonly log: Logger },
): void {
  if (shards <= cluster.shards) return;
  const initialShards = (cluster.initialShards ??= cluster.shards);
  cluster.shards = shards;
  const path = join(dataDir, CLUSTER_FILE);
  try {
    const fields = JSON.parse(readFileSync(path, 'utf8')) as object;
    writeFileAtomic(path, `${JSON.stringify({ ...fields, shards, initialShards })}\n`);
  } catch (error) {
    // The stores report the count again after a restart.
    log.warn(`cannot record the shard count in ${path}: check the disk`, { cause: String(error) });
  }
}

export function warnIfShardsIgnored(
  { shards, initialShards = shards }: Cluster,
  configured: number,
  log: Logger,
): void {
  if (configured === shards || configured === initialShards) return;
  log.warn(
    `PARLEY_SHARDS is ${configured}, but this data directory was created with ${initialShards} shards; the setting is ignored. To add shards, run parley shard split`,
  );
}
