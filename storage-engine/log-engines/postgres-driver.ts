/**
 * Stores the shards' logs in PostgreSQL. See postgres-statements.ts for the tables, and for why readers never miss a
 * record or see one too early.
 */
import { randomInt } from 'node:crypto';
import type pg from 'pg';
import { invariant } from '../../core/invariant.ts';
import type { Durability, LogBounds, ShardRecord, StoredRecord } from './contract.ts';
import { assertSameLogs, configError, type LogIdentity } from './engine-errors.ts';
import type { LogDriver, ReadCursor, ReadResult } from './log-driver.ts';
import { LAG_THRESHOLD } from './polling-feed.ts';
import { getErrorCode, PostgresPrimary, type Row } from './postgres-primary.ts';
import { LOGS_FORMAT, buildStatements, type Statements } from './postgres-statements.ts';

export interface PostgresLogTarget {
  readonly hosts: readonly pg.ClientConfig[];
  readonly schema: string;
}

/** The byte budget for one read, shared among its shards. At least one record is returned for each shard. */
const READ_BYTES = 16 * 1024 * 1024;
/** If two readers pick the same row in `proofs`, one just waits for the other to commit. */
const READERS_MAX = 1024;
/**
 * A reader writes at this interval even if it does not find any records. Otherwise it could stay connected to a former
 * primary after a failover.
 */
const PROOF_PERIOD_MS = 5_000;
/** SQLSTATEs for a duplicate name, which mean that another node is creating the same object concurrently. */
const TAKEN = /^(23505|42P06|42P07|42710)$/;

export class PostgresDriver implements LogDriver {
  readonly #schema: string;
  readonly #statements: Statements;
  readonly #primary: PostgresPrimary;
  readonly #reader = randomInt(READERS_MAX);
  #logs: LogIdentity | undefined;
  #provedAtMs = performance.now();

  constructor({ hosts, schema }: PostgresLogTarget) {
    this.#schema = schema;
    this.#statements = buildStatements(schema);
    // Check every connection, because the other hosts in the URL could be completely unrelated servers.
    const check = async (client: pg.Client): Promise<void> => {
      if (this.#logs === undefined) return;
      this.#checkLogs((await client.query<Row>(this.#statements.logs)).rows, this.#logs);
    };
    this.#primary = new PostgresPrimary({ hosts, check });
  }

  async open(logs: LogIdentity): Promise<Durability> {
    const statements = this.#statements;
    const [present] = await this.#runMaintenance(statements.present, [this.#schema]);
    if (present?.['has_schema'] !== true) await this.#createIfMissing(statements.makeSchema);
    if (present?.['has_tables'] !== true)
      await this.#createIfMissing(statements.createTables(logs));
    const found = await this.#runMaintenance(statements.logs);
    this.#checkLogs(found, logs);
    if (Number(found[0]?.['shards']) < logs.shards)
      await this.#runMaintenance(statements.addShards, [logs.shards]);
    this.#logs = logs;
    const rows = await this.#runMaintenance(statements.settings);
    return assessPostgresDurability(
      new Map(rows.map(({ name, setting }) => [String(name), String(setting)])),
    );
  }

  async write(records: readonly ShardRecord[]): Promise<readonly number[]> {
    const counts = new Map<number, number>();
    const nths = records.map(({ shard }) => {
      const nth = (counts.get(shard) ?? 0) + 1;
      counts.set(shard, nth);
      return nth;
    });
    const sizes = records.map(({ bytes }) => bytes.length);
    let end = 1;
    const starts = sizes.map((size) => (end += size) - size);
    const { rows } = await this.#primary.query('write', {
      name: 'append',
      text: this.#statements.append,
      values: [
        ...[[...counts.keys()], [...counts.values()]],
        ...[records.map(({ shard }) => shard), nths, starts, sizes],
        // Pass the bytes as a single value so that they are sent in binary. The library would hex-encode them if they
        // were in an array.
        Buffer.concat(records.map(({ bytes }) => bytes)),
      ],
    });
    invariant(rows.length === counts.size, 'log-engine.each-shard-has-a-head');
    const before = new Map(rows.map((row) => [row['shard'], Number(row['before'])]));
    return records.map(({ shard }, at) => (before.get(shard) as number) + (nths[at] as number));
  }

  async read(from: readonly ReadCursor[]): Promise<ReadResult> {
    const nowMs = performance.now();
    const isProofDue = nowMs - this.#provedAtMs >= PROOF_PERIOD_MS;
    const bytesEach = Math.max(LAG_THRESHOLD.bytes, Math.floor(READ_BYTES / from.length));
    const [shards, afters] = [from.map(({ shard }) => shard), from.map(({ after }) => after)];
    // Not a prepared statement, because a plan created for an empty table would be reused once the table is full.
    const { rows } = await this.#primary.query('read', {
      text: this.#statements.read,
      values: [this.#reader, shards, afters, bytesEach, isProofDue],
    });
    if (isProofDue || rows.length > 0) this.#provedAtMs = nowMs;
    const records: StoredRecord[] = [];
    const trimmed: number[] = [];
    for (const { shard, position, bytes } of rows) {
      if (bytes instanceof Uint8Array)
        records.push({ shard: Number(shard), position: Number(position), bytes });
      else trimmed.push(Number(shard));
    }
    return { records: records.sort((a, b) => a.position - b.position), trimmed };
  }

  async bounds(): Promise<readonly LogBounds[]> {
    const query = { name: 'bounds', text: this.#statements.bounds, values: [this.#reader] };
    const { rows } = await this.#primary.query('bounds', query);
    return rows.map(({ trimmed, last }) => ({ first: Number(trimmed) + 1, last: Number(last) }));
  }

  /**
   * The head row is locked only long enough to record the trim position. The rows are then deleted in batches, along
   * with any rows left over from an interrupted trim.
   */
  async trim(shard: number, through: number): Promise<void> {
    const [head] = await this.#runMaintenance(this.#statements.markTrimmed, [shard, through]);
    const removal = {
      text: this.#statements.removeTrimmed,
      values: [shard, head?.['trimmed'] ?? 0],
    };
    for (let removed = 1; removed > 0;)
      removed = (await this.#primary.query('upkeep', removal)).rowCount ?? 0;
  }

  close(): Promise<void> {
    return this.#primary.close();
  }

  async #runMaintenance(text: string, values: unknown[] = []): Promise<readonly Row[]> {
    return (await this.#primary.query('upkeep', { text, values })).rows;
  }

  async #createIfMissing(text: string): Promise<void> {
    await this.#runMaintenance(text).catch((cause: unknown) => {
      if (!TAKEN.test(getErrorCode(cause))) throw cause;
    });
  }

  #checkLogs([row]: readonly Row[], wanted: LogIdentity): void {
    const where = `the schema ${this.#schema}`;
    if (row?.['format'] !== LOGS_FORMAT)
      throw configError(`${where} holds no logs that this version of Parley can read`);
    const found = { cluster: String(row['cluster']), shards: Number(row['shards']) };
    assertSameLogs(where, { found, wanted });
  }
}

/** Derives the durability from the server settings in effect for this user and database. */
export function assessPostgresDurability(settings: ReadonlyMap<string, string>): Durability {
  const [fsync, commit, names] = ['fsync', 'synchronous_commit', 'synchronous_standby_names'].map(
    (name) => settings.get(name),
  );
  if (fsync === undefined || commit === undefined || names === undefined)
    return {
      promise: 'committed',
      warnings: [
        "the log database does not report PostgreSQL's durability settings: check in its manual that a commit is synced and replicated before it is acknowledged",
      ],
    };
  const warnings: string[] = [];
  const warn = (what: string, fix: string): void =>
    void warnings.push(`the PostgreSQL log engine ${what}: set ${fix}`);
  const [commitOn, lost] = ['synchronous_commit = on', 'loses acknowledged messages'];
  if (fsync === 'off') warn(`never syncs, so a power failure ${lost}`, 'fsync = on');
  if (commit === 'off') warn(`acknowledges before it syncs, so a crash ${lost}`, commitOn);
  if (names.trim() === '')
    warn(
      `has no synchronous standby, so the loss of its disk or a failover ${lost}`,
      'synchronous_standby_names',
    );
  else if (commit === 'local')
    warn(`does not wait for its standby, so a failover ${lost}`, commitOn);
  else if (commit === 'remote_write')
    warn(
      `does not wait for its standby to sync, so a power failure there followed by a failover ${lost}`,
      commitOn,
    );
  if (commit === 'off') return { promise: 'in the memory of the primary', warnings };
  const here = `${fsync === 'off' ? 'written' : 'synced'} on the primary`;
  if (names.trim() === '' || commit === 'local') return { promise: here, warnings };
  const count = Number(/^\s*(?:(?:any|first)\s+)?(\d+)\s*\(/i.exec(names)?.[1] ?? 1);
  const there = `${commit === 'remote_write' ? 'written' : 'synced'} on ${count} standby${count === 1 ? '' : 's'}`;
  return { promise: `${here} and ${there}`, warnings };
}
