/** Opens the Cassandra table at PARLEY_HISTORY_URL. The driver is loaded on demand. */
import type { Diagnosis } from '../../core/diagnosis.ts';
import { toParleyError } from '../../core/errors.ts';
import { invariant } from '../../core/invariant.ts';
import type { CassandraTable } from '../../storage-engine/archive/cassandra-table.ts';
import { parseCassandraUrl } from '../../storage-engine/archive/cassandra-url.ts';

/** Does not connect until the first request. Returns undefined if the URL is empty. */
export async function openHistoryTable(url: string): Promise<CassandraTable | undefined> {
  if (url === '') return undefined;
  const target = parseCassandraUrl(url);
  invariant(target !== undefined, 'history.url-validated');
  const { CassandraTable } = await import('../../storage-engine/archive/cassandra-table.ts');
  return new CassandraTable(target);
}

/** `isReplicated` means that the brokers keep several copies of each message. */
export async function checkHistoryTable(
  url: string,
  isReplicated = false,
): Promise<Diagnosis | undefined> {
  const table = await openHistoryTable(url);
  try {
    await table?.check();
    if (!isReplicated || (await table?.countReplicas()) !== 1) return undefined;
    return {
      cause: 'the keyspace has a single replica, so one disk failure can lose archived history',
      fix: 'raise its replication factor to 3 with ALTER KEYSPACE, then run nodetool repair --full',
      isUsable: true,
    };
  } catch (error) {
    return {
      cause: toParleyError(error).message,
      fix: 'check Cassandra and the URL; brokers keep history on their own disks until Cassandra accepts it',
    };
  } finally {
    await table?.close();
  }
}
