/** etcd, Patroni and PostgreSQL on each host. They are observed through Unix sockets, which no fault affects. */
import { join } from 'node:path';
import pg from 'pg';
import { waitFor } from '../../core/testing/wait-for.ts';
import { HOST_DIR, HOST_IDS, PATIENT, type Hosts } from './hosts.ts';
import { PATRONI_BIN, POSTGRES_BIN } from './programs.ts';

const CONFIG = `${HOST_DIR}/patroni.yml`;
/** PostgreSQL refuses to run as root, but a real change of user could lose access to the checkout. */
const AS_NOBODY = ['unshare', '--map-user=65534', '--map-group=65534'];

export class PatroniCluster {
  readonly #hosts: Hosts;
  readonly #pools = new Map<number, pg.Pool>();

  constructor(hosts: Hosts) {
    this.#hosts = hosts;
  }

  async start(): Promise<void> {
    const hosts = this.#hosts;
    const password = hosts.readEnv('passwords.env')['SUPERUSER_PASSWORD'] ?? '';
    for (const host of HOST_IDS) {
      const env = { ...hosts.readEnv(`host${host}/etcd.env`), ETCD_DATA_DIR: `${HOST_DIR}/etcd` };
      hosts.spawn('etcd', ['etcd'], { host, env });
      hosts.spawn('patroni', [...AS_NOBODY, join(PATRONI_BIN, 'patroni'), CONFIG], { host });
      const socket = join(hosts.folder, `host${host}`);
      const pool = new pg.Pool({ host: socket, user: 'postgres', password, max: 1 });
      // Patroni restarts a demoted server, and the pool then reconnects.
      pool.on('error', () => undefined);
      this.#pools.set(host, pool);
    }
    const psql = [join(POSTGRES_BIN, 'psql'), '-h', HOST_DIR, '-U', 'postgres'];
    await hosts.run([...psql, '-v', 'ON_ERROR_STOP=1', '-f', `${HOST_DIR}/database.sql`], {
      host: await this.waitUntilReplicated(),
      env: { PGPASSWORD: password },
    });
  }

  /** Returns the primary once both standbys are in its quorum. */
  waitUntilReplicated(): Promise<number> {
    const sql = `select count(*) as value from pg_stat_replication
      where sync_state = 'quorum' and state = 'streaming'
        and position(application_name in current_setting('synchronous_standby_names')) > 0`;
    const findPrimary = async (): Promise<number> => (await this.#queryAll(sql)).indexOf(2) + 1;
    return waitFor(findPrimary, 'a primary with two standbys', PATIENT);
  }

  async listPrimaries(): Promise<readonly number[]> {
    const values = await this.#queryAll('select not pg_is_in_recovery() as value');
    return HOST_IDS.filter((_, i) => values[i] === 1);
  }

  /** Returns the most connections that any server holds for one node, including those that the node has abandoned. */
  async countConnections(): Promise<number> {
    const sql = `select count(*) as value from pg_stat_activity
      where usename = 'parley' group by client_addr order by 1 desc`;
    return Math.max(...(await this.#queryAll(sql)));
  }

  async listWalReceivers(): Promise<readonly number[]> {
    const pids = await this.#queryAll('select pid as value from pg_stat_wal_receiver');
    return pids.filter((pid) => pid > 0);
  }

  async switchOver(host: number): Promise<void> {
    const command = ['-c', CONFIG, 'switchover', '--force', '--candidate', `host${host}`];
    await this.#hosts.run([join(PATRONI_BIN, 'patronictl'), ...command], { host });
  }

  /** A server that is not running yields 0. */
  #queryAll(sql: string): Promise<number[]> {
    return Promise.all(
      [...this.#pools.values()].map((pool) =>
        pool.query<{ value: unknown }>(sql).then(
          ({ rows }) => Number(rows[0]?.value ?? 0),
          () => 0,
        ),
      ),
    );
  }
}
