/** Fits the log positions in PostgreSQL to logs that have begun a new epoch, possibly with fewer shards. */
import type { Logger } from '../../../../core/monitoring/observe.ts';
import type { DatabaseSession } from '../../../../platform/database/database.ts';
import { runTransaction } from '../../../../platform/database/migrate.ts';
import { listExistingTables } from '../../inventory/tables.ts';
import type { BackupNode, BegunEpoch } from '../backup-node.ts';
import { assertOwnDatabase } from './restore-database-checks.ts';
import { buildReplays } from './restore-database-replays.ts';
import { withDatabase } from '../create/stored-accounts.ts';

const GROUPS = 'parley_events.groups';
const DERIVED_POSITIONS = ['parley_consumers.positions', 'parley_tables.projection_shards'];

/** Event consumers, webhooks and Kafka continue with the first restored event that they have not committed. */
export async function fitConsumerGroups(
  session: DatabaseSession,
  { epoch, shards, starts }: BegunEpoch,
): Promise<void> {
  // A shard continues the indexes of its parent, so the parent resumes from the lowest position among its children.
  await session.run(
    `with children as (delete from ${GROUPS} where shard >= $1 and epoch < $2 returning *)
     update ${GROUPS} g set epoch = c.epoch, position = c.position
     from (select distinct on (1, 2) name, shard % $1 as shard, epoch, position from children order by 1, 2, 3, 4) c
     where (g.name, g.shard) = (c.name, c.shard) and (c.epoch, c.position) < (g.epoch, g.position)`,
    [shards, epoch],
  );
  // Only this node knows where the epoch starts. Another replica would send every event again.
  await session.run(
    `update ${GROUPS} g set epoch = $1, position = least(position, s.start)
     from unnest($2::integer[], $3::bigint[]) as s (shard, start) where g.shard = s.shard and g.epoch not in (0, $1)`,
    [epoch, [...starts.keys()], [...starts.values()]],
  );
}

/**
 * Fits an external database to a node that `parley recover` has just processed. Other nodes may be running, so derived
 * tables stay, and each consumer rebuilds its own when it sees the new epoch.
 */
export async function resetAfterRecovery(node: BackupNode, log: Logger): Promise<void> {
  // The embedded database is part of the data directory, so it matches the logs.
  if (node.config.postgresUrl.isEmpty()) return;
  const begun = await node.readBegunEpoch(log);
  const replays = new Map(
    Object.entries(buildReplays(`to_timestamp(${begun.completeUntilMs / 1000})`)),
  );
  await withDatabase(node, async (database) => {
    await assertOwnDatabase(database, begun.clusterId);
    await runTransaction(database, async (session) => {
      for (const { name } of await listExistingTables(session)) {
        const replay = replays.get(name);
        if (replay !== undefined) await session.run(replay);
        if (name === GROUPS) await fitConsumerGroups(session, begun);
        if (DERIVED_POSITIONS.includes(name))
          await session.run(
            `delete from ${name} where shard >= $1 and not exists (select from ${name} where shard >= $1 and epoch = $2)`,
            [begun.shards, begun.epoch],
          );
      }
    });
  });
}
