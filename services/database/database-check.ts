/** Tests an external accounts database for `parley doctor`, without changing it. */
import { randomUUID } from 'node:crypto';
import type { Diagnosis } from '../../core/diagnosis.ts';
import { toParleyError } from '../../core/errors.ts';
import { diagnoseDatabaseError, diagnoseSqlState } from './database-errors.ts';
import type { DatabaseTarget } from './database-target.ts';
import { Database } from './database.ts';

const DEADLINE_MS = 5_000;
const POOLER_ROUNDS = 3;
const STATUS = `select current_setting('transaction_read_only') = 'on' as is_read_only,
  has_schema_privilege(current_schema(), 'create') as may_create`;

/** Returns undefined if Parley can use the database. */
export async function checkDatabase(target: DatabaseTarget): Promise<Diagnosis | undefined> {
  const open = (): Database => new Database({ target, poolMax: 1, queryDeadlineMs: DEADLINE_MS });
  const [first, second] = [open(), open()];
  try {
    // A pooler in transaction mode hands out its most recently used connection. Unless the pooler tracks prepared
    // statements, the second client then finds that the statement name is already in use. Other traffic can interleave,
    // so run several rounds.
    for (let round = 0; round < POOLER_ROUNDS; round++) {
      const statement = { name: `check_${randomUUID()}`, text: STATUS };
      await first.query(statement, []);
      const [status] = await second.query(statement, []);
      if (status?.['is_read_only'] === true) return diagnoseSqlState('25006');
      if (status?.['may_create'] !== true) return diagnoseSqlState('42501');
    }
    return undefined;
  } catch (thrown) {
    return diagnoseDatabaseError(toParleyError(thrown).cause);
  } finally {
    await Promise.all([first.stop(), second.stop()]);
  }
}
