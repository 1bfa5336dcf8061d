/** Supplies the table's entries to the nodes that copy them, in the order of their commits. Also prunes the table. */
import type { Timers } from '../../../core/clock.ts';
import { ParleyError } from '../../../core/errors.ts';
import { DAY } from '../../../core/units.ts';
import type { Database, DatabaseSession } from '../../../platform/database/database.ts';
import { runShortTransaction } from '../../../platform/database/migrate.ts';
import type { WorkProbe, WorkTrigger } from '../../../platform/database/work-probe.ts';
import { describeJobError } from '../../../platform/jobs/job.ts';
import { withDeadline } from '../../../platform/system/deadline.ts';
import { logQueuedChanges, pruneQueues } from './accounts/queued-changes.ts';
import type { Revocation, WaitForFollower } from './contract.ts';
import { parseRevocationRow } from './revocation-table.ts';

export interface Batch {
  readonly entries: readonly Revocation[];
  /** The `copy_order` of the last entry, or the request's `after`. */
  readonly through: number;
  readonly hasMore: boolean;
  /** Earlier entries may have been pruned. */
  readonly startMs: number;
  /** No entry before this time follows the batch. Zero if that is unknown. */
  readonly completeUntilMs: number;
  /** When the batch was requested. `completeUntilMs` is earlier while the conversation follower is behind. */
  readonly requestTimeMs: number;
  /** Why the last wait for the follower failed, or ''. */
  readonly fault: string;
  /** True if it failed because a node still runs a version without the log. */
  readonly awaitsUpgrade: boolean;
}

/** A node without the database uses another node's feed. `after` is a `copy_order`. */
export interface RevocationFeed {
  read(after: number): Promise<Batch>;
  /** Counts up to 100,000 entries. Without `after`, it counts those that no node has read yet. */
  count(after: number | undefined): Promise<number>;
  whenAfter(after: number): WorkTrigger;
  /** Waits up to `waitMs` for the conversation follower, and records in the table how far it is complete. */
  markComplete(waitMs: number): Promise<void>;
}

export interface TableFeedOptions {
  /** Returns undefined until the database has been opened. */
  readonly database: () => Database | undefined;
  readonly probe: Pick<WorkProbe, 'whenNumber'>;
  readonly waitForFollower: WaitForFollower;
  readonly nowMs: () => number;
  readonly timers: Timers;
}

/** A week longer than backups are retained. */
const KEPT_MS = 42 * DAY;
const BATCH_ENTRIES = 1_000;
/** Keeps a relayed batch short. A batch has at least one entry. */
const BATCH_BYTES = 1 << 20;
const COUNT_MAX = 100_000;
const PRUNED_AT_ONCE = 5_000;
/** Account entries wait at most this long for a slow follower. */
const FOLLOWER_WAIT_MS = 1_000;
const FOLLOWER_MS_MAX = 60_000;
/** An arbitrary number that is not used by any other lock. */
const ORDER_LOCK = 7_237_041_583;

const HAS_UNORDERED = 'exists (select from revocations where copy_order is null)';
const LAST_ORDER = `select case when ${HAS_UNORDERED} then 1e16 else (select max(copy_order) from revocations) end`;
/** Orders continue from the clock, so that a database that went back in time does not reuse them. */
const ASSIGN_ORDER = `update revocations r set copy_order = n.place + greatest($1::bigint, (select max(copy_order) from revocations),
    (date_part('epoch', statement_timestamp()) * 1e6)::bigint)
  from (select revocation_id, row_number() over (order by position) as place from revocations where copy_order is null) n
  where r.revocation_id = n.revocation_id`;
const READ_BATCH = `select copy_order, row_to_json(r)::text as line from revocations r
  where copy_order > $1 order by copy_order limit ${BATCH_ENTRIES + 1}`;
const READ_STATE = `select ${HAS_UNORDERED} as has_unordered, (select starts_at from revocation_span) as starts_at`;
const PRUNE = `with pruned as (
    delete from revocations where revocation_id = any(array(
      select revocation_id from revocations where happened_at < now() - interval '${KEPT_MS} ms'
      order by happened_at limit ${PRUNED_AT_ONCE}))
    returning happened_at)
  update revocation_span set starts_at = greatest(starts_at, (select max(happened_at) from pruned))
  where exists (select from pruned) returning 1`;

const NO_FAILURE = { fault: '', awaitsUpgrade: false };

export function isUpgradeError(error: unknown): boolean {
  return error instanceof ParleyError && error.reason === 'PROTOCOL_UNSUPPORTED';
}

export class TableFeed implements RevocationFeed {
  readonly #options: TableFeedOptions;
  /** The table has every conversation event before this time. */
  #followedUntilMs = 0;
  #failure = NO_FAILURE;
  #isStopped = false;
  #following: { readonly done: Promise<void>; readonly abort: () => void } | undefined;

  constructor(options: TableFeedOptions) {
    this.#options = options;
  }

  async read(after: number): Promise<Batch> {
    const database = this.#requireDatabase();
    const requestTimeMs = this.#options.nowMs();
    await this.#catchUp(FOLLOWER_WAIT_MS);
    const followedUntilMs = this.#followedUntilMs;
    // A refresh of the same session waits for this transaction, so it ends before the batch is read.
    const hasQueued = await runShortTransaction(database, (session) =>
      logQueuedChanges(session, after),
    );
    return runShortTransaction(database, async (session) => {
      const startMs = await assignOrders(session, after);
      const rows = await session.run(READ_BATCH, [after]);
      let bytes = 0;
      const taken = rows.slice(0, BATCH_ENTRIES).filter((row) => {
        const fits = bytes < BATCH_BYTES;
        bytes += String(row['line']).length;
        return fits;
      });
      const hasMore = hasQueued || taken.length < rows.length;
      return {
        entries: taken.map((row) => parseRevocationRow(String(row['line']))),
        through: Number(taken.at(-1)?.['copy_order'] ?? after),
        ...this.#failure,
        ...{ hasMore, startMs, requestTimeMs, completeUntilMs: hasMore ? 0 : followedUntilMs },
      };
    });
  }

  async count(after: number | undefined): Promise<number> {
    const text = `select count(*) from (select from revocations where copy_order is null or copy_order > $1 limit ${COUNT_MAX}) r`;
    const statement = { name: 'revocations_count', text, isRead: true, isReplanned: true };
    const [row] = await this.#requireDatabase().query(statement, [after ?? null]);
    return Number(row?.['count']);
  }

  whenAfter(after: number): WorkTrigger {
    return this.#options.probe.whenNumber(LAST_ORDER, (last) => last > after);
  }

  async markComplete(waitMs: number): Promise<void> {
    const database = this.#requireDatabase();
    await this.#catchUp(waitMs);
    if (this.#followedUntilMs === 0) return;
    const text = 'update revocation_span set complete_until = $1';
    await database.query({ name: 'revocations_complete', text }, [new Date(this.#followedUntilMs)]);
  }

  /** Returns true if more entries may have expired. */
  async prune(): Promise<boolean> {
    const statement = { name: 'revocations_prune', text: PRUNE, isReplanned: true };
    const database = this.#requireDatabase();
    const hasMore = await runShortTransaction(database, (session) => pruneQueues(session, KEPT_MS));
    return (await database.query(statement, [])).length > 0 || hasMore;
  }

  stop(): void {
    this.#isStopped = true;
    this.#following?.abort();
  }

  /** A wait that takes too long continues, so that a later call benefits from it. */
  async #catchUp(waitMs: number): Promise<void> {
    const follow = async (): Promise<void> => {
      await this.#following?.done;
      if (!this.#isStopped) await (this.#following ??= this.#startFollowing()).done;
    };
    await withDeadline(follow(), waitMs).catch(() => undefined);
  }

  #startFollowing(): { readonly done: Promise<void>; readonly abort: () => void } {
    const { waitForFollower, nowMs, timers } = this.#options;
    const controller = new AbortController();
    const abort = (): void => controller.abort();
    const [timer, startMs] = [timers.after(FOLLOWER_MS_MAX, abort), nowMs()];
    const done = waitForFollower(controller.signal)
      .then(() => void ([this.#followedUntilMs, this.#failure] = [startMs, NO_FAILURE]))
      .catch((error: unknown) => {
        const fault = `conversation events cannot be read (${describeJobError(error)})`;
        this.#failure = { fault, awaitsUpgrade: isUpgradeError(error) };
      })
      .finally(() => {
        timer.cancel();
        this.#following = undefined;
      });
    return { done, abort };
  }

  #requireDatabase(): Database {
    const database = this.#options.database();
    if (database !== undefined) return database;
    throw new ParleyError('BACKEND_UNAVAILABLE', 'the accounts database is unavailable');
  }
}

/** Returns the start of the log. The lock lasts until the commit, so a reader never sees an order before a lower one. */
async function assignOrders(session: DatabaseSession, after: number): Promise<number> {
  const [state] = await session.run(READ_STATE);
  if (state?.['has_unordered'] === true) {
    await session.run('select pg_advisory_xact_lock($1)', [ORDER_LOCK]);
    await session.run(ASSIGN_ORDER, [after]);
  }
  return Number(state?.['starts_at'] ?? 0);
}
