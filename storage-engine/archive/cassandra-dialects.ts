/** The two statements that differ between Apache Cassandra and ScyllaDB. Each tries Cassandra's form first. */
import cassandra from 'cassandra-driver';
import { causeChain } from '../../core/monitoring/diagnosis.ts';

/** Queries one node. Returns undefined if the node does not respond. */
type NodeQuery = (
  query: string,
) => Promise<readonly Readonly<Record<string, unknown>>[] | undefined>;

const { invalid, configError } = cassandra.types.responseErrorCodes;

/** Returns the node's `commitlog_sync`, or undefined if the node does not respond. */
export async function readSyncMode(queryNode: NodeQuery): Promise<string | undefined> {
  const read = async (table: string): Promise<string | undefined> => {
    const rows = await queryNode(`SELECT value FROM ${table} WHERE name = 'commitlog_sync'`);
    return rows && String(rows[0]?.['value']);
  };
  try {
    return await read('system_views.settings');
  } catch (error) {
    if (!hasCode(error, invalid)) throw error;
    const json = await read('system.config').catch((second: unknown) => {
      throw hasCode(second, invalid) ? error : second;
    });
    // ScyllaDB treats every other value as periodic, including `group`.
    return json && (json === '"batch"' ? 'batch' : 'periodic');
  }
}

/** `statement` must end in table options. Ciphertext does not compress, but ScyllaDB has no NoopCompressor. */
export async function createUncompressedTable(
  execute: (query: string) => Promise<unknown>,
  statement: string,
): Promise<void> {
  try {
    await execute(`${statement} AND compression = {'class': 'NoopCompressor'}`);
  } catch (error) {
    if (!hasCode(error, configError)) throw error;
    await execute(statement);
  }
}

function hasCode(thrown: unknown, code: number): boolean {
  return causeChain(thrown).some(
    (error) => error instanceof cassandra.errors.ResponseError && error.code === code,
  );
}
