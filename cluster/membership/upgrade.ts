/**
 * Decides at startup whether to finalize an upgrade or keep it on hold. Formats that older servers cannot read are
 * gated by feature levels, and the cluster only moves to a level once every node advertises it. A node that has the
 * upgrade on hold keeps advertising its pre-upgrade level.
 */
import { FEATURE_LEVEL_MAX } from '../../broker/conversation/features.ts';
import type { Logger } from '../../core/monitoring/observe.ts';
import type { Cluster } from '../../platform/data-directory/cluster.ts';
import type { Config } from '../../platform/config/config-table.ts';

/**
 * Returns the cluster with the feature level to use for this run. The level must be persisted before it is advertised
 * or used.
 */
export function withLevel(stored: Cluster, upgrade: Config['upgrade'], log: Logger): Cluster {
  if (stored.level === FEATURE_LEVEL_MAX) return stored;
  const levels = { before: stored.level, known: FEATURE_LEVEL_MAX };
  if (upgrade === 'finish') {
    log.info(
      'the upgrade is finished on this node: older versions can no longer open this data',
      levels,
    );
    return { ...stored, level: FEATURE_LEVEL_MAX };
  }
  log.warn(
    'the upgrade is on hold: the previous version can still open this data, and features that it does not support are rejected; to finish, start with PARLEY_UPGRADE=finish',
    levels,
  );
  return stored;
}
