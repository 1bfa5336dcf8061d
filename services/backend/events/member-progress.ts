/**
 * Tracks whether the members of a group make progress (docs/decisions/0157-members-keep-shares-by-progress.md). The
 * state is in PostgreSQL, because a member's stream and its commits can reach different nodes.
 */
import { randomUUID } from 'node:crypto';
import type { Database, Row } from '../../../platform/database/database.ts';
import { migrate } from '../../../platform/database/migrate.ts';
import { buildLeaseEnd } from '../../../platform/jobs/lease.ts';
import { LEASE_MS } from '../../../platform/journal/contract.ts';
import * as consumers from '../../../platform/journal/shared-positions.ts';
import { PROGRESS_TIMEOUT_MS, type StreamPage } from './contract.ts';
import { SCHEMA, type EventTables } from './event-tables.ts';
import {
  buildLeaseExtension,
  buildLiveWorkers,
} from '../../../platform/journal/consumer-workers.ts';

interface MemberProgressOptions {
  readonly database: Database;
  readonly tables: Pick<EventTables, 'prepare'>;
}

const STREAMS = `${SCHEMA}.streams`;
const CONSUMER = `'events ' || $1`;
const LIVE_MEMBERS = buildLiveWorkers(CONSUMER);
const IS_OPEN = `seen_at > now() - interval '30 s'`;
const IS_LATE = '(delivered > committed and progress_at + timeout < now())';
/** Half of the default timeout, so that a timer that could miss the timeout never has a `commit_gap`. */
const COMMIT_GAP_MAX = `interval '${PROGRESS_TIMEOUT_MS.default / 2} ms'`;
/** The shortest time from one commit to the commit of a single event. Null until the group shows that it commits every page. */
const COMMIT_GAP = `(select min(commit_gap) from ${STREAMS}
  where name = $1 and is_default and not skips_pages and ${IS_OPEN})`;
/** A client that limits its commit rate leaves such a page uncommitted until the next page arrives. */
const MAY_DEFER = `(is_default and (delivered_at between committed_at and committed_at + ${COMMIT_GAP}) is true)`;
const IS_OVERDUE = `(${IS_LATE} and (not is_default
  or (${COMMIT_GAP} is not null and not skips_pages and not ${MAY_DEFER})))`;
const GROWN_TIMEOUT = `least(2 * (now() - progress_at), interval '${PROGRESS_TIMEOUT_MS.max} ms')`;
const LEASE_END = buildLeaseEnd(LEASE_MS);

export class MemberProgress {
  readonly #options: MemberProgressOptions;
  #isPrepared = false;

  constructor(options: MemberProgressOptions) {
    this.#options = options;
  }

  /** Starts to track a stream, in place of the member's previous stream. A timeout of 0 selects the default. */
  async open(group: string, member: string, timeoutMs: number): Promise<StreamPage> {
    const streamId = randomUUID();
    await this.#query(
      'stream_open',
      `insert into ${STREAMS} (name, member, stream_id, timeout, is_default) values ($1, $2, $3, $4, $5)
       on conflict (name, member) do update
       set (stream_id, timeout, is_default, delivered, committed, committed_at, commit_gap, skips_pages, seen_at)
         = row($3, $4, $5, 0, 0, null, null, false, now())`,
      [group, member, streamId, `${timeoutMs || PROGRESS_TIMEOUT_MS.default} ms`, timeoutMs === 0],
    );
    return { streamId, page: 0 };
  }

  async recordDelivery(
    group: string,
    { streamId, page }: StreamPage,
    events: number,
  ): Promise<void> {
    await this.#query(
      'stream_deliver',
      `update ${STREAMS} set delivered = $3, delivered_at = now(), page_events = $4,
         progress_at = case when delivered > committed and not ${MAY_DEFER} then progress_at else now() end
       where name = $1 and stream_id = $2`,
      [group, streamId, page, events],
    );
  }

  /**
   * A late commit shows that the member is slow rather than stuck, so a default timeout grows. A commit of several pages
   * does not, because the member may have waited for more events.
   */
  async recordCommit(group: string, { streamId, page }: StreamPage): Promise<void> {
    await this.#query(
      'stream_commit',
      `update ${STREAMS} set committed = $3, progress_at = now(), committed_at = now(),
         skips_pages = skips_pages or $3 > committed + 1,
         commit_gap = case when $3 = delivered and page_events = 1 and now() - committed_at <= ${COMMIT_GAP_MAX}
           then least(commit_gap, now() - committed_at) else commit_gap end,
         timeout = case when is_default and $3 = committed + 1 and ${IS_LATE} then ${GROWN_TIMEOUT} else timeout end
       where name = $1 and stream_id = $2 and committed < $3`,
      [group, streamId, page],
    );
  }

  /** Records the member's own report of progress. */
  async renew(group: string, member: string): Promise<void> {
    const text = `update ${STREAMS} set progress_at = now() where name = $1 and member = $2`;
    await this.#query('stream_renew', text, [group, member]);
    await this.#extendLeases(group, member);
  }

  /** Keeps the share of a member whose stream is full, until its timeout. */
  async holdShare(group: string, member: string, { streamId }: StreamPage): Promise<void> {
    const [row] = await this.#query(
      'stream_hold',
      `update ${STREAMS} set seen_at = now() where name = $1 and stream_id = $2 returning ${IS_LATE} as is_late`,
      [group, streamId],
    );
    if (row?.['is_late'] === false) await this.#extendLeases(group, member);
  }

  /** Returns true if the member is overdue, and another member is not. */
  async shouldYield(group: string, member: string, { streamId }: StreamPage): Promise<boolean> {
    const [row] = await this.#query(
      'stream_check',
      `with others as (
         select ${IS_OVERDUE} is true as is_overdue
         from (select worker from ${LIVE_MEMBERS} and worker <> $2) w
           left join ${STREAMS} s on s.name = $1 and s.member = w.worker and ${IS_OPEN})
       update ${STREAMS} set seen_at = now() where name = $1 and stream_id = $3
       returning ${IS_OVERDUE} and exists (select from others where not is_overdue) as yields`,
      [group, member, streamId],
    );
    return row?.['yields'] === true;
  }

  /** Does not rebalance, because the member is handling events. A member that has lost its shards does not rejoin. */
  async #extendLeases(group: string, member: string): Promise<void> {
    const text = buildLeaseExtension(CONSUMER, '$2', LEASE_END);
    await this.#query('member_extend', text, [group, member]);
  }

  async #query(
    name: string,
    text: string,
    values: readonly (string | number | boolean)[],
  ): Promise<readonly Row[]> {
    const { database, tables } = this.#options;
    await tables.prepare();
    if (!this.#isPrepared)
      await migrate(database, consumers.MIGRATIONS, undefined, consumers.SCHEMA);
    this.#isPrepared = true;
    return database.query({ name, text }, values);
  }
}
