/** Reads and writes the conversation index. Terms are stored as keyed hashes that include the application. */
import { createHmac, hkdfSync } from 'node:crypto';
import type { ApplicationId } from '../../../core/rules/application.ts';
import { decodeUuid, encodeUuid } from '../../../core/ids.ts';
import { invariant } from '../../../core/invariant.ts';
import { LEASE_MS } from '../../../platform/journal/contract.ts';
import type {
  Database,
  DatabaseSession,
  Row,
  Statement,
} from '../../../platform/database/database.ts';
import type {
  CandidatePage,
  ConversationEntry,
  ConversationQuery,
  ListPosition,
} from './contract.ts';
import { SCHEMA } from './query-schema.ts';

/** Every conversation has this term. */
const ANY = '';
/** A query with several filters returns a short page after this many postings. */
const SCANNED_MAX = 2000;
const SAMPLED_POSTINGS = 200;
const LAST_ID = 'ffffffff-ffff-ffff-ffff-ffffffffffff';

/** Every statement follows a primary key. With outdated statistics, the planner would read and sort a whole term. */
const BEGIN = `begin; set local idle_in_transaction_session_timeout = ${LEASE_MS}; ${[
  'enable_seqscan',
  'enable_bitmapscan',
  'enable_sort',
  'enable_hashjoin',
  'enable_mergejoin',
  'jit',
]
  .map((setting) => `set local ${setting} = off`)
  .join('; ')}`;
/** Writers take turns, because they derive the postings to delete from the rows that they read. The number is arbitrary. */
const BEGIN_WRITE = `${BEGIN}; select pg_advisory_xact_lock(7237041590)`;

const IN_RANGE = 'by_activity = $2 and (time_ms, id) < ($3, $4) and time_ms >= $5';
const NEWEST_FIRST = 'order by time_ms desc, id desc';
const MATCHES = 'terms @> $6::bigint[] and active_ms between $7 and $8';

const FIND_RAREST: Statement = {
  name: 'queries_rarest',
  text: `select wanted from unnest($1::bigint[]) as wanted
    order by (select time_ms from ${SCHEMA}.postings where term = wanted and ${IN_RANGE}
      ${NEWEST_FIRST} offset ${SAMPLED_POSTINGS} limit 1) nulls first limit 1`,
};
const FIND_BY_TERM: Statement = {
  name: 'queries_by_term',
  text: `select id, time_ms, n = $10 as is_cut
    from (select id, time_ms, row_number() over (${NEWEST_FIRST} rows unbounded preceding) as n
      from ${SCHEMA}.postings where term = $1 and ${IN_RANGE} ${NEWEST_FIRST} limit $10) p
    where n = $10 or (select ${MATCHES} from ${SCHEMA}.conversations c where c.id = p.id)
    ${NEWEST_FIRST} limit $9`,
};
const FIND_AMONG: Statement = {
  name: 'queries_among',
  text: `select * from (select id, case when $2 then active_ms else created_ms end as time_ms
      from ${SCHEMA}.conversations where id = any($1::uuid[]) and ${MATCHES}) c
    where (time_ms, id) < ($3, $4) and time_ms >= $5 ${NEWEST_FIRST} limit $9`,
};

/** The scalar subqueries make PostgreSQL look up each row by its whole key. */
const WRITE: Statement = {
  name: 'queries_write',
  text: `with fresh as materialized (
      select * from json_populate_recordset(null::${SCHEMA}.conversations, $1::json) g
      where coalesce((select (c.epoch, c.created_ms, c.revision) < (g.epoch, g.created_ms, g.revision)
        from ${SCHEMA}.conversations c where c.id = g.id), true)),
    stale as (select * from ${SCHEMA}.conversations where id = any($2::uuid[] || array(select id from fresh))),
    had as (${selectPostings('stale')}),
    has as (${selectPostings('fresh')}),
    removed as (delete from ${SCHEMA}.postings where ctid = any(array(
      select (select p.ctid from ${SCHEMA}.postings p
        where (p.term, p.by_activity, p.time_ms, p.id) = (o.term, o.by_activity, o.time_ms, o.id))
      from (table had except table has) o))),
    added as (insert into ${SCHEMA}.postings (table has except table had) on conflict do nothing),
    deleted as (delete from ${SCHEMA}.conversations where id = any($2::uuid[]))
    insert into ${SCHEMA}.conversations table fresh on conflict (id) do update
    set (epoch, revision, created_ms, active_ms, terms) =
      (excluded.epoch, excluded.revision, excluded.created_ms, excluded.active_ms, excluded.terms)`,
};

export class QueryTables {
  readonly #database: Database;
  readonly #key: Uint8Array;

  constructor(database: Database, secret: Uint8Array) {
    this.#database = database;
    this.#key = new Uint8Array(hkdfSync('sha256', secret, '', 'parley.queries.terms.v1', 32));
  }

  /** Ignores an entry that is not newer than the stored one, so any node can write at any time. */
  async write(
    entries: readonly ConversationEntry[],
    deleted: readonly Uint8Array[],
  ): Promise<void> {
    if (entries.length + deleted.length === 0) return;
    const rows = entries.map((entry) => ({
      id: encodeUuid(entry.conversation),
      epoch: entry.epoch,
      revision: entry.revision,
      created_ms: entry.createTimeMs,
      active_ms: entry.activeTimeMs,
      terms: this.#hashTerms(entry.application, [ANY, ...entry.terms]),
    }));
    await this.#transact(BEGIN_WRITE, (session) =>
      session.run(WRITE, [JSON.stringify(rows), deleted.map(encodeUuid)]),
    );
  }

  /** Deletes the entries of earlier epochs, whose conversations may no longer exist. */
  async deleteBefore(epoch: number): Promise<void> {
    await this.#database.session(async (session) => {
      await session.run(
        `${BEGIN_WRITE}; set local enable_seqscan = on; set local enable_hashjoin = on`,
      );
      await session.run(
        `with stale as (delete from ${SCHEMA}.conversations where epoch < $1 returning id)
         delete from ${SCHEMA}.postings where id in (table stale)`,
        [epoch],
      );
      await session.run('commit');
    });
  }

  async find(query: ConversationQuery): Promise<CandidatePage> {
    const rows = await this.#transact(BEGIN, (session) => this.#select(session, query));
    const page = rows.slice(0, query.limit).map(toPosition);
    const hasMore = rows.length > page.length || rows.at(-1)?.['is_cut'] === true;
    return {
      candidates: page.map(({ conversation }) => conversation),
      next: hasMore ? page.at(-1) : undefined,
    };
  }

  async #select(session: DatabaseSession, query: ConversationQuery): Promise<readonly Row[]> {
    const { isByActivity, activeFromMs, activeUntilMs, after, among, limit } = query;
    const terms = this.#hashTerms(query.application, query.terms.length > 0 ? query.terms : [ANY]);
    // Creation precedes activity, so the upper bound applies to both orders.
    const start =
      after === undefined
        ? [activeUntilMs, LAST_ID]
        : [after.timeMs, encodeUuid(after.conversation)];
    const range = [isByActivity, ...start, isByActivity ? activeFromMs : 0];
    const values = [...range, terms, activeFromMs, activeUntilMs, limit + 1];
    if (among !== undefined) return session.run(FIND_AMONG, [among.map(encodeUuid), ...values]);
    const [rarest] = terms.length > 1 ? await session.run(FIND_RAREST, [terms, ...range]) : [];
    const term = String(rarest === undefined ? terms[0] : rarest['wanted']);
    return session.run(FIND_BY_TERM, [term, ...values, Math.max(SCANNED_MAX, limit + 1)]);
  }

  #hashTerms(application: ApplicationId, terms: readonly string[]): string[] {
    return terms.map((term) =>
      String(
        createHmac('sha256', this.#key).update(`${application}:${term}`).digest().readBigInt64LE(),
      ),
    );
  }

  #transact<T>(begin: string, work: (session: DatabaseSession) => Promise<T>): Promise<T> {
    return this.#database.shortSession(async (session) => {
      await session.run(begin);
      const result = await work(session);
      await session.run('commit');
      return result;
    });
  }
}

function selectPostings(from: string): string {
  return `select term, time_ms, id, by_activity from ${from}, unnest(terms) as term,
    lateral (values (true, active_ms), (false, created_ms)) as o (by_activity, time_ms)`;
}

function toPosition(row: Row): ListPosition {
  const conversation = decodeUuid(String(row['id']));
  invariant(conversation !== undefined, 'queries.id-valid');
  return { conversation, timeMs: Number(row['time_ms']) };
}
