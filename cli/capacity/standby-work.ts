/** The overhead of reading from PostgreSQL standbys. The costs are assumptions, based on one run on a busy machine. */
import { getPositionIntervalMs } from '../../platform/database/wal-position.ts';
import { countBatches } from './link-work.ts';
import { PUSH_ROUND_MS } from './push-work.ts';
import type { Demand } from './work.ts';

/** Per query for the primary's WAL position. */
const POSITION_US = 370;
/** Per statement, besides its rows. */
const STATEMENT_US = { standby: 900, main: 1300 } as const;
/** Revocations, contacts and profiles. */
const POLLS_PER_SECOND = 3;
/** A push round reads recipients and blocks. */
const PUSH_ROUND_STATEMENTS = 2;

/** Returns the cores that one node's reads use. `database` is the primary. */
export function computeStandbyCores(
  { reconnectsPerSecond = 0, notificationsPerSecond = 0 }: Demand,
  nodes: number,
): Record<'main' | 'database' | 'standby', number> {
  const positionMs = getPositionIntervalMs(nodes);
  const statements =
    POLLS_PER_SECOND +
    PUSH_ROUND_STATEMENTS * countBatches(notificationsPerSecond / nodes, PUSH_ROUND_MS) +
    // Each connect needs presence settings, which are read one batch at a time.
    countBatches(reconnectsPerSecond / nodes, positionMs);
  return {
    main: (statements * STATEMENT_US.main) / 1e6,
    database: (Math.min(statements, 1000 / positionMs) * POSITION_US) / 1e6,
    standby: (statements * STATEMENT_US.standby) / 1e6,
  };
}
