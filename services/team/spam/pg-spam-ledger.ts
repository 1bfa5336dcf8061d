/** Counts each account's outreach in PostgreSQL, so that the limits hold across threads, nodes and restarts. */
import { createHmac } from 'node:crypto';
import {
  DAILY_MAX,
  dailyLimitError,
  NEW_ACCOUNT_DAYS,
  SPAM_LIMITS,
  WINDOW_MS,
  type Outreach,
  type SpamLedger,
  type SpamLimit,
  type Standing,
} from '../../../api/validation/spam-limits.ts';
import { hex } from '../../../core/bytes.ts';
import { ParleyError } from '../../../core/errors.ts';
import type { Database, Statement } from '../../../platform/database/database.ts';
import { runShortTransaction } from '../../../platform/database/migrate.ts';
import { readBytes, readEnum, readTime, toUuid } from '../../../platform/database/rows.ts';

interface PgSpamLedgerOptions {
  readonly database: Pick<Database, 'query' | 'shortSession'>;
  readonly hashKey: Uint8Array;
}

interface Item {
  readonly kind: SpamLimit;
  readonly hash: Uint8Array;
}

interface Charge {
  readonly user: string;
  readonly items: readonly Item[];
  readonly maxima: Readonly<Record<SpamLimit, number>>;
}

/** The ID of an imported account has a timestamp of 0. */
const READ_STANDING: Statement = {
  name: 'spam_read_standing',
  text: `select case when role = 'admin' then 'admin'
      when kind <> 'guest' and (created_at <= now() - interval '${NEW_ACCOUNT_DAYS} days'
        or user_id::text like '00000000-0000-%') then 'established'
      else 'new' end as standing
    from users where user_id = $1`,
  isRead: true,
};
/** One snapshot serves both purposes, so that a concurrent retry never looks new while its original fills the limit. */
const READ_COUNTS: Statement = {
  name: 'spam_read_counts',
  text: `select item_hash, kind, counted_at, now() from spam_counts
      where user_id = $1 and counted_at > now() - interval '${WINDOW_MS} milliseconds'
    union all select item_hash, null, null, null from spam_counts where item_hash = any($2::bytea[])
    order by counted_at`,
  isRead: true,
};
const LOCK_USER: Statement = {
  name: 'spam_lock_user',
  text: 'select from users where user_id = $1 for no key update',
};
/** Each insert can delete more expired rows than it adds. */
const INSERT: Statement = {
  name: 'spam_insert',
  text: `with pruned as (delete from spam_counts where (item_hash, user_id) in
      (select item_hash, user_id from spam_counts where counted_at < now() - interval '30 days'
        order by counted_at limit 1000 for update skip locked))
    insert into spam_counts (item_hash, user_id, kind, counted_at)
    select hash, $1, kind, now() from unnest($2::bytea[], $3::text[]) as item (hash, kind)`,
};

export class PgSpamLedger implements SpamLedger {
  readonly #options: PgSpamLedgerOptions;

  constructor(options: PgSpamLedgerOptions) {
    this.#options = options;
  }

  async countOutreach(userId: string, outreach: Outreach): Promise<Standing> {
    const { database } = this.#options;
    const user = toUuid('usr', userId);
    const [row] = await database.query(READ_STANDING, [user]);
    if (row === undefined) throw new ParleyError('USER_UNKNOWN', 'user not found');
    const standing = readEnum(row, 'standing', ['new', 'established', 'admin']);
    if (standing === 'admin') return standing;
    const maxima = DAILY_MAX[standing];
    // A request can list thousands of users, which are not worth hashing.
    if ((outreach.members?.length ?? 0) > maxima.members) {
      const kind = (outreach.contacts?.length ?? 0) > maxima.members ? 'contacts' : 'members';
      throw dailyLimitError(kind, maxima[kind]);
    }
    const charge = { user, maxima, items: this.#hashItems(userId, outreach) };
    if (charge.items.length === 0) return standing;
    // Repeated and rejected requests take no lock, so a flood of them does not make connections wait for each other.
    let outcome = await findNewItems(charge, (...args) => database.query(...args));
    if (!(outcome instanceof ParleyError) && outcome.length > 0)
      outcome = await this.#insert(charge);
    if (outcome instanceof ParleyError) throw outcome;
    return standing;
  }

  #insert(charge: Charge): Promise<Item[] | ParleyError> {
    return runShortTransaction(this.#options.database, async (session) => {
      await session.run(LOCK_USER, [charge.user]);
      const items = await findNewItems(charge, (...args) => session.run(...args));
      if (items instanceof ParleyError) return items;
      const columns = [items.map(({ hash }) => hash), items.map(({ kind }) => kind)];
      await session.run(INSERT, [charge.user, ...columns]);
      return items;
    });
  }

  /** A contact has the same hash in both directions, so reaching someone who reached you is free. */
  #hashItems(userId: string, outreach: Outreach): Item[] {
    return SPAM_LIMITS.flatMap((kind) =>
      (outreach[kind] ?? []).map((item) => {
        const text = `spam ${kind} ${[userId, item].sort().join(' ')}`;
        const digest = createHmac('sha256', this.#options.hashKey).update(text).digest();
        return { kind, hash: digest.subarray(0, 16) };
      }),
    );
  }
}

/** Returns a rejection instead of throwing it, because an exception would close the session's connection. */
async function findNewItems(
  { user, items, maxima }: Charge,
  query: Database['query'],
): Promise<Item[] | ParleyError> {
  const rows = await query(READ_COUNTS, [user, items.map(({ hash }) => hash)]);
  const known = new Set(rows.map((row) => hex(readBytes(row, 'item_hash'))));
  const added = items.filter(({ hash }) => !known.has(hex(hash)));
  for (const kind of SPAM_LIMITS) {
    const wanted = added.filter((item) => item.kind === kind).length;
    const used = rows.filter((row) => row['kind'] === kind);
    const excess = used.length + wanted - maxima[kind];
    if (wanted === 0 || excess <= 0) continue;
    const last = used[excess - 1];
    const retry = last && {
      timeMs: readTime(last, 'counted_at') + WINDOW_MS,
      nowMs: readTime(last, 'now'),
    };
    return dailyLimitError(kind, maxima[kind], retry);
  }
  return added;
}
