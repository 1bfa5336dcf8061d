/**
 * Decides at startup whether to finalize an upgrade or keep it on hold. Formats that the previous release cannot read
 * are gated by feature levels, and the cluster only moves to a level once every node advertises it. A node that has the
 * upgrade on hold keeps advertising its pre-upgrade level, which is never below `FEATURE_LEVEL_MIN`.
 */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { FEATURE_LEVEL_MAX, FEATURE_LEVEL_MIN } from '../../broker/conversation/features.ts';
import { ParleyError } from '../../core/errors.ts';
import type { Logger } from '../../core/monitoring/observe.ts';
import { CLUSTER_FILE, readCluster, type Cluster } from '../../platform/data-directory/cluster.ts';
import type { SecretWrap } from '../../platform/data-directory/key-wrap.ts';
import { hasRole } from '../../platform/config/config.ts';
import type { Config } from '../../platform/config/config-table.ts';

/** Throws if the upgrade is held on a broker whose data must be raised. Other nodes only have a copy of a broker's file. */
export function assertCanHold(config: Config, wrap: SecretWrap): void {
  const { dataDir, upgrade } = config;
  if (upgrade !== 'hold' || !hasRole(config, 'broker')) return;
  if (!existsSync(join(dataDir, CLUSTER_FILE))) return;
  const { level } = readCluster(dataDir, wrap);
  if (level >= FEATURE_LEVEL_MIN) return;
  throw new ParleyError(
    'BAD_FIELD',
    `this upgrade cannot be held: the data is at feature level ${level}, from before a finished upgrade to 0.7.0, and this version must raise it to ${FEATURE_LEVEL_MIN}. The data is unchanged: back it up or copy the data directory for rollback, stop every node, and start them all without PARLEY_UPGRADE=hold`,
  );
}

/**
 * Like `assertCanHold`, after a node has found its cluster. The file that a joining node copies can understate the level:
 * a 0.7.0 broker hands out the file that it had at startup, and the copy in media storage keeps its first level.
 */
export async function assertCanHoldCopy(
  config: Config,
  wrap: SecretWrap,
  queryBrokerLevels: () => readonly Promise<number>[],
): Promise<void> {
  try {
    assertCanHold(config, wrap);
  } catch (error) {
    const levels = await Promise.all(queryBrokerLevels().map((level) => level.catch(() => 0)));
    if (!levels.some((level) => level >= FEATURE_LEVEL_MIN)) throw error;
  }
}

/**
 * Returns the cluster with the feature level to use for this run. The level must be persisted before it is advertised
 * or used.
 */
export function withLevel(stored: Cluster, upgrade: Config['upgrade'], log: Logger): Cluster {
  const level = upgrade === 'hold' ? Math.max(stored.level, FEATURE_LEVEL_MIN) : FEATURE_LEVEL_MAX;
  const levels = { before: stored.level, known: FEATURE_LEVEL_MAX };
  if (level < FEATURE_LEVEL_MAX)
    log.warn(
      'the upgrade is on hold: the previous version can still open this data, and features that it does not support are rejected; to finish, start with PARLEY_UPGRADE=finish',
      levels,
    );
  else if (level > stored.level)
    log.info(
      'the upgrade is finished on this node: older versions can no longer open this data',
      levels,
    );
  if (stored.level < FEATURE_LEVEL_MIN) return { ...stored, level, shardLevel: 0 };
  return level === stored.level ? stored : { ...stored, level };
}
