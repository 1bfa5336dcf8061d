/**
 * The SegmentTable in Cassandra, with one partition per record and QUORUM for every request. After a failed read, reads
 * are rejected immediately until a background probe succeeds, so that commands do not queue behind timeouts.
 */
import { createHash } from 'node:crypto';
import { readFileSync } from 'node:fs';
import cassandra from 'cassandra-driver';
import { ParleyError } from '../../core/errors.ts';
import type { SegmentTable } from '../contract.ts';
import type { CassandraTarget } from './cassandra-url.ts';

const READ_MS = 2000;
/** The timeout for writes, scans and schema changes, which no user waits for. */
const BACKGROUND_MS = 15_000;
const PROBE_MS = 1000;
/** Leaves most of the store's read budget for recent history. */
const READS_MAX = 512;
/** Cassandra reads whole records even to list their IDs. */
const LIST_PAGE_SIZE = 100;
const SYNC_CHECK_MS = 60_000;
const PROBE_ID: Uint8Array = Uint8Array.of(0);

export class CassandraTable implements SegmentTable {
  readonly #target: CassandraTarget;
  readonly #name: string;
  #client: Promise<cassandra.Client> | undefined;
  #outage: ParleyError | undefined;
  #reads = 0;
  #syncCheckedMs = -Infinity;
  #isClosed = false;

  constructor(target: CassandraTarget) {
    this.#target = target;
    this.#name = `"${target.keyspace}".segments`;
  }

  async get(id: Uint8Array): Promise<Uint8Array | undefined> {
    if (this.#outage !== undefined) throw this.#outage;
    if (this.#reads >= READS_MAX) throw toCassandraError('too many reads are in flight');
    this.#reads++;
    try {
      return await this.#select(id);
    } catch (cause) {
      if (this.#outage === undefined) this.#scheduleProbe();
      this.#outage = toCassandraError(cause);
      throw this.#outage;
    } finally {
      this.#reads--;
    }
  }

  async put(id: Uint8Array, record: Uint8Array): Promise<void> {
    await this.#checkSync();
    const query = `INSERT INTO ${this.#name} (id, record) VALUES (?, ?)`;
    await this.#execute(query, [Buffer.from(id), Buffer.from(record)]);
  }

  async *list(): ReturnType<SegmentTable['list']> {
    const query = `SELECT id, writetime(record) AS version FROM ${this.#name}`;
    let page: cassandra.QueryOptions = { fetchSize: LIST_PAGE_SIZE };
    for (;;) {
      const { rows, pageState } = await this.#execute(query, [], page);
      for (const row of rows) yield { id: row['id'] as Buffer, version: String(row['version']) };
      if (typeof pageState !== 'string') return;
      page = { ...page, pageState };
    }
  }

  /** Rejects unless the table is readable and Cassandra syncs its writes. */
  async check(): Promise<void> {
    await this.#select(PROBE_ID);
    await this.#checkSync();
  }

  /** Returns the keyspace's replication factor, summed over all data centers. */
  async countReplicas(): Promise<number> {
    const query = `SELECT replication FROM system_schema.keyspaces WHERE keyspace_name = '${this.#target.keyspace}'`;
    const consistency = cassandra.types.consistencies.one;
    const { rows } = await this.#execute(query, [], { consistency, prepare: false });
    const { class: _strategy, ...factors } = (rows[0]?.['replication'] ?? {}) as Record<
      string,
      string
    >;
    return Object.values(factors).reduce((sum, factor) => sum + Number.parseInt(factor, 10), 0);
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    const client = await this.#client?.catch(() => undefined);
    await client?.shutdown();
  }

  async #select(id: Uint8Array): Promise<Uint8Array | undefined> {
    const query = `SELECT record FROM ${this.#name} WHERE id = ?`;
    const { rows } = await this.#execute(query, [Buffer.from(id)], { readTimeout: READ_MS });
    return (rows[0]?.['record'] as Buffer | null | undefined) ?? undefined;
  }

  #scheduleProbe(): void {
    if (this.#isClosed) return;
    const probe = (): void =>
      void this.#select(PROBE_ID).then(
        () => (this.#outage = undefined),
        () => this.#scheduleProbe(),
      );
    setTimeout(probe, PROBE_MS).unref();
  }

  /** By default, Cassandra syncs every ten seconds, so a power failure could lose rows that brokers have already deleted. */
  async #checkSync(): Promise<void> {
    const { allowsUnsynced, dataCenter } = this.#target;
    if (allowsUnsynced || performance.now() - this.#syncCheckedMs < SYNC_CHECK_MS) return;
    const query = "SELECT value FROM system_views.settings WHERE name = 'commitlog_sync'";
    const consistency = cassandra.types.consistencies.one;
    const hosts = (await this.#getClient()).hosts
      .values()
      .filter((host) => host.isUp() && host.datacenter === (dataCenter ?? host.datacenter));
    if (hosts.length === 0) throw toCassandraError('no node is reachable');
    for (const host of hosts) {
      const { rows } = await this.#execute(query, [], { host, consistency, prepare: false });
      if (!['batch', 'group'].includes(String(rows[0]?.['value'])))
        throw toCassandraError(
          `${host.address} acknowledges writes before syncing them: set commitlog_sync to batch or group in cassandra.yaml`,
        );
    }
    this.#syncCheckedMs = performance.now();
  }

  async #execute(
    query: string,
    values: Buffer[],
    options: cassandra.QueryOptions = {},
  ): Promise<cassandra.types.ResultSet> {
    const client = await this.#getClient();
    try {
      return await client.execute(query, values, { prepare: true, ...options });
    } catch (cause) {
      // A node may be restarting with other settings.
      this.#syncCheckedMs = -Infinity;
      throw toCassandraError(cause);
    }
  }

  #getClient(): Promise<cassandra.Client> {
    if (this.#isClosed) return Promise.reject(toCassandraError('the connection is closed'));
    this.#client ??= this.#connect().catch((cause: unknown) => {
      this.#client = undefined;
      throw toCassandraError(cause);
    });
    return this.#client;
  }

  async #connect(): Promise<cassandra.Client> {
    const client = new cassandra.Client(buildClientOptions(this.#target));
    try {
      await client.connect();
      await this.#createSchema(client);
      return client;
    } catch (error) {
      await client.shutdown();
      throw error;
    }
  }

  async #createSchema(client: cassandra.Client): Promise<void> {
    const { keyspace, replication } = this.#target;
    if (!Object.hasOwn(client.metadata.keyspaces, keyspace)) {
      if (replication === undefined)
        throw toCassandraError(
          `the keyspace ${keyspace} does not exist: create it, or add ?replication=3 to the URL`,
        );
      await client.execute(
        `CREATE KEYSPACE IF NOT EXISTS "${keyspace}" WITH replication = {'class': 'NetworkTopologyStrategy', 'replication_factor': ${replication}}`,
      );
    } else if ((await client.metadata.getTable(keyspace, 'segments')) !== null) return;
    // Brokers may create the table concurrently. With random table IDs, Cassandra would discard all tables but one.
    const hash = createHash('sha256').update(this.#name).digest();
    const id = new cassandra.types.Uuid(hash.subarray(0, 16)).toString();
    // Ciphertext does not compress.
    await client.execute(
      `CREATE TABLE IF NOT EXISTS ${this.#name} (id blob PRIMARY KEY, record blob) WITH ID = '${id}' AND compression = {'class': 'NoopCompressor'}`,
    );
  }
}

function buildClientOptions(target: CassandraTarget): cassandra.DseClientOptions {
  const { hosts, credentials, isTls, caFile, dataCenter } = target;
  const { loadBalancing, reconnection } = cassandra.policies;
  const ca = caFile === undefined ? {} : { ca: readFileSync(caFile) };
  return {
    contactPoints: [...hosts],
    // The driver connects to the nodes that it discovers on this port.
    protocolOptions: { port: Number(hosts[0]?.split(':').at(-1)), maxVersion: 4 },
    ...(credentials && { credentials }),
    // The driver does not verify certificates by default.
    ...(isTls && { sslOptions: { ...ca, rejectUnauthorized: true } }),
    policies: {
      loadBalancing:
        dataCenter === undefined
          ? new loadBalancing.RoundRobinPolicy()
          : new loadBalancing.DCAwareRoundRobinPolicy(dataCenter),
      reconnection: new reconnection.ConstantReconnectionPolicy(PROBE_MS),
    },
    queryOptions: { consistency: cassandra.types.consistencies.quorum, isIdempotent: true },
    socketOptions: { readTimeout: BACKGROUND_MS },
    monitorReporting: { enabled: false },
  };
}

function toCassandraError(cause: unknown): ParleyError {
  if (cause instanceof ParleyError) return cause;
  const [text] = (cause instanceof Error ? cause.message : String(cause)).split('\n');
  return new ParleyError('BACKEND_UNAVAILABLE', `a Cassandra request failed: ${text}`);
}
