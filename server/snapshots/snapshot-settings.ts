/** Settings of the snapshots that logs on an engine have; part of the one table (config-table.ts). */
import { SNAPSHOT_LIMITS } from '../../broker/runtime/snapshots/contract.ts';
import { integer, type EntryOf } from '../config-entry.ts';
import { GIB, KIB, MINUTE } from '../units.ts';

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
    'With logs on an engine: a shard gets a new [snapshot](LOG-ENGINES.md#snapshots) when so much of its log has gathered, and at least half of what the last snapshot holds. After 12 hours it gets one anyway.',
  ),
  snapshotKeptMs: integer(
    SNAPSHOT_LIMITS.keptMs,
    'ms',
    { min: 0, max: 360 * MINUTE },
    'How long the records and the snapshot that a new snapshot replaces stay, for nodes that are just reading them.',
  ),
};
