/** Snapshot settings for logs stored on a log engine. Part of the configuration table (config-table.ts). */
import { SNAPSHOT_LIMITS } from '../../broker/runtime/snapshots/contract.ts';
import { integer, type EntryOf } from './config-entry.ts';
import { GIB, KIB, MINUTE } from '../../core/units.ts';

export interface SnapshotConfig {
  readonly snapshotBytesMin: number;
  readonly snapshotKeptMs: number;
}

export const SNAPSHOT_SETTINGS: {
  readonly [N in keyof SnapshotConfig]: EntryOf<SnapshotConfig[N]>;
} = {
  snapshotBytesMin: integer(
    SNAPSHOT_LIMITS.bytesMin,
    'bytes',
    { min: KIB, max: 1024 * GIB },
    'Log growth that triggers a new shard [snapshot](../operate/log-engines.md#snapshots) when a log engine is used. The growth must also be at least half the size of the previous snapshot. A snapshot is taken after 12 hours regardless.',
  ),
  snapshotKeptMs: integer(
    SNAPSHOT_LIMITS.keptMs,
    'ms',
    { min: 0, max: 360 * MINUTE },
    'How long superseded records and snapshots are retained for nodes that are still reading them.',
  ),
};
