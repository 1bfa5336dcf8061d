/** Fits the log positions in PostgreSQL to logs that have begun a new epoch, possibly with fewer shards. */
import type { Logger } from '../../../../core/monitoring/observe.ts';
import { runTransaction } from '../../../../platform/database/migrate.ts';
import { TABLES } from '../../../service-list.ts';
import { listExistingTables } from '../../inventory/tables.ts';
import type { BackupNode } from '../backup-node.ts';
import { assertOwnDatabase } from './restore-database-checks.ts';
import { withDatabase } from '../create/stored-accounts.ts';
import { loadMergeRules } from './restore-database-rules.ts';

/**
 * Fits an external database to a node that `parley recover` has just processed. Other nodes may be running, so derived
 * tables stay, and each consumer rebuilds its own when it sees the new epoch.
 */
export async function resetAfterRecovery(node: BackupNode, log: Logger): Promise<void> {
  // The embedded database is part of the data directory, so it matches the logs.
  if (node.config.postgresUrl.isEmpty()) return;
  const begun = await node.readBegunEpoch(log);
  const rules = await loadMergeRules();
  const startAt = `to_timestamp(${begun.completeUntilMs / 1000})`;
  await withDatabase(node, async (database) => {
    await assertOwnDatabase(database, begun.clusterId);
    await runTransaction(database, async (session) => {
      for (const { name } of await listExistingTables(session)) {
        const { buildReplay, fitPositions } = rules.get(name) ?? {};
        if (buildReplay !== undefined) await session.run(buildReplay(startAt));
        await fitPositions?.(session, begun);
        if (TABLES.get(name)?.hasShardRows)
          await session.run(
            `delete from ${name} where shard >= $1 and not exists (select from ${name} where shard >= $1 and epoch = $2)`,
            [begun.shards, begun.epoch],
          );
      }
    });
  });
}
