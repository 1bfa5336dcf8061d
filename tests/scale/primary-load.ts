/**
 * Measures what connects and token refreshes cost the PostgreSQL primary of a large cluster. One real node has the
 * large-cluster settings and a real standby. The node restarts before the users reconnect, so its caches are cold.
 */
import { mapParallel } from '../harness/users/accounts.ts';
import { getProcessTree, readCpuSeconds } from '../harness/machine.ts';
import { deliberatePause } from '../../core/testing/deliberate-pause.ts';
import { waitFor } from '../../core/testing/wait-for.ts';
import { buildHorizonFilter } from '../../platform/database/change-horizon.ts';
import { buildUrl, PostgresUnderTest } from '../log-engines/postgres-under-test.ts';
import { ServerUnderTest } from '../harness/server-under-test.ts';
import { WebUser } from './web-user.ts';

export interface PrimaryLoadResult {
  readonly events: number;
  /** From the first event until the last one has finished. */
  readonly seconds: number;
  readonly statements: number;
  /** The number of runs of each statement, most frequent first. */
  readonly runs: readonly (readonly [text: string, count: number])[];
  /** The number of inserted or updated rows in each table that has any. */
  readonly writtenRows: Readonly<Record<string, number>>;
  readonly calls: number;
  /** The reads that no standby served. */
  readonly fallbacks: number;
  /** `node` includes its `main` and `gateway` threads. */
  readonly cpuSeconds: Readonly<
    Record<'primary' | 'standby' | 'node' | 'main' | 'gateway', number>
  >;
}

const SETTINGS = {
  PARLEY_PRESET: 'large-cluster',
  PARLEY_REFRESH_ROTATION_MS: '86400000',
  PARLEY_RATE_LIMITS: 'off',
  PARLEY_SHARDS: '2',
};
const START_MS_MAX = 120_000;
/** Startup jobs have ended once a second has at most this many statements. */
const IDLE_STATEMENTS_MAX = 10;

export class PrimaryLoad {
  readonly #databases: PostgresUnderTest[] = [];
  #node: ServerUnderTest | undefined;
  #users: readonly WebUser[] = [];

  /** Returns users who have connected once, and are now offline. Each has DMs with eight others. */
  async start(userCount: number): Promise<readonly WebUser[]> {
    const primary = await PostgresUnderTest.createPrimary(
      "shared_preload_libraries = 'pg_stat_statements'\nhot_standby_feedback = on",
    );
    this.#databases.push(primary);
    // Parley expects to own every object in its database.
    await primary.query('create schema stats; create extension pg_stat_statements schema stats');
    const standby = await primary.createStandby();
    this.#databases.push(standby);
    const urls = {
      PARLEY_POSTGRES_URL: buildUrl([primary]),
      PARLEY_POSTGRES_STANDBY_URL: buildUrl([standby]),
    };
    const node = (this.#node = new ServerUnderTest({ env: { ...SETTINGS, ...urls } }));
    await node.start({}, START_MS_MAX);
    const users = await mapParallel(userCount, (i) => WebUser.signUp(node.url, `user${i}`));
    this.#users = users;
    const listPeers = (i: number, offsets: readonly number[]): string[] =>
      offsets.map((offset) => users.at((i + offset) % userCount)?.userId ?? '');
    await Promise.all(
      users.flatMap((user, i) => listPeers(i, [1, 2, 3, 4]).map((peer) => user.sendText(peer))),
    );
    await Promise.all(
      users.map((user, i) => user.start(listPeers(i, [-4, -3, -2, -1, 1, 2, 3, 4]))),
    );
    for (const user of users) user.goOffline();
    await node.stop();
    await node.start({}, START_MS_MAX);
    await waitFor(() => this.#readMetric('standby_reads_total'), 'a read on the standby');
    await this.#waitUntilIdle();
    return users;
  }

  /** Restarts the node, so that its caches are cold again and the primary serves every read. */
  async removeStandby(): Promise<void> {
    for (const user of this.#users) user.goOffline();
    await this.#node?.stop();
    await this.#node?.start({ PARLEY_POSTGRES_STANDBY_URL: '' }, START_MS_MAX);
    await this.#waitUntilIdle();
  }

  /** Starts the event for one user after another at this rate, without waiting for earlier events. */
  async measure(
    event: 'reconnect' | 'refresh',
    users: readonly WebUser[],
    perSecond: number,
  ): Promise<PrimaryLoadResult> {
    const fallbacksBefore = await this.#readMetric('standby_fallbacks_total');
    const [{ horizon } = {}] = await this.#query('select txid_current() as horizon');
    const cpuBefore = await this.#readCpuSeconds();
    const startMs = performance.now();
    await this.#resetStatements();
    await Promise.all([
      deliberatePause((1000 * users.length) / perSecond, 'the measured period'),
      ...users.map(async (user, i) => {
        await deliberatePause((1000 * i) / perSecond, 'the rate of the events');
        await user[event]();
      }),
    ]);
    const runs = await this.#readStatements();
    const seconds = (performance.now() - startMs) / 1000;
    const [primary = 0, standby = 0, node = 0, main = 0, gateway = 0] = (
      await this.#readCpuSeconds()
    ).map((total, i) => total - (cpuBefore[i] ?? 0));
    return {
      events: users.length,
      seconds,
      statements: sumRuns(runs),
      runs,
      writtenRows: await this.#countRowsSince(Number(horizon)),
      calls: users.reduce((sum, { calls }) => sum + calls.length, 0),
      fallbacks: (await this.#readMetric('standby_fallbacks_total')) - fallbacksBefore,
      cpuSeconds: { primary, standby, node, main, gateway },
    };
  }

  async stop(): Promise<void> {
    for (const user of this.#users) user.goOffline();
    await Promise.all(this.#users.map((user) => user.stop()));
    await this.#node?.remove();
    for (const database of this.#databases.toReversed()) await database.remove();
  }

  async #waitUntilIdle(): Promise<void> {
    const isIdle = async (): Promise<boolean> => {
      await this.#resetStatements();
      await deliberatePause(1000, 'the measured period');
      return sumRuns(await this.#readStatements()) <= IDLE_STATEMENTS_MAX;
    };
    await waitFor(isIdle, 'an idle primary', { timeoutMs: START_MS_MAX, intervalMs: 0 });
  }

  async #resetStatements(): Promise<void> {
    await this.#query('select stats.pg_stat_statements_reset()');
  }

  async #readStatements(): Promise<PrimaryLoadResult['runs']> {
    const rows = await this.#query(`select query, calls from stats.pg_stat_statements
      where query not like '%pg_stat_statements%' order by calls desc`);
    return rows.map(({ query, calls }) => [String(query).replaceAll(/\s+/g, ' '), Number(calls)]);
  }

  /** Unlike the cumulative statistics, a row's transaction ID shows a write at once. */
  async #countRowsSince(horizon: number): Promise<Record<string, number>> {
    const tables = await this.#query('select relid::regclass as name from pg_stat_user_tables');
    const filter = buildHorizonFilter('$1').replaceAll('$1', String(horizon));
    const counts = tables.map(
      ({ name }) =>
        `select '${String(name)}' as name, count(*) from ${String(name)} where ${filter} having count(*) > 0`,
    );
    const rows = await this.#query(counts.join(' union all '));
    return Object.fromEntries(rows.map(({ name, count }) => [String(name), Number(count)]));
  }

  async #readCpuSeconds(): Promise<readonly number[]> {
    const processes = [...this.#databases, this.#node].map((server) =>
      readCpuSeconds(getProcessTree(server?.pid ?? -1)),
    );
    const threads = ['main', 'gateway'].map((thread) =>
      this.#readMetric(`thread_cpu_seconds_total\\{thread="${thread}`),
    );
    return [...processes, ...(await Promise.all(threads))];
  }

  async #readMetric(name: string): Promise<number> {
    const page = await (await fetch(`${this.#node?.url}/metrics`)).text();
    return Number(new RegExp(`^parley_${name}\\S* ([\\d.]+)`, 'm').exec(page)?.[1] ?? 0);
  }

  async #query(text: string): Promise<Record<string, unknown>[]> {
    return (await this.#databases[0]?.query(text)) ?? [];
  }
}

function sumRuns(runs: PrimaryLoadResult['runs']): number {
  return runs.reduce((sum, [, count]) => sum + count, 0);
}
