/** Reads and writes the search index, which is stored in the PostgreSQL accounts database. */
import { encodeUuid, ID_BYTES } from '../../../core/ids.ts';
import type {
  Database,
  DatabaseSession,
  Row,
  Statement,
  Value,
} from '../../../platform/database/database.ts';
import { runTransaction } from '../../../platform/database/migrate.ts';
import { buildFilterCondition } from './bloom-filter.ts';
import {
  BLOCK_ROWS,
  type Backfill,
  type BackfillStep,
  type PartMatch,
  type IndexedBlock,
  type IndexedPart,
  type FirstRow,
  type IndexStep,
  type IndexStore,
  type IndexProgress,
  type SearchScope,
} from './contract.ts';
import {
  toPartMatches,
  readConversationId,
  IN_SCOPE,
  IN_TIME_RANGE,
  NEWEST_FIRST,
  LAST_TIME_MS,
  toScopeValues,
} from './search-scope.ts';
import { SCHEMA } from './search-schema.ts';
import type { TokenQuery } from './tokens.ts';

const WRITE_MS_MAX = 60_000;
const FIND_MS_MAX = 10_000;
/** Computes a conversation's shard in the same way as `getSlot` in core/ids.ts. $1 is the number of shards. */
const SHARD = `((get_byte(uuid_send(conversation_id), 14) & 15) * 256
  + get_byte(uuid_send(conversation_id), 15)) % $1::integer`;

/** A search of fewer conversations always lets the planner choose. */
const WIDE_CONVERSATIONS_MIN = 32;
/**
 * True if the conversations have more blocks than the table has pages. A sequential scan that tests the filter first then
 * costs about half as much as the bitmap scan that the planner prefers.
 */
const IS_WIDE = `select sum(through) / ${BLOCK_ROWS} * 8192 >= pg_relation_size('${SCHEMA}.filters') as is_wide
  from ${SCHEMA}.progress where conversation_id = any($1::uuid[])`;
const SELECT_PARTS = `select conversation_id, first_sequence, last_sequence, ${LAST_TIME_MS} from ${SCHEMA}.filters`;
const SAMPLE_PERCENT = 2;
/** A sample consists of whole pages, whose parts often have similar times, so its estimate needs a wide margin. */
const SAMPLE_MARGIN = 4;

/**
 * Locks `progress` before `filters`, as `clear` does. A new epoch is indexed from its first row, so it does not need a
 * backfill.
 */
const PUT: Statement = {
  name: 'search_put',
  text: `with kept as (select count(*) = cardinality($5::uuid[]) as is_intact
      from ${SCHEMA}.progress where conversation_id = any($5::uuid[])),
    ${buildReplaceParts('(select is_intact from kept)')},
    advanced as (
      insert into ${SCHEMA}.progress as p (conversation_id, epoch, through, changes_through, fragments)
      select * from json_to_recordset($6::json)
        as t (conversation uuid, epoch bigint, through bigint, "changesThrough" bigint, fragments integer)
      where (select is_intact from kept) order by conversation
      on conflict (conversation_id) do update set epoch = excluded.epoch, through = excluded.through,
        changes_through = excluded.changes_through, fragments = excluded.fragments,
        legacy_through = case when p.epoch = excluded.epoch then p.legacy_through else 0 end)
    select is_intact from kept`,
};

export class SearchTables implements IndexStore {
  readonly #database: Database;

  constructor(database: Database) {
    this.#database = database;
  }

  async through(conversations: readonly Uint8Array[]): Promise<ReadonlyMap<string, IndexProgress>> {
    const rows = await this.#database.query(
      {
        name: 'search_through',
        text: `select * from ${SCHEMA}.progress where conversation_id = any($1::uuid[])`,
      },
      [conversations.map(encodeUuid)],
    );
    return new Map(
      rows.map((row) => [
        String(row['conversation_id']),
        {
          conversation: readConversationId(row),
          epoch: Number(row['epoch']),
          through: Number(row['through']),
          changesThrough: Number(row['changes_through']),
          fragments: Number(row['fragments']),
        },
      ]),
    );
  }

  /** Deletes the parts that precede each conversation's first retained row. Returns the blocks that have a part spanning that boundary. */
  async trim(trimmed: readonly FirstRow[]): Promise<readonly IndexedBlock[]> {
    const kept = JSON.stringify(
      trimmed.map(({ conversation, first }) => ({
        conversation_id: encodeUuid(conversation),
        first,
      })),
    );
    const rows = await this.#database.query(
      {
        name: 'search_cut',
        text: `with kept as (
            select * from json_to_recordset($1::json) as t (conversation_id uuid, first bigint)
          ), gone as (
            delete from ${SCHEMA}.filters p using kept k
            where p.conversation_id = k.conversation_id and p.last_sequence < k.first
          )
          select distinct conversation_id, block from ${SCHEMA}.filters join kept using (conversation_id)
          where first_sequence < first and last_sequence >= first`,
      },
      [kept],
    );
    return rows.map((row) => ({
      conversation: readConversationId(row),
      block: Number(row['block']),
    }));
  }

  /**
   * Writes the step atomically. Writing a part twice is harmless, because searches simply find it twice. Returns false
   * without writing if the index was cleared after the step began, because the earlier rows would then never be
   * indexed.
   */
  async put({ parts, through, stale, continued }: IndexStep): Promise<boolean> {
    const values = [
      ...toReplaceValues(stale, parts),
      continued.map(encodeUuid),
      JSON.stringify(
        through.map((one) => ({ ...one, conversation: encodeUuid(one.conversation) })),
      ),
    ];
    // Outside a transaction, a statement that timed out could still commit after its retry.
    const [row] = await runTransaction(this.#database, (session) => session.run(PUT, values), {
      signal: AbortSignal.timeout(WRITE_MS_MAX),
    });
    return row?.['is_intact'] === true;
  }

  /** Returns the conversations in this worker's shards that still have rows to backfill. */
  async listBackfills(
    shards: number,
    held: readonly number[],
    limit: number,
  ): Promise<readonly Backfill[]> {
    const rows = await this.#database.query(
      {
        name: 'search_backfills',
        text: `select * from ${SCHEMA}.progress where legacy_through > 0 and ${SHARD} = any($2::integer[])
          order by conversation_id limit $3`,
        isRead: true,
      },
      [shards, held, limit],
    );
    return rows.map((row) => ({
      conversation: readConversationId(row),
      block: Number(row['backfill_block']),
      legacyThrough: Number(row['legacy_through']),
      through: Number(row['through']),
      changesThrough: Number(row['changes_through']),
    }));
  }

  /** The number of shards that still have rows to backfill. */
  async countBackfillShards(shards: number): Promise<number> {
    const [row] = await this.#database.query(
      {
        name: 'search_shards_to_backfill',
        text: `select count(distinct ${SHARD}) as shards from ${SCHEMA}.progress where legacy_through > 0`,
        isRead: true,
      },
      [shards],
    );
    return Number(row?.['shards']);
  }

  /**
   * Writes the step atomically. Skips a conversation whose progress has changed since the step read it, because its
   * parts may be outdated.
   */
  putBackfill({ parts, stale, next }: BackfillStep): Promise<void> {
    return runTransaction(
      this.#database,
      async (session) => {
        const moved = await session.run(
          `update ${SCHEMA}.progress p set backfill_block = t.next_block,
               legacy_through = case when t.next_block * ${BLOCK_ROWS} > legacy_through then 0 else legacy_through end
             from json_to_recordset($1::json)
               as t (conversation_id uuid, block bigint, through bigint, changes_through bigint, next_block bigint)
             where p.conversation_id = t.conversation_id and legacy_through > 0
               and (p.backfill_block, p.through, p.changes_through) = (t.block, t.through, t.changes_through)
             returning p.conversation_id`,
          [
            JSON.stringify(
              next.map((one) => ({
                ...toBlockRow(one),
                through: one.through,
                changes_through: one.changesThrough,
                next_block: one.nextBlock,
              })),
            ),
          ],
        );
        const ids = new Set(moved.map((row) => String(row['conversation_id'])));
        const isMoved = ({ conversation }: IndexedBlock): boolean =>
          ids.has(encodeUuid(conversation));
        await session.run(
          `with ${buildReplaceParts('true')} select`,
          toReplaceValues(stale.filter(isMoved), parts.filter(isMoved)),
        );
      },
      { signal: AbortSignal.timeout(WRITE_MS_MAX) },
    );
  }

  /** Returns the candidate parts, newest first. */
  find(query: TokenQuery<number>, scope: SearchScope): Promise<readonly PartMatch[]> {
    return this.#database.session(async (session) => {
      // JIT-compiling the long condition would take longer than the scan itself. The `case` keeps the planner from
      // estimating and reordering each bit test.
      await session.run('begin read only; set local jit = off');
      const values = toScopeValues(scope);
      const mayBeWide = scope.conversations.length >= WIDE_CONVERSATIONS_MIN * ID_BYTES;
      const [estimate] = mayBeWide ? await session.run(IS_WIDE, values.slice(0, 1)) : [];
      const mayMatch = buildFilterCondition(query);
      const rows = await (estimate?.['is_wide'] === true
        ? scanTable(session, mayMatch, scope)
        : session.run(
            `${SELECT_PARTS} where ${IN_SCOPE} and case when ${mayMatch} then true end ${NEWEST_FIRST}`,
            values,
          ));
      await session.run('commit');
      return toPartMatches(rows);
    }, AbortSignal.timeout(FIND_MS_MAX));
  }

  /** The byte count includes whatever remains of the legacy index. */
  async size(): Promise<{ readonly parts: number; readonly bytes: number }> {
    const [row] = await this.#database.query(
      {
        name: 'search_size',
        text: `select reltuples::bigint as parts,
            pg_total_relation_size(oid) + pg_total_relation_size('${SCHEMA}.parts') as bytes
          from pg_class where oid = '${SCHEMA}.filters'::regclass`,
        isRead: true,
      },
      [],
    );
    return { parts: Math.max(0, Number(row?.['parts'])), bytes: Number(row?.['bytes']) };
  }

  async isEmpty(): Promise<boolean> {
    const text = `select from ${SCHEMA}.progress limit 1`;
    return (
      (await this.#database.query({ name: 'search_empty', text, isRead: true }, [])).length === 0
    );
  }

  /** Empties the index. Locks the tables in the same order as `put`. */
  async clear(): Promise<void> {
    await this.#database.query(
      { name: 'search_clear', text: `truncate ${SCHEMA}.progress, ${SCHEMA}.filters` },
      [],
    );
  }
}

/**
 * Scans the whole table. Testing and sorting every part with a common word costs more than reading the table, so a sample
 * estimates how far back the newest candidates reach, and the scan skips older parts. A wrong estimate costs a second
 * scan but never changes the result.
 */
async function scanTable(
  session: DatabaseSession,
  mayMatch: string,
  scope: SearchScope,
): Promise<readonly Row[]> {
  const clauses = `where case when ${IN_TIME_RANGE} and ${mayMatch} then ${IN_SCOPE} end ${NEWEST_FIRST}`;
  const scanFrom = (fromTimeMs: number): Promise<readonly Row[]> =>
    session.run(`${SELECT_PARTS} ${clauses}`, toScopeValues({ ...scope, fromTimeMs }));
  const offset = Math.floor((scope.limit * SAMPLE_MARGIN * SAMPLE_PERCENT) / 100);
  const [cutoff] = await session.run(
    `${SELECT_PARTS} tablesample system (${SAMPLE_PERCENT}) ${clauses} offset ${offset}`,
    toScopeValues({ ...scope, limit: 1 }),
  );
  // This is PostgreSQL's default. The embedded server raises it to keep other queries on one core.
  await session.run('set local parallel_setup_cost = 1000');
  const recent = cutoff === undefined ? [] : await scanFrom(Math.round(Number(cutoff['last_ms'])));
  return recent.length === scope.limit ? recent : scanFrom(scope.fromTimeMs);
}

/** Builds the CTEs that replace the parts of stale blocks if `condition` holds. `toReplaceValues` supplies $1 to $4. */
function buildReplaceParts(condition: string): string {
  return `removed as (
      delete from ${SCHEMA}.filters p using unnest($1::uuid[], $2::bigint[]) as t (conversation_id, block)
      where p.conversation_id = t.conversation_id and p.block = t.block and ${condition}),
    added as (
      insert into ${SCHEMA}.filters
      select conversation, block, first, last, to_timestamp(first_ms / 1000), to_timestamp(last_ms / 1000),
        bytes * 8, substring($4::bytea from start for bytes)
      from json_to_recordset($3::json) as t (conversation uuid, block bigint, first bigint, last bigint,
        first_ms float8, last_ms float8, start integer, bytes integer)
      where ${condition})`;
}

/** The filters are sent as one binary value, which neither side has to encode or parse. */
function toReplaceValues(
  stale: readonly IndexedBlock[],
  parts: readonly IndexedPart[],
): readonly Value[] {
  let end = 1;
  const rows = parts.map(
    ({ conversation, block, first, last, firstTimeMs, lastTimeMs, filter }) => {
      const start = end;
      end += filter.length;
      return {
        conversation: encodeUuid(conversation),
        block,
        first,
        last,
        first_ms: firstTimeMs,
        last_ms: lastTimeMs,
        start,
        bytes: filter.length,
      };
    },
  );
  return [
    stale.map(({ conversation }) => encodeUuid(conversation)),
    stale.map(({ block }) => block),
    JSON.stringify(rows),
    Buffer.concat(parts.map(({ filter }) => filter)),
  ];
}

function toBlockRow({ conversation, block }: IndexedBlock): object {
  return { conversation_id: encodeUuid(conversation), block };
}
