/**
 * The index in the accounts' PostgreSQL. Parts of a block are joined once there are some, so that a long conversation
 * has a row for 64 messages and a message that has just come does not rewrite it.
 */
import { decodeUuid, encodeUuid, ID_BYTES } from '../../core/ids.ts';
import type { Database, DatabaseSession, Row } from '../identity/adapters/database.ts';
import { inTransaction, migrate, type Migration } from '../identity/adapters/migrate.ts';
import { timeIn } from '../identity/adapters/rows.ts';
import type {
  HashedStems,
  IndexedBlock,
  IndexedPart,
  IndexedStep,
  IndexedThrough,
} from './contract.ts';

const SCHEMA = 'parley_search';
const MIGRATIONS: readonly Migration[] = [
  {
    number: 1,
    name: 'parts',
    sql: `
      create table ${SCHEMA}.parts (
        conversation_id uuid not null,
        block bigint not null,
        first_sequence bigint not null,
        last_sequence bigint not null,
        first_at timestamptz not null,
        last_at timestamptz not null,
        stems integer[] not null
      );
      -- Hashes cannot be made smaller.
      alter table ${SCHEMA}.parts alter column stems set storage external;
      create index parts_block on ${SCHEMA}.parts (conversation_id, block);
      create index parts_stems on ${SCHEMA}.parts using gin (stems);
      create table ${SCHEMA}.conversations (
        conversation_id uuid primary key,
        epoch bigint not null,
        through bigint not null,
        changes_through bigint not null
      );`,
  },
  {
    number: 2,
    name: 'long-stems',
    sql: `
      -- Null = not known: any word may stand in the part.
      alter table ${SCHEMA}.parts add column long_stems integer[],
        alter column long_stems set storage external, alter column long_stems set statistics 0;`,
  },
];
const LOCK_MS = 120_000;
const WRITE_MS_MAX = 60_000;
/** So many parts of one block are joined. */
const JOINED_PARTS = 8;

export interface PartsQuery extends HashedStems {
  /** Raw ids, one after another. */
  readonly conversations: Uint8Array;
  readonly fromTimeMs: number;
  /** 0 = until now. */
  readonly untilTimeMs: number;
  readonly after: FoundPart | undefined;
  readonly limit: number;
}

export type FoundPart = Pick<IndexedPart, 'conversation' | 'first' | 'last' | 'lastTimeMs'>;

export class SearchTables {
  readonly #database: Database;

  constructor(database: Database) {
    this.#database = database;
  }

  async prepare(): Promise<void> {
    await migrate(this.#database, MIGRATIONS, LOCK_MS, SCHEMA);
  }

  async through(
    conversations: readonly Uint8Array[],
  ): Promise<ReadonlyMap<string, IndexedThrough>> {
    const rows = await this.#database.query(
      {
        name: 'search_through',
        text: `select * from ${SCHEMA}.conversations where conversation_id = any($1::uuid[])`,
      },
      [conversations.map(encodeUuid)],
    );
    return new Map(
      rows.map((row) => [
        String(row['conversation_id']),
        {
          conversation: idIn(row),
          epoch: Number(row['epoch']),
          through: Number(row['through']),
          changesThrough: Number(row['changes_through']),
        },
      ]),
    );
  }

  /** Takes out what lies before the first rows that are kept. Answers blocks of which a part is kept. */
  async cut(
    trimmed: readonly { readonly conversation: Uint8Array; readonly first: number }[],
  ): Promise<readonly IndexedBlock[]> {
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
            delete from ${SCHEMA}.parts p using kept k
            where p.conversation_id = k.conversation_id and p.last_sequence < k.first
          )
          select distinct conversation_id, block from ${SCHEMA}.parts join kept using (conversation_id)
          where first_sequence < first and last_sequence >= first`,
      },
      [kept],
    );
    return rows.map((row) => ({ conversation: idIn(row), block: Number(row['block']) }));
  }

  /**
   * All or nothing: a part that is put twice is found twice, and nothing else comes of it. False = nothing, because the
   * index was emptied since the step began, and would never get the rows before these.
   */
  put({ parts, through, stale, continued }: IndexedStep): Promise<boolean> {
    return this.#database.session(
      (session) =>
        inTransaction(session, async () => {
          // From here on `clear` waits.
          const kept = await session.run(
            `select from ${SCHEMA}.conversations where conversation_id = any($1::uuid[])`,
            [continued.map(encodeUuid)],
          );
          if (kept.length < continued.length) return false;
          if (stale.length > 0) await this.#removeBlocks(session, stale);
          if (parts.length > 0) await this.#putParts(session, parts);
          await session.run(
            `insert into ${SCHEMA}.conversations
             select * from json_populate_recordset(null::${SCHEMA}.conversations, $1::json)
             order by conversation_id
             on conflict (conversation_id) do update set epoch = excluded.epoch,
               through = excluded.through, changes_through = excluded.changes_through`,
            [
              JSON.stringify(
                through.map((one) => ({
                  conversation_id: encodeUuid(one.conversation),
                  epoch: one.epoch,
                  through: one.through,
                  changes_through: one.changesThrough,
                })),
              ),
            ],
          );
          return true;
        }),
      AbortSignal.timeout(WRITE_MS_MAX),
    );
  }

  async #removeBlocks(session: DatabaseSession, blocks: readonly IndexedBlock[]): Promise<void> {
    await session.run(
      `delete from ${SCHEMA}.parts p
       using json_to_recordset($1::json) as t (conversation_id uuid, block bigint)
       where p.conversation_id = t.conversation_id and p.block = t.block`,
      [JSON.stringify(blocks.map(blockOf))],
    );
  }

  async #putParts(session: DatabaseSession, parts: readonly IndexedPart[]): Promise<void> {
    await session.run(
      `insert into ${SCHEMA}.parts
       select * from json_populate_recordset(null::${SCHEMA}.parts, $1::json)`,
      [JSON.stringify(parts.map(rowOf))],
    );
    const blocks = parts.map(blockOf);
    await session.run(
      `with touched as (
         select distinct * from json_to_recordset($1::json) as t (conversation_id uuid, block bigint)
       ), many as (
         select conversation_id, block from ${SCHEMA}.parts join touched using (conversation_id, block)
         group by conversation_id, block having count(*) >= ${JOINED_PARTS}
       ), gone as (
         delete from ${SCHEMA}.parts p using many m
         where p.conversation_id = m.conversation_id and p.block = m.block returning p.*
       )
       insert into ${SCHEMA}.parts
       select conversation_id, block, min(first_sequence), max(last_sequence), min(first_at), max(last_at),
         ${joined('stems')}, case when every(long_stems is not null) then ${joined('long_stems')} end
       from gone group by conversation_id, block`,
      [JSON.stringify(blocks)],
    );
  }

  /** Those whose last message is newest come first. */
  async find(query: PartsQuery): Promise<readonly FoundPart[]> {
    const { conversations, stems, longStems, fromTimeMs, untilTimeMs, after, limit } = query;
    const ids = Array.from({ length: conversations.length / ID_BYTES }, (_, i) =>
      encodeUuid(conversations.subarray(i * ID_BYTES, (i + 1) * ID_BYTES)),
    );
    const rows = await this.#database.query(
      {
        name: 'search_find',
        text: `select conversation_id, first_sequence, last_sequence, last_at from ${SCHEMA}.parts
          where stems @> $1::integer[] and conversation_id = any($2::uuid[])
            and last_at >= $3 and first_at <= $4
            and (last_at, conversation_id, first_sequence) < ($5, $6, $7)
            and (cardinality($9::integer[]) = 0 or long_stems is null or long_stems @> $9)
          order by last_at desc, conversation_id desc, first_sequence desc limit $8`,
        isRead: true,
      },
      [
        stems,
        ids,
        new Date(fromTimeMs),
        untilTimeMs === 0 ? LAST_TIME : new Date(untilTimeMs),
        after === undefined ? LAST_TIME : new Date(after.lastTimeMs),
        after === undefined ? LAST_ID : encodeUuid(after.conversation),
        after?.first ?? 0,
        limit,
        longStems,
      ],
    );
    return rows.map((row) => ({
      conversation: idIn(row),
      first: Number(row['first_sequence']),
      last: Number(row['last_sequence']),
      lastTimeMs: timeIn(row, 'last_at'),
    }));
  }

  async size(): Promise<{ readonly parts: number; readonly bytes: number }> {
    const [row] = await this.#database.query(
      {
        name: 'search_size',
        text: `select reltuples::bigint as parts, pg_total_relation_size(oid) as bytes from pg_class
          where oid = '${SCHEMA}.parts'::regclass`,
        isRead: true,
      },
      [],
    );
    return { parts: Math.max(0, Number(row?.['parts'])), bytes: Number(row?.['bytes']) };
  }

  /** Empties the index. Tables are locked in the order in which `put` uses them. */
  async clear(): Promise<void> {
    await this.#database.query(
      { name: 'search_clear', text: `truncate ${SCHEMA}.conversations, ${SCHEMA}.parts` },
      [],
    );
  }

  async stop(): Promise<void> {
    await this.#database.stop();
  }
}

const LAST_TIME = new Date(8_640_000_000_000_000);
const LAST_ID = 'ffffffff-ffff-ffff-ffff-ffffffffffff';

/** SQL for all hashes in a column of the parts that are joined. */
function joined(column: string): string {
  return `array(select distinct stem from gone other, unnest(other.${column}) stem
    where other.conversation_id = gone.conversation_id and other.block = gone.block order by stem)`;
}

function blockOf({ conversation, block }: IndexedBlock): object {
  return { conversation_id: encodeUuid(conversation), block };
}

function rowOf(part: IndexedPart): object {
  return {
    conversation_id: encodeUuid(part.conversation),
    block: part.block,
    first_sequence: part.first,
    last_sequence: part.last,
    first_at: new Date(part.firstTimeMs),
    last_at: new Date(part.lastTimeMs),
    // PostgreSQL reads its own form of arrays faster than that of JSON.
    stems: `{${part.stems.join()}}`,
    long_stems: `{${part.longStems.join()}}`,
  };
}

function idIn(row: Row): Uint8Array {
  return decodeUuid(String(row['conversation_id'])) ?? new Uint8Array(ID_BYTES);
}
