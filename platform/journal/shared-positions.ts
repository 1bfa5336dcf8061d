/**
 * Positions that are stored in PostgreSQL and shared by several workers. Each worker holds a fair share of the shards
 * through leases, which are timed by the database's clock. A dead worker's shards are reassigned to the other workers,
 * and a new worker takes over some shards from the existing ones.
 */
import { countShards, type ShardCount } from '../../core/shard-count.ts';
import { buildLeaseEnd, LeaseLostError } from '../jobs/lease.ts';
import type { Database, DatabaseSession, Row } from '../database/database.ts';
import { migrate, type Migration, runTransaction } from '../database/migrate.ts';
import { LEASE_MS, RENEW_MS, type PositionStore, type ShardPosition } from './contract.ts';
import { buildExpiryCheck } from '../database/lease-expiry.ts';
import { getPollStride } from '../database/poll-stride.ts';
import { REAL_CLOCK } from '../system/real-time.ts';

interface SharedPositionsOptions {
  readonly database: Database;
  readonly consumer: string;
  /** This worker's name. It is stable across restarts, so a restarted worker does not have to wait for its own lease to expire. */
  readonly worker: string;
  /** A helper only takes on work when there is no dedicated worker. */
  readonly isHelper: boolean;
  /** A worker that reaches no shard leader holds no leases, because it would keep the others from its work. */
  readonly isCutOff?: () => boolean;
  readonly shards: ShardCount;
}

export const SCHEMA = 'parley_consumers';
export const MIGRATIONS: readonly Migration[] = [
  {
    number: 1,
    name: 'positions',
    sql: `
      create table ${SCHEMA}.workers (
        consumer varchar(100) not null,
        worker varchar(100) not null,
        is_helper boolean not null,
        seen_until timestamptz not null,
        primary key (consumer, worker)
      );
      create table ${SCHEMA}.positions (
        consumer varchar(100) not null,
        shard integer not null,
        holder varchar(100) not null default '',
        held_until timestamptz not null default '-infinity',
        epoch bigint,
        position bigint,
        primary key (consumer, shard)
      );`,
  },
  {
    number: 2,
    name: 'first-walk',
    sql: `
      alter table ${SCHEMA}.positions
        add column walked uuid, add column is_whole boolean not null default true;`,
  },
];
const LOCK_MS = 120_000;
const IS_EXPIRED = buildExpiryCheck('held_until', LEASE_MS);
/** A heartbeat lasts as long as a lease, so other workers take over the shards of a dead worker immediately. */
const IS_ALIVE = `not ${buildExpiryCheck('seen_until', LEASE_MS)}`;
const TRANSACTION_MS_MAX = 30_000;

/** Returns the SQL for leases that outlast one missed renewal. A statement that uses it needs `renewMs` in its name. */
function buildLeaseSql(renewMs: number) {
  const leaseMs = LEASE_MS + 2 * (renewMs - RENEW_MS);
  const end = buildLeaseEnd(leaseMs);
  return {
    renewMs,
    end,
    // Saving a position also renews its lease, so the renewal that follows does not write that row again.
    isJustRenewed: `held_until >= statement_timestamp() + interval '${leaseMs - 250} ms' and not ${IS_EXPIRED}`,
    heartbeat: `update ${SCHEMA}.workers set seen_until = ${end} where consumer = $1 and worker = $2`,
    renewal: `update ${SCHEMA}.positions set held_until = ${end}
      where consumer = $1 and holder = $2 and held_until > clock_timestamp()`,
  };
}

export class SharedPositions implements PositionStore {
  readonly #options: SharedPositionsOptions;
  /** The number of shards that `acquire` last returned. */
  #heldCount = 0;
  #isAlone = false;
  /** The number of live workers at the last count. */
  #workerCount = 1;
  #lease = buildLeaseSql(RENEW_MS);
  /** In a large cluster, a worker that got no shard does not try again before this time. */
  #nextAcquireMs = -Infinity;
  /** The fair share at the last renewal. */
  #fairShare = Infinity;
  /** The number of shards that are known to have a row. */
  #shardCount = 0;
  /** The position last read or saved for each held shard. A lower one means that the database went back in time. */
  #floors = new Map<number, number>();

  constructor(options: SharedPositionsOptions) {
    this.#options = options;
  }

  async prepare(): Promise<void> {
    await migrate(this.#options.database, MIGRATIONS, LOCK_MS, SCHEMA);
    this.#shardCount = 0;
    await this.#addShards();
  }

  /** Creates the missing rows. After a split, each new shard takes its parent's position, so this must precede any save. */
  async #addShards(): Promise<void> {
    const { database, consumer, shards } = this.#options;
    const count = countShards(shards);
    if (count <= this.#shardCount) return;
    await database.query(
      {
        name: 'consumer_begin',
        text: `with known as (select * from ${SCHEMA}.positions where consumer = $1::varchar)
          insert into ${SCHEMA}.positions (consumer, shard, epoch, position, walked, is_whole)
          select $1::varchar, n, p.epoch, p.position, p.walked, coalesce(p.is_whole, true)
          from generate_series(0, $2::integer - 1) as n
          left join known p on p.shard = n % nullif((select count(*) from known), 0)
          order by n on conflict do nothing`,
      },
      [consumer, count],
    );
    this.#shardCount = count;
  }

  /** Shards in `busy` that exceed the fair share stay leased to this worker, but are not returned. */
  async acquire(busy: readonly number[] = []): Promise<readonly (ShardPosition | number)[]> {
    await this.#addShards();
    if (this.#options.isCutOff?.() === true) {
      await this.release();
      this.#heldCount = 0;
      this.#floors.clear();
      return [];
    }
    const startMs = REAL_CLOCK.monotonicMs();
    if (startMs < this.#nextAcquireMs) return [];
    this.#resizeLease();
    const rows = await this.#transaction(async (session) => {
      const fair = await this.#computeFairShare(session);
      const { consumer, worker } = this.#options;
      // Lock in shard order, so that two workers never deadlock.
      const mine = `select shard from ${SCHEMA}.positions where consumer = $1 and holder = $2 order by shard`;
      await session.run(
        `update ${SCHEMA}.positions set holder = '', held_until = '-infinity'
         where consumer = $1 and shard = any(array(${mine} offset $3)) and shard <> all($4::integer[])`,
        [consumer, worker, fair, [...busy]],
      );
      if (busy.length > 0) await session.run(this.#lease.renewal, [consumer, worker]);
      // Use an array, because a plain subquery may be re-evaluated for each row, which defeats the limit.
      await session.run(
        `update ${SCHEMA}.positions set holder = $2, held_until = ${this.#lease.end} where consumer = $1 and shard = any(array(
           select shard from ${SCHEMA}.positions
           where consumer = $1 and (holder = $2 or ${IS_EXPIRED})
           order by holder <> $2, shard limit $3 for update skip locked))`,
        [consumer, worker, fair],
      );
      return session.run(
        `select * from ${SCHEMA}.positions
         where consumer = $1 and holder = $2 and held_until > clock_timestamp() order by shard limit $3`,
        [consumer, worker, fair],
      );
    });
    this.#heldCount = rows.length;
    if (rows.length === 0) this.#nextAcquireMs = startMs + this.#lease.renewMs - RENEW_MS;
    const floors = this.#floors;
    this.#floors = new Map(rows.map((row) => [Number(row['shard']), Number(row['position'])]));
    return rows
      .map(toPosition)
      .map((one) =>
        typeof one !== 'number' && one.position < (floors.get(one.shard) ?? 0)
          ? { ...one, isRewound: true }
          : one,
      );
  }

  async save(positions: readonly ShardPosition[]): Promise<void> {
    await this.#addShards();
    const { database, consumer, worker } = this.#options;
    const rows = positions.map(({ walked = null, isWhole: is_whole, ...rest }) => ({
      ...rest,
      walked,
      is_whole,
      floor: this.#floors.get(rest.shard) ?? 0,
    }));
    const saved = await database.query(
      {
        name: `consumer_save_${this.#lease.renewMs}`,
        text: `with given as (select * from json_to_recordset($3::json)
            as r (shard integer, epoch bigint, position bigint, walked uuid, is_whole boolean, floor bigint)),
          held as materialized (select shard from ${SCHEMA}.positions p
            where consumer = $1 and holder = $2 and shard = any($5::integer[])
              and exists (select from given g where g.shard = p.shard and g.floor <= coalesce(p.position, 0))
            order by shard for update)
          update ${SCHEMA}.positions p
          set (epoch, position, walked, is_whole) = row(r.epoch, r.position, r.walked, r.is_whole),
            held_until = case when held_until > clock_timestamp()
              then ${this.#lease.end} else held_until end
          from given r where p.consumer = $1 and p.shard = r.shard and p.shard = any($5::integer[])
            and (select count(*) from held) = $4
          returning p.shard`,
      },
      [consumer, worker, JSON.stringify(rows), rows.length, rows.map(({ shard }) => shard)],
    );
    if (saved.length < rows.length)
      throw new LeaseLostError('another worker holds the shard lease');
    for (const { shard, position } of rows) this.#floors.set(shard, position);
  }

  async renew(): Promise<void> {
    const { database, consumer, worker } = this.#options;
    const { renewMs, heartbeat, renewal } = this.#lease;
    const text = `with seen as (${heartbeat}) ${renewal}`;
    await database.query({ name: `consumer_keep_${renewMs}`, text }, [consumer, worker]);
  }

  async renewIfSettled(): Promise<boolean> {
    if (this.#options.isCutOff?.() === true) return false;
    await this.#addShards();
    const { consumer, worker } = this.#options;
    this.#resizeLease();
    const { renewMs, heartbeat, renewal, isJustRenewed } = this.#lease;
    const held = this.#heldCount;
    const wantsMore = held < this.#fairShare;
    // Thousands of workers may run this, so each reads the others' positions only while it lacks shards.
    const own = 'shard = any($3::integer[])';
    const [row] = await this.#options.database.query(
      {
        name: `consumer_hold_as_before_${renewMs}`,
        text: `with seen as (${heartbeat}),
          kept as (${renewal} and ${own} and not (${isJustRenewed}) returning epoch)
          select (select count(epoch) from kept) + (select count(epoch) from ${SCHEMA}.positions
              where consumer = $1 and holder = $2 and ${own} and ${isJustRenewed}) as begun, count(*) as all,
            count(*) filter (where not is_helper) as own, bool_or(worker = $2) as is_seen,
            (select sum(position) from ${SCHEMA}.positions where consumer = $1 and holder = $2 and ${own}) as reached,
            (select count(*) from ${SCHEMA}.positions
              where $4 and consumer = $1 and ${IS_EXPIRED}) as free
          from ${SCHEMA}.workers where consumer = $1 and ${IS_ALIVE}`,
      },
      [consumer, worker, [...this.#floors.keys()], wantsMore],
    );
    this.#fairShare = this.#toFairShare(row);
    this.#workerCount = Number(row?.['all']);
    this.#isAlone = this.#workerCount === 1;
    if (row?.['is_seen'] !== true || Number(row['begun']) !== held) return false;
    if (Number(row['reached']) < [...this.#floors.values()].reduce((sum, one) => sum + one, 0))
      return false;
    if (held >= this.#fairShare) return held === this.#fairShare;
    return wantsMore && Number(row['free']) === 0;
  }

  isAlone(): boolean {
    return this.#isAlone;
  }

  getRenewMs(): number {
    return this.#lease.renewMs;
  }

  /** Call only before all leases are renewed, so that the interval never outgrows a stored lease. */
  #resizeLease(): void {
    const renewMs = RENEW_MS * getPollStride(this.#workerCount);
    if (renewMs !== this.#lease.renewMs) this.#lease = buildLeaseSql(renewMs);
  }

  /** Whether calling `acquire` would leave this worker's set of shards unchanged. Intended for workers that stay busy for a long time. */
  async isSettled(held: number): Promise<boolean> {
    if (this.#options.isCutOff?.() === true) return false;
    const { consumer, worker } = this.#options;
    return this.#transaction(async (session) => {
      const fair = await this.#computeFairShare(session);
      const [row] = await session.run(
        `select count(*) filter (where holder = $2 and held_until > clock_timestamp()) as own,
           count(*) filter (where ${IS_EXPIRED}) as free
         from ${SCHEMA}.positions where consumer = $1`,
        [consumer, worker],
      );
      const [own, free] = [Number(row?.['own']), Number(row?.['free'])];
      return own === held && own === Math.min(fair, own + free);
    });
  }

  /**
   * Resets the consumer's position in one shard, or in all shards. The worker that held the shard cannot write its old
   * position back afterward.
   */
  async reset(shard?: number): Promise<void> {
    await this.#options.database.query(
      {
        name: 'consumer_forget',
        text: `update ${SCHEMA}.positions set epoch = null, position = null, walked = null, is_whole = true,
            holder = '', held_until = '-infinity'
          where consumer = $1 and shard = coalesce($2, shard)`,
      },
      [this.#options.consumer, shard ?? null],
    );
  }

  /** Returns how many shards have completed the initial full scan. */
  async walked(): Promise<{ readonly shards: number; readonly shardsWhole: number }> {
    const [row] = await this.#options.database.query(
      {
        name: 'consumer_walked',
        text: `select count(*) as shards, count(*) filter (where epoch is not null and is_whole) as whole
          from ${SCHEMA}.positions where consumer = $1`,
        isRead: true,
      },
      [this.#options.consumer],
    );
    return { shards: Number(row?.['shards']), shardsWhole: Number(row?.['whole']) };
  }

  /** Returns the saved position of each shard that the consumer has started on, whichever worker holds it. */
  async list(): Promise<readonly ShardPosition[]> {
    const text = `select * from ${SCHEMA}.positions where consumer = $1`;
    const { database, consumer } = this.#options;
    const rows = await database.query({ name: 'consumer_list', text, isRead: true }, [consumer]);
    return rows.map(toPosition).filter((position) => typeof position !== 'number');
  }

  async hasLiveWorkers(): Promise<boolean> {
    const text = `select from ${SCHEMA}.workers where consumer = $1 and ${IS_ALIVE}`;
    const { database, consumer } = this.#options;
    const rows = await database.query({ name: 'consumer_live', text, isRead: true }, [consumer]);
    return rows.length > 0;
  }

  /** Deletes a consumer that will never run again. */
  async remove(): Promise<void> {
    const text = `with gone as (delete from ${SCHEMA}.workers where consumer = $1)
      delete from ${SCHEMA}.positions where consumer = $1`;
    await this.#options.database.query({ name: 'consumer_remove', text }, [this.#options.consumer]);
  }

  async release(): Promise<void> {
    const { consumer, worker } = this.#options;
    await this.#transaction(async (session) => {
      await session.run(
        `update ${SCHEMA}.positions set holder = '', held_until = '-infinity'
         where consumer = $1 and holder = $2`,
        [consumer, worker],
      );
      await session.run(`delete from ${SCHEMA}.workers where consumer = $1 and worker = $2`, [
        consumer,
        worker,
      ]);
    });
  }

  /** Records this worker's heartbeat and returns how many shards it may hold. */
  async #computeFairShare(session: DatabaseSession): Promise<number> {
    const { consumer, worker, isHelper } = this.#options;
    await session.run(
      `insert into ${SCHEMA}.workers as w (consumer, worker, is_helper, seen_until)
       values ($1, $2, $3, ${this.#lease.end})
       on conflict (consumer, worker) do update
       set is_helper = excluded.is_helper, seen_until = excluded.seen_until`,
      [consumer, worker, isHelper],
    );
    const [counted] = await session.run(
      `select count(*) as all, count(*) filter (where not is_helper) as own
       from ${SCHEMA}.workers where consumer = $1 and ${IS_ALIVE}`,
      [consumer],
    );
    this.#workerCount = Number(counted?.['all']);
    return this.#toFairShare(counted);
  }

  /** `counted` has the number of live workers in `all`, and the number of dedicated workers in `own`. */
  #toFairShare(counted: Row | undefined): number {
    const { isHelper, shards } = this.#options;
    const own = Number(counted?.['own']);
    if (isHelper && own > 0) return 0;
    return Math.ceil(countShards(shards) / (own > 0 ? own : Number(counted?.['all'])));
  }

  #transaction<T>(work: (session: DatabaseSession) => Promise<T>): Promise<T> {
    return runTransaction(this.#options.database, work, {
      silenceMsMax: LEASE_MS,
      signal: AbortSignal.timeout(TRANSACTION_MS_MAX),
    });
  }
}

function toPosition(row: Row): ShardPosition | number {
  const shard = Number(row['shard']);
  if (row['epoch'] === null) return shard;
  const [epoch, position] = [Number(row['epoch']), Number(row['position'])];
  const walked = typeof row['walked'] === 'string' ? row['walked'] : undefined;
  return { shard, epoch, position, walked, isWhole: row['is_whole'] === true };
}

/** The table of the workers, and the time until which any of them counts as running. */
export const WORKER_LEASES = [`${SCHEMA}.workers`, 'max(seen_until)'] as const;

/** Decreases the positions of the consumers whose names match a regular expression, if the table exists. */
export async function decreasePositions(
  session: DatabaseSession,
  consumers: string,
): Promise<void> {
  if ((await session.run(`select where to_regclass('${SCHEMA}.positions') is null`)).length > 0)
    return;
  await session.run(
    `update ${SCHEMA}.positions set position = position - 1 where consumer ~ $1 and position > 0`,
    [consumers],
  );
}
