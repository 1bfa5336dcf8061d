/**
 * The projection tables, which are stored in the same PostgreSQL database as the accounts. Only one server in the
 * cluster owns them at a time, by holding a lease that is checked against the database's clock. Every write renews the
 * lease in the same transaction, so a write from a server that has lost the lease has no effect.
 */
import { toParleyError } from '../../../core/errors.ts';
import { encodeUuid, type UserId } from '../../../core/ids.ts';
import type { Database, DatabaseSession, Row } from '../../../platform/database/database.ts';
import { runTransaction } from '../../../platform/database/migrate.ts';
import { LEASE_MS, type ShardPosition } from '../../../platform/journal/contract.ts';
import { readUserId, toUuid } from '../../../platform/database/rows.ts';
import type { UserProfile, ProjectionStatus } from './contract.ts';
import type { ProjectedRows } from './projected-rows.ts';
import {
  createTables,
  createViews,
  getViewsVersion,
  STATE_TABLES,
  SCHEMA,
  getTableNames,
} from './table-definitions.ts';
import type { CopyPosition } from '../../../platform/broker-client/broker-queries.ts';
import { buildExpiryCheck } from '../../../platform/database/lease-expiry.ts';
import { buildLeaseEnd, LeaseLostError } from '../../../platform/jobs/lease.ts';

export interface Generations {
  readonly current: number;
  /** The generation being populated by a rebuild. */
  readonly building: number | undefined;
}

/** An arbitrary number that must be the same across all nodes and versions. */
const SET_UP_LOCK = 7_237_041_503;
/** How long to wait before giving up on an unresponsive database. */
const WRITE_MS_MAX = 60_000;
/**
 * A view cannot be replaced while it is being read. This timeout limits how long other queries can be blocked while we
 * wait for the lock.
 */
const LOCK_MS_MAX = 1000;
const IS_EXPIRED = buildExpiryCheck('held_until', LEASE_MS);
const HELD = `held_until = ${buildLeaseEnd(LEASE_MS)}`;

export class ProjectedTables {
  readonly #database: Database;
  /**
   * Identifies this server as the lease holder. The value is stable across restarts, so a restarted server does not
   * have to wait for its own lease to expire.
   */
  readonly #holder: string;

  constructor(database: Database, holder: string) {
    this.#database = database;
    this.#holder = holder;
  }

  /** Creates any missing tables. Safe to call from several servers that start at the same time. */
  async prepare(): Promise<void> {
    await this.#transaction(async (session) => {
      await session.run('select pg_advisory_xact_lock($1)', [SET_UP_LOCK]);
      await session.run(STATE_TABLES);
    });
  }

  /** Acquires or renews the lease. Returns undefined if another server holds it. */
  async hold(completeTimeMs: number | undefined): Promise<Generations | undefined> {
    const [row] = await this.#query(
      'hold',
      `update ${SCHEMA}.projection set holder = $1, ${HELD}, complete_at = coalesce($2, complete_at)
       where holder = $1 or ${IS_EXPIRED} returning current, building`,
      [this.#holder, completeTimeMs === undefined ? null : new Date(completeTimeMs)],
    );
    return row === undefined ? undefined : toGenerations(row);
  }

  /** Releases the lease so that another server does not have to wait for it to expire. */
  async release(): Promise<void> {
    await this.#query(
      'release',
      `update ${SCHEMA}.projection set held_until = '-infinity' where holder = $1`,
      [this.#holder],
    );
  }

  /** Creates the tables for the generation being populated, and the views for the generation being read. */
  async open({ current, building }: Generations): Promise<void> {
    const views = getViewsVersion(current);
    const [row] = await this.#query('views', `select views from ${SCHEMA}.projection`, []);
    await this.#write(async (session) => {
      await session.run(createTables(building ?? current));
      if (row?.['views'] === views) return;
      await session.run(createTables(current));
      await this.#switchViews(session, current);
    });
  }

  async progress(generation: number): Promise<readonly ShardPosition[]> {
    const rows = await this.#query(
      'progress',
      `select * from ${SCHEMA}.projection_shards where generation = $1`,
      [generation],
    );
    return rows.map((row) => ({
      shard: Number(row['shard']),
      epoch: Number(row['epoch']),
      position: Number(row['position']),
      walked: typeof row['walked'] === 'string' ? row['walked'] : undefined,
      isWhole: row['is_whole'] === true,
    }));
  }

  async getCopyPositions(
    generation: number,
    conversations: readonly Uint8Array[],
  ): Promise<ReadonlyMap<string, CopyPosition>> {
    const rows = await this.#query(
      `reached ${generation}`,
      `select conversation_id, through, changes_through from ${getTableNames(generation).conversations}
       where conversation_id = any($1::uuid[])`,
      [conversations.map(encodeUuid)],
    );
    return new Map(
      rows.map((row) => [
        String(row['conversation_id']),
        { through: Number(row['through']), changesThrough: Number(row['changes_through']) },
      ]),
    );
  }

  async put(generation: number, rows: ProjectedRows): Promise<void> {
    const { conversations, members, messages } = getTableNames(generation);
    await this.#write(async (session) => {
      await upsert(session, conversations, ['conversation_id'], rows.conversations);
      await session.run(
        `delete from ${members} t where t.conversation_id = any($1::uuid[]) and not exists (
           select 1 from json_to_recordset($2::json) as r (conversation_id uuid, user_id uuid)
           where r.conversation_id = t.conversation_id and r.user_id = t.user_id)`,
        [rows.listed, JSON.stringify(rows.members)],
      );
      await upsert(session, members, ['conversation_id', 'user_id'], rows.members);
      await upsert(session, messages, ['conversation_id', 'sequence'], rows.messages);
      if (rows.deleted.length > 0)
        await session.run(
          `delete from ${messages} t
           using json_to_recordset($1::json) as r (conversation_id uuid, sequence bigint)
           where r.conversation_id = t.conversation_id and r.sequence = t.sequence`,
          [JSON.stringify(rows.deleted)],
        );
      if (rows.trimmed.length > 0)
        await session.run(
          `delete from ${messages} t
           using json_to_recordset($1::json) as r (conversation_id uuid, first bigint)
           where r.conversation_id = t.conversation_id and t.sequence < r.first`,
          [JSON.stringify(rows.trimmed)],
        );
    });
  }

  /** Returns the users whose copied names are missing or out of date, oldest change first. */
  async unnamed(limit: number): Promise<readonly UserId[]> {
    const rows = await this.#query(
      'unnamed',
      `select u.user_id from users u left join ${SCHEMA}.names n on n.user_id = u.user_id
       where u.updated_at >=
           (select coalesce(max(changed_at), '-infinity') - interval '1 minute' from ${SCHEMA}.names)
         and n.changed_at is distinct from date_trunc('milliseconds', u.updated_at)
       order by u.updated_at limit $1`,
      [limit],
    );
    return rows.map((row) => readUserId(row));
  }

  async putNames(users: readonly UserProfile[]): Promise<void> {
    const rows = users.map(({ userId, username, pictureUrl = '', updateTimeMs }) => ({
      user_id: toUuid('usr', userId),
      username,
      profile_pic_url: pictureUrl,
      changed_at: new Date(updateTimeMs).toISOString(),
    }));
    await this.#write((session) => upsert(session, `${SCHEMA}.names`, ['user_id'], rows));
  }

  async putProgress(generation: number, progress: ShardPosition): Promise<void> {
    const { shard, epoch, position, walked, isWhole } = progress;
    const row = { generation, shard, epoch, position, walked: walked ?? null, is_whole: isWhole };
    await this.#write((session) =>
      upsert(session, `${SCHEMA}.projection_shards`, ['generation', 'shard'], [row]),
    );
  }

  /** Switches readers to the new generation and drops the old one. */
  async activate(generation: number): Promise<void> {
    await this.#write(async (session) => {
      await this.#switchViews(session, generation);
      await session.run(`update ${SCHEMA}.projection set current = $1, building = null`, [
        generation,
      ]);
      await dropOtherGenerations(session, generation);
    });
  }

  /**
   * Requests a rebuild of all tables alongside the live ones. Returns false if a rebuild is already in progress. Set
   * `isVoid` to discard that rebuild's progress and start over.
   */
  async rebuild(isVoid = false): Promise<boolean> {
    const rows = await this.#query(
      'rebuild',
      `update ${SCHEMA}.projection set building = greatest(current, coalesce(building, 0)) + 1
       where building is null or $1 returning building`,
      [isVoid],
    );
    return rows.length > 0;
  }

  async status(): Promise<ProjectionStatus> {
    const [row] = await this.#query(
      'status',
      `select building, complete_at, (select count(*) from ${SCHEMA}.projection_shards
         where generation = coalesce(building, current) and is_whole) as whole
       from ${SCHEMA}.projection`,
      [],
    );
    const completeAt = row?.['complete_at'];
    return {
      isRebuilding: typeof row?.['building'] === 'number',
      shardsWhole: Number(row?.['whole'] ?? 0),
      completeTimeMs: completeAt instanceof Date ? completeAt.getTime() : 0,
    };
  }

  async stop(): Promise<void> {
    await this.#database.stop();
  }

  async #switchViews(session: DatabaseSession, generation: number): Promise<void> {
    await session.run(`set local lock_timeout = ${LOCK_MS_MAX}`);
    await session.run(createViews(generation));
    await session.run(`update ${SCHEMA}.projection set views = $1`, [getViewsVersion(generation)]);
  }

  #query(
    name: string,
    text: string,
    values: Parameters<Database['query']>[1],
  ): Promise<readonly Row[]> {
    return this.#database.query({ name: `projection ${name}`, text }, values);
  }

  /** Commits only if this server holds the lease. */
  async #write(work: (session: DatabaseSession) => Promise<void>): Promise<void> {
    let isHeld = true;
    const written = this.#transaction(async (session) => {
      const held = await session.run(
        `update ${SCHEMA}.projection set ${HELD} where holder = $1 returning current`,
        [this.#holder],
      );
      isHeld = held.length > 0;
      if (!isHeld) throw new LeaseLostError('another server is updating the projection tables');
      await work(session);
    });
    await written.catch((thrown: unknown) => {
      throw isHeld
        ? toParleyError(thrown)
        : new LeaseLostError('another server is updating the projection tables');
    });
  }

  #transaction(work: (session: DatabaseSession) => Promise<void>): Promise<void> {
    return runTransaction(this.#database, work, {
      silenceMsMax: LEASE_MS,
      signal: AbortSignal.timeout(WRITE_MS_MAX),
    });
  }
}

function toGenerations(row: Row): Generations {
  const building = row['building'];
  return {
    current: Number(row['current']),
    building: typeof building === 'number' ? building : undefined,
  };
}

/** Skips existing rows that are unchanged. */
async function upsert(
  session: DatabaseSession,
  table: string,
  key: readonly string[],
  rows: readonly Readonly<Record<string, unknown>>[],
): Promise<void> {
  const [first] = rows;
  if (first === undefined) return;
  const columns = Object.keys(first);
  const others = columns.filter((column) => !key.includes(column));
  const list = (names: readonly string[], before = ''): string =>
    names.map((name) => before + name).join(', ');
  await session.run(
    `insert into ${table} as t (${list(columns)})
     select ${list(columns)} from json_populate_recordset(null::${table}, $1::json)
     on conflict (${list(key)}) do update set (${list(others)}) = row(${list(others, 'excluded.')})
     where (${list(others, 't.')}) is distinct from (${list(others, 'excluded.')})`,
    [JSON.stringify(rows)],
  );
}

/** Also drops the tables of abandoned rebuilds. */
async function dropOtherGenerations(session: DatabaseSession, generation: number): Promise<void> {
  const { conversations, members, messages } = getTableNames(generation);
  const kept = [conversations, members, messages].map((name) => name.slice(SCHEMA.length + 1));
  const old = await session.run(
    `select tablename from pg_tables where schemaname = $1 and not tablename = any($2)
       and tablename ~ '^(conversations|members|messages)_[0-9]+$'`,
    [SCHEMA, kept],
  );
  for (const { tablename } of old) await session.run(`drop table ${SCHEMA}.${String(tablename)}`);
  await session.run(`delete from ${SCHEMA}.projection_shards where generation <> $1`, [generation]);
}
