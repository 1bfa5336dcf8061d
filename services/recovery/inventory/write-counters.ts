/**
 * Each node raises its own counter in the database after it changes durable data. An older copy has a lower counter,
 * however much other nodes write to it (docs/decisions/0115-nodes-remember-their-writes.md).
 */
import type { Database, DatabaseSession, Row } from '../../../platform/database/database.ts';
import { runShortTransaction } from '../../../platform/database/migrate.ts';
import { acceptLosses, recordLoss } from './losses.ts';
import { TABLES } from '../../service-list.ts';
import { skipEventNumbers } from '../../backend/events/restore.ts';
import { rewindIndexers } from '../../indexes/restore.ts';

type Queries = Pick<Database, 'query'>;

/** By node ID. */
export type WriteCounters = Readonly<Record<string, number>>;

export const TOTAL_WRITES = 'select coalesce(sum(counter), 0) from write_counters';

export function isCounted(table: string): boolean {
  const { kind, isUncounted } = TABLES.get(table) ?? {};
  return kind === 'durable' && !isUncounted;
}

export async function readCounters(database: Queries): Promise<WriteCounters> {
  const text = 'select node, counter from write_counters';
  return toCounters(await database.query({ name: 'counters_read', text, isRead: true }, []));
}

/** Returns the raised counter. A counter below `known` stays unchanged, because it is the evidence of a rollback. */
export async function raiseCounter(
  database: Queries,
  node: number,
  known: WriteCounters,
): Promise<WriteCounters> {
  const text = `insert into write_counters as c (node, counter) values ($1, ($2::bigint = 0)::integer)
    on conflict (node) do update set counter = c.counter + 1 where c.counter >= $2 returning node, counter`;
  return toCounters(
    await database.query({ name: 'counters_raise', text }, [node, known[node] ?? 0]),
  );
}

/** Returns the number of counted writes that `found` lacks. */
export function countMissing({ known, found }: Record<'known' | 'found', WriteCounters>): number {
  return sumCounters(mergeCounters([known, found])) - sumCounters(found);
}

export function mergeCounters(all: readonly WriteCounters[]): WriteCounters {
  const highest: Record<string, number> = {};
  for (const [node, counter] of all.flatMap((one) => Object.entries(one)))
    highest[node] = Math.max(highest[node] ?? 0, counter);
  return highest;
}

export function sumCounters(counters: WriteCounters): number {
  return Object.values(counters).reduce((sum, counter) => sum + counter, 0);
}

/** Records the loss and raises the counters to `known`, so that other nodes record only the writes that `known` lacks. */
export function recordRollback(
  database: Pick<Database, 'shortSession'>,
  known: WriteCounters,
  isAccepted: boolean,
): Promise<void> {
  const record = async (session: DatabaseSession): Promise<void> => {
    const queries: Queries = { query: (statement, values) => session.run(statement, values) };
    await session.run('lock table write_counters in exclusive mode');
    const found = await readCounters(queries);
    const [missing, total] = [countMissing({ known, found }), sumCounters(known)];
    if (missing === 0) return;
    const lossId = await recordLoss(queries, {
      kind: 'database',
      description: `the database went back in time and lost acknowledged changes (its write count fell from ${total} to ${total - missing})`,
    });
    await session.run('update losses set kept_writes = $2 where loss_id = $1', [
      lossId,
      total - missing,
    ]);
    if (isAccepted) await acceptLosses(queries, { lossIds: [lossId], mediaIds: [] });
    await session.run(
      `insert into write_counters as c (node, counter) select key::integer, value::bigint from json_each_text($1)
       on conflict (node) do update set counter = greatest(c.counter, excluded.counter)`,
      [JSON.stringify(known)],
    );
    await skipEventNumbers(session, missing);
    await rewindIndexers(session);
  };
  return runShortTransaction(database, record);
}

export function toCounters(rows: readonly Row[]): WriteCounters {
  return Object.fromEntries(rows.map((row) => [String(row['node']), Number(row['counter'])]));
}
