/**
 * Whether a start finishes an upgrade or holds it. What older servers cannot read hangs on feature levels, which rise
 * only as far as every node says that it goes. A node that holds says what it said before the upgrade.
 */
import { FEATURE_LEVEL_MAX } from '../broker/conversation/features.ts';
import type { Logger } from '../core/observe.ts';
import type { Cluster } from './cluster.ts';
import type { Config } from './config-table.ts';

/** The cluster as this start takes part in it. Its level has to be on the disk before it is told or used. */
export function withLevel(stored: Cluster, upgrade: Config['upgrade'], log: Logger): Cluster {
  if (stored.level === FEATURE_LEVEL_MAX) return stored;
  const levels = { before: stored.level, known: FEATURE_LEVEL_MAX };
  if (upgrade === 'finish') {
    log.info('the upgrade is finished here: older versions will refuse this data', levels);
    return { ...stored, level: FEATURE_LEVEL_MAX };
  }
  log.warn(
    'the upgrade is held: the version before can still use this data, and what it does not know is refused; to finish, start with PARLEY_UPGRADE=finish',
    levels,
  );
  return stored;
}
