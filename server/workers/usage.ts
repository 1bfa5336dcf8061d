/** Starts recording usage on a node that serves clients. */
import type { DatabaseTarget } from '../../platform/database/database-target.ts';
import { Database } from '../../platform/database/database.ts';
import { REAL_CLOCK, REAL_TIMERS } from '../../platform/system/real-time.ts';
import { UsageHistory } from '../../services/team/usage/usage-history.ts';
import type { WorkersOptions } from './workers-options.ts';

/** The last sample is saved during shutdown, which an unreachable database must not delay for long. */
const CONNECT_DEADLINE_MS = 2000;

export function startUsageHistory(
  { gateway, config, log }: WorkersOptions,
  target: DatabaseTarget,
): UsageHistory | undefined {
  if (gateway === undefined) return undefined;
  const history = new UsageHistory({
    database: new Database({ target, poolMax: 1, connectDeadlineMs: CONNECT_DEADLINE_MS }),
    getSendCounts: () => gateway.getSendCounts(),
    accessTokenTtlMs: config.accessTokenTtlMs,
    clock: REAL_CLOCK,
    timers: REAL_TIMERS,
    log,
  });
  history.start();
  return history;
}
