/** Opens the Cassandra table at PARLEY_HISTORY_URL. The driver is loaded on demand. */
import type { Diagnosis } from '../../core/monitoring/diagnosis.ts';
import { toParleyError } from '../../core/errors.ts';
import { invariant } from '../../core/invariant.ts';
import type { CassandraTable } from '../../storage-engine/archive/cassandra-table.ts';
import { parseCassandraUrl } from '../../storage-engine/archive/cassandra-url.ts';

/** Does not connect until the first request. Returns undefined if the URL is empty. */
export async function openHistoryTable(
  url: string,
  isReplicated = (): boolean => false,
  options?: { readonly createsSchema: boolean },
): Promise<CassandraTable | undefined> {
  if (url === '') return undefined;
  const target = parseCassandraUrl(url);
  invariant(target !== undefined, 'history.url-validated');
  const { CassandraTable } = await import('../../storage-engine/archive/cassandra-table.ts');
  return new CassandraTable(target, isReplicated, options);
}

/** `isReplicated` means that the brokers keep several copies of each message. */
export async function checkHistoryTable(
  url: string,
  isReplicated = false,
): Promise<Diagnosis | undefined> {
  const table = await openHistoryTable(url, () => isReplicated);
  try {
    const problem = await table?.diagnose();
    return (
      problem && {
        ...problem,
        cause: `archiving is paused, because ${problem.cause}`,
        isUsable: true,
      }
    );
  } catch (error) {
    return {
      cause: toParleyError(error).message,
      fix: 'check Cassandra and the URL; brokers keep history on their own disks until Cassandra accepts it',
    };
  } finally {
    await table?.close();
  }
}
