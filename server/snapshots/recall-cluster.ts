/** How a node without data learns from media storage which cluster it is of. Only with PARLEY_LOG_URL does it look. */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { CLUSTER_FILE } from '../cluster.ts';
import { hasRole } from '../config.ts';
import type { Config } from '../config-table.ts';
import { joinCluster } from '../joining.ts';
import { mustHaveSnapshotPlace, snapshotOptions, snapshotSlice } from './snapshot-place.ts';

/** Reads the text of the cluster's file there. Refuses a node that has no place for snapshots. */
export function keptClusterOf(
  config: Config,
  secret: Uint8Array,
): () => Promise<string | undefined> {
  if (config.logUrl.isEmpty() || !hasRole(config, 'broker'))
    return () => Promise.resolve(undefined);
  mustHaveSnapshotPlace(config);
  const { kept } = snapshotOptions(snapshotSlice(config), secret);
  return () => kept.read();
}

/** For a node that has no others to ask. */
export async function recallCluster(config: Config, secret: Uint8Array): Promise<void> {
  if (existsSync(join(config.dataDir, CLUSTER_FILE))) return;
  const kept = await keptClusterOf(config, secret)();
  if (kept !== undefined) joinCluster(config.dataDir, kept);
}
