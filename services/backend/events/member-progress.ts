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

interface MemberProgressOptions {
  readonly database: Database;
  readonly tables: Pick<EventTables, 'prepare'>;
  /** Returns false while a commit can reach a node that would not record it as progress. */
  readonly isSupported: () => Promise<boolean>;
}

const STREAMS = `${SCHEMA}.streams`;
const OF_GROUP = `consumer = 'events ' || $1`;
const LIVE_MEMBERS = `${consumers.SCHEMA}.workers where ${OF_GROUP} and seen_until > now()`;
const IS_OVERDUE = '(delivered > committed and progress_at + timeout < now())';
const LEASE_END = buildLeaseEnd(LEASE_MS);

export class MemberProgress {
  readonly #options: MemberProgressOptions;
  #isPrepared = false;

  constructor(options: MemberProgressOptions) {
    this.#options = options;
  }

  /** Starts to track a stream, in place of the member's previous stream. A timeout of 0 selects the default. */
  async open(group: string, member: string, timeoutMs: number): Promise<StreamPage | undefined> {
    if (!(await this.#options.isSupported())) return undefined;
    const streamId = randomUUID();
    await this.#query(
      'stream_open',
      `insert into ${STREAMS} (name, member, stream_id, timeout, is_default) values ($1, $2, $3, $4, $5)
       on conflict (name, member) do update
       set (stream_id, timeout, is_default, delivered, committed, seen_at) = row($3, $4, $5, 0, 0, now())`,
      [group, member, streamId, `${timeoutMs || PROGRESS_TIMEOUT_MS.default} ms`, timeoutMs === 0],
    );
    return { streamId, page: 0 };
  }

  async recordDelivery(group: string, { streamId, page }: StreamPage): Promise<void> {
    await this.#query(
      'stream_deliver',
      `update ${STREAMS} set delivered = $3,
         progress_at = case when delivered > committed then progress_at else now() end
       where name = $1 and stream_id = $2`,
      [group, streamId, page],
    );
  }

  /** A late commit shows that the member is slow rather than stuck, so a default timeout grows. */
  async recordCommit(group: string, { streamId, page }: StreamPage): Promise<void> {
    await this.#query(
      'stream_commit',
      `update ${STREAMS} set committed = $3, progress_at = now(), has_committed = true,
         timeout = case when is_default and ${IS_OVERDUE} then 2 * (now() - progress_at) else timeout end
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

  /** Keeps the share of a member whose stream is full, unless the member is overdue. */
  async holdShare(group: string, member: string, { streamId }: StreamPage): Promise<void> {
    const [row] = await this.#query(
      'stream_hold',
      `update ${STREAMS} set seen_at = now() where name = $1 and stream_id = $2 returning ${IS_OVERDUE} as is_overdue`,
      [group, streamId],
    );
    if (row?.['is_overdue'] === false) await this.#extendLeases(group, member);
  }

  /** Returns true if the member is overdue, and the group is better served without it. */
  async shouldYield(group: string, member: string, { streamId }: StreamPage): Promise<boolean> {
    const [row] = await this.#query(
      'stream_check',
      `with others as (
         select s.member is null as is_polling, ${IS_OVERDUE} is true as is_overdue
         from (select worker from ${LIVE_MEMBERS} and worker <> $2) w
           left join ${STREAMS} s on s.name = $1 and s.member = w.worker and s.seen_at > now() - interval '30 s')
       update ${STREAMS} set seen_at = now() where name = $1 and stream_id = $3
       returning ${IS_OVERDUE} as is_overdue,
         not is_default or exists (select from others where is_polling)
           or exists (select from ${STREAMS} where name = $1 and has_committed) as expects_commits,
         exists (select from others where not is_overdue) as has_successor,
         exists (select from others) and not exists (select from ${LIVE_MEMBERS} and worker = $2) as is_replaced`,
      [group, member, streamId],
    );
    if (row?.['is_overdue'] !== true || row['expects_commits'] !== true) return false;
    return row['has_successor'] === true || row['is_replaced'] === true;
  }

  /** Does not rebalance, because the member is handling events. A member that has lost its shards does not rejoin. */
  async #extendLeases(group: string, member: string): Promise<void> {
    const held = `${OF_GROUP} and holder = $2`;
    await this.#query(
      'member_extend',
      `with seen as (
         update ${consumers.SCHEMA}.workers set seen_until = ${LEASE_END}
         where ${OF_GROUP} and worker = $2 and exists (select from ${consumers.SCHEMA}.positions where ${held})
         returning 1)
       update ${consumers.SCHEMA}.positions set held_until = ${LEASE_END} where ${held} and exists (select from seen)`,
      [group, member],
    );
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
