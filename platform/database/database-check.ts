/** Tests an external accounts database for `parley doctor`, without changing it. */
import { randomUUID } from 'node:crypto';
import type { Diagnosis } from '../../core/monitoring/diagnosis.ts';
import { toParleyError } from '../../core/errors.ts';
import { READ_ONLY } from '../../core/postgres-hosts.ts';
import { diagnoseDatabaseError, diagnoseSqlState } from './database-errors.ts';
import { describeHost, splitTarget, type DatabaseTarget } from './database-target.ts';
import { Database } from './database.ts';

interface HostResult {
  readonly host: DatabaseTarget;
  readonly problem: Diagnosis | undefined;
}

const DEADLINE_MS = 5_000;
const POOLER_ROUNDS = 3;
const STATUS = `select current_setting('transaction_read_only') = 'on' as is_read_only,
  has_schema_privilege(current_schema(), 'create') as may_create`;
const START_TIME = 'select extract(epoch from pg_postmaster_start_time())::text as started';

/** Returns undefined if Parley can use the database. With several hosts, all must work and one must be the primary. */
export async function checkDatabase(target: DatabaseTarget): Promise<Diagnosis | undefined> {
  const hosts = splitTarget(target);
  if (hosts.length === 1) return checkHost(target);
  const results = await Promise.all(
    hosts.map(async (host) => ({ host, problem: await checkHost(host) })),
  );
  const primaries = results.flatMap(({ host, problem }) => (problem === undefined ? [host] : []));
  const names = primaries.map((host) => describeHost(host)).join(' and ');
  if (primaries.length > 1 && (await countServers(primaries)) > 1)
    return {
      cause: `more than one server accepts writes (${names}), so accounts can diverge`,
      fix: 'stop the former primary, and rebuild it as a standby',
    };
  return diagnoseHosts(results);
}

/** Combines the results for several hosts that have at most one primary among them. */
export function diagnoseHosts(results: readonly HostResult[]): Diagnosis | undefined {
  const primaries = results.filter(({ problem }) => problem === undefined);
  const names = primaries.map(({ host }) => describeHost(host)).join(' and ');
  const problems = results.flatMap(({ host, problem }) =>
    problem === undefined ? [] : [{ ...problem, name: describeHost(host) }],
  );
  const broken = problems.filter(({ cause }) => cause !== diagnoseSqlState(READ_ONLY)?.cause);
  const list = (listed: typeof problems): string =>
    listed.map(({ name, cause }) => `${name}: ${cause}`).join('; ');
  const fix = broken[0]?.fix;
  if (primaries.length === 0)
    return {
      cause: `no host is a usable primary (${list(problems)})`,
      fix: fix === undefined ? 'promote a standby' : `${fix}; or promote a standby`,
    };
  if (fix === undefined) return undefined;
  const cause = `a standby is unavailable (${list(broken)}), but the primary ${names} works`;
  return { cause, fix, isUsable: true };
}

/** Several hosts can lead to the same server, for example through two poolers. The start time identifies a server. */
async function countServers(hosts: readonly DatabaseTarget[]): Promise<number> {
  const results = await Promise.allSettled(
    hosts.map(async (target) => {
      const database = new Database({ target, poolMax: 1, queryDeadlineMs: DEADLINE_MS });
      try {
        return await database.query({ name: `check_${randomUUID()}`, text: START_TIME }, []);
      } finally {
        await database.stop();
      }
    }),
  );
  const startTimes = results.flatMap((result) =>
    result.status === 'fulfilled' ? [result.value[0]?.['started']] : [],
  );
  return new Set(startTimes).size;
}

async function checkHost(target: DatabaseTarget): Promise<Diagnosis | undefined> {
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
      if (status?.['is_read_only'] === true) return diagnoseSqlState(READ_ONLY);
      if (status?.['may_create'] !== true) return diagnoseSqlState('42501');
    }
    return undefined;
  } catch (thrown) {
    return diagnoseDatabaseError(toParleyError(thrown).cause);
  } finally {
    await Promise.all([first.stop(), second.stop()]);
  }
}
