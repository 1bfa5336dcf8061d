/** Erases accounts from PostgreSQL and keeps a record of each erasure. */
import type { OnDisabled } from '../ports.ts';
import { type UserId } from '../../../../core/ids.ts';
import {
  PROFILE_PART,
  TRACES_AGAIN_MS,
  type ErasedPart,
  type ErasureRow,
  type ErasureStore,
  type HeldName,
} from './erasure-store.ts';
import { listTables } from '../../../../platform/database/account-tables.ts';
import type {
  Database,
  DatabaseSession,
  Row,
  Statement,
} from '../../../../platform/database/database.ts';
import { type Migration, runTransaction } from '../../../../platform/database/migrate.ts';
import { runGuarded, type AdminGuard } from '../users/last-admin.ts';
import { readNames, encryptNames, hashUsername } from '../users/name-columns.ts';
import {
  readNumber,
  readEnum,
  readOptionalTime,
  readText,
  readTime,
  readUserId,
  toUuid,
} from '../../../../platform/database/rows.ts';
import { HAS_UNACCEPTED_ROLLBACK } from '../../../../platform/database/unaccepted-rollback.ts';
import { createTableQueue, type QueueTable } from '../../../../platform/jobs/table-queue.ts';
import type { NameEncryption } from '../users/name-encryption.ts';
import { MIGRATIONS } from '../../../../platform/database/shared-schema.ts';
import type { DeclaredTables } from '../../../../platform/service/table-rules.ts';
import { discardUploads } from '../../../media/file-privacy.ts';

const COLUMNS =
  'user_id, asked_by, asked_at, messages, stage, walked, parts, due_at, ends_at, is_spammer' as const;

/** Also frees the external ID and revokes its JWTs, which would otherwise create the user again. */
const BEGIN: Statement = {
  name: 'erasures_begin',
  text: `with marked as (update users set kind = 'deleted', skipped_channels = null, suspended_at = coalesce(suspended_at, $3),
        role = '', external_key = null, updated_at = $3, version = version + 1
      where user_id = $1 and kind in ('person', 'guest') returning user_id),
    jwts as (insert into app_revocations as r (external_key, revoked_at)
      select external_key, $3 from users join marked using (user_id) where external_key is not null
      on conflict (external_key) do update set revoked_at = greatest(r.revoked_at, excluded.revoked_at))
    insert into erasures (${COLUMNS})
    select user_id, $2, $3, $4, $5, null, '[]', least($6, now()), $7, $8 from marked returning user_id`,
};
const FIND: Statement = {
  name: 'erasures_find',
  text: `select ${COLUMNS} from erasures where user_id = $1`,
  isRead: true,
};
const AGAIN: Statement = {
  name: 'erasures_again',
  text: `update erasures set stage = 'rest', messages = messages or $2, due_at = least($3, now())
    where user_id = $1 and stage = 'done' returning user_id`,
};
/** A worker that has claimed the erasure loses its claim. After the username's release, only the `rest` stage repeats. */
const MARK_SPAMMER: Statement = {
  name: 'erasures_mark_spammer',
  text: `update erasures e set messages = true, is_spammer = true, walked = null, due_at = least($2, now()),
      stage = case when is_released then 'rest' else 'chats' end,
      parts = (select coalesce(jsonb_agg(p), '[]') from jsonb_array_elements(parts) p
        where is_released or p ->> 'what' <> $3)
    from (select username is null and username_key is null as is_released from users where user_id = $1) u
    where e.user_id = $1`,
};
const LIST: Statement = {
  name: 'erasures_list',
  text: `select ${COLUMNS} from erasures where $1::uuid is null or (asked_at, user_id) <
      (select asked_at, user_id from erasures where user_id = $1)
    order by asked_at desc, user_id desc limit $2`,
  isRead: true,
};
export const DUE_ERASURES = 'erasures where due_at <= now()';
/** Selects `user_id` and `messages` for the erased users among the UUIDs in `$1`. */
export const FIND_ERASED: Statement = {
  name: 'erasures_find_all',
  text: 'select user_id, messages from erasures where user_id = any($1::uuid[])',
  isRead: true,
};
const QUEUE: QueueTable = {
  table: 'erasures',
  key: ['user_id'],
  lease: { column: 'due_at', durationMs: 300_000 },
  isDue: `due_at <= now() and not (stage in ('account', 'rest') and ${HAS_UNACCEPTED_ROLLBACK})`,
  isPending: `due_at <= now() + interval '${TRACES_AGAIN_MS} ms'`,
  orderBy: 'due_at',
  columns: COLUMNS,
};

const HELD_NAMES: Statement = {
  name: 'erasures_held_names',
  text: `select user_id, username, display_name, profile_pic_url, status_text, sealed from users
    where user_id = any($1::uuid[]) and kind = 'deleted'`,
  isRead: true,
};

/**
 * Every table that holds user data references the user's row with a cascading delete. Sessions are excluded, because
 * their revocation still has to be published.
 */
const BELONGINGS = `select c.conrelid::regclass::text as name, quote_ident(a.attname) as owner
  from pg_constraint c join pg_attribute a on a.attrelid = c.conrelid and a.attnum = c.conkey[1]
  where c.contype = 'f' and c.confdeltype = 'c' and c.confrelid = 'users'::regclass
    and c.conrelid <> 'sessions'::regclass order by 1`;
/** An unused invitation to the user's address does not refer to the account. */
const DELETE_INVITES = `delete from signup_codes
  where email_hash in (select address_hash from user_mails where user_id = $1)`;
const BLANK = { username: '', displayName: '', pictureUrl: '', statusText: '' };

/**
 * These limits exist because a table is unavailable while it is being rewritten, and also while the rewrite is waiting
 * for a long-running reader such as a backup.
 */
const REWRITTEN_BYTES_MAX = 256 * 1024 * 1024;
const LOCK_MS = 2_000;
const TABLES = `select c.oid::regclass::text as name, n.nspname = current_schema() as may_be_foreign,
    pg_total_relation_size(c.oid) as bytes
  from pg_class c join pg_namespace n on n.oid = c.relnamespace
  where c.relkind = 'r' and (n.nspname = current_schema() or n.nspname like 'parley\\_%')
  order by bytes`;

/** Returns the erased users whose messages the conversation logs may still have. */
export async function listDueMessageErasures(database: Database): Promise<readonly UserId[]> {
  const text = `select user_id from ${DUE_ERASURES} and messages and stage in ('chats', 'rest')`;
  const rows = await database.query({ name: 'erasures_due_messages', text, isRead: true }, []);
  return rows.map((row) => readUserId(row, 'user_id'));
}

export class PgErasures implements ErasureStore {
  readonly queue: ErasureStore['queue'];
  readonly #database: Database;
  readonly #encryption: NameEncryption;
  readonly #onDisabled: OnDisabled | undefined;
  readonly #tables: DeclaredTables;

  constructor(
    database: Database,
    sealing: NameEncryption,
    tables: DeclaredTables,
    onDisabled?: OnDisabled,
  ) {
    this.#onDisabled = onDisabled;
    this.#database = database;
    this.#encryption = sealing;
    this.#tables = tables;
    this.queue = createTableQueue(database, QUEUE, (row, lease) => ({
      row: toErasure(row),
      save({ stage, walked, parts }, delayMs) {
        const progress = 'stage = $1, walked = $2, parts = $3';
        const values = [stage, walked || null, JSON.stringify(parts)];
        return delayMs === undefined
          ? lease.update(progress, values)
          : lease.release(`${progress}, due_at = now() + $4 * interval '1 ms'`, [
              ...values,
              delayMs,
            ]);
      },
    }));
  }

  async begin(row: ErasureRow, guard?: AdminGuard): Promise<boolean> {
    const {
      userId,
      askedBy: requestedBy,
      askTimeMs: requestTimeMs,
      messages,
      stage,
      dueMs = requestTimeMs,
      endTimeMs,
    } = row;
    const times = [new Date(dueMs), new Date(endTimeMs)];
    const values = [
      toUuid('usr', userId),
      requestedBy,
      new Date(requestTimeMs),
      messages,
      stage,
      ...times,
      row.isSpammer === true,
    ];
    const rows = await runGuarded(this.#database, userId, guard, (queries) =>
      queries.query(BEGIN, values),
    );
    const hasBegun = rows.length === 1;
    if (hasBegun) await this.#onDisabled?.([userId]);
    return hasBegun;
  }

  async find(userId: UserId): Promise<ErasureRow | undefined> {
    const [row] = await this.#database.query(FIND, [toUuid('usr', userId)]);
    return row === undefined ? undefined : toErasure(row);
  }

  async restart(userId: UserId, messages: boolean, nowMs: number): Promise<boolean> {
    const values = [toUuid('usr', userId), messages, new Date(nowMs)];
    return (await this.#database.query(AGAIN, values)).length === 1;
  }

  async markSpammer(userId: UserId, nowMs: number): Promise<void> {
    await this.#database.query(MARK_SPAMMER, [
      toUuid('usr', userId),
      new Date(nowMs),
      PROFILE_PART,
    ]);
  }

  async list(after: UserId | undefined, limit: number): Promise<readonly ErasureRow[]> {
    const behind = after === undefined ? null : toUuid('usr', after);
    return (await this.#database.query(LIST, [behind, limit])).map(toErasure);
  }

  async findHeldNames(userIds: readonly string[]): Promise<readonly HeldName[]> {
    const rows = await this.#database.query(HELD_NAMES, [userIds.map((id) => toUuid('usr', id))]);
    return rows.flatMap((row) => {
      const { username, displayName } = readNames(this.#encryption.sealer, row);
      return username + displayName === ''
        ? []
        : [{ userId: readUserId(row), username, displayName }];
    });
  }

  eraseAccount(
    userId: UserId,
    { keepsName }: { readonly keepsName: boolean },
  ): Promise<readonly Omit<ErasedPart, 'timeMs'>[]> {
    const user = toUuid('usr', userId);
    return runTransaction(this.#database, async (session) => {
      const parts = [
        { what: PROFILE_PART, count: await this.#anonymizeUser(session, user, keepsName) },
      ];
      await session.run(DELETE_INVITES, [user]);
      parts.push({ what: 'files', count: await discardUploads(session, userId) });
      for (const { name, owner } of await session.run(BELONGINGS))
        parts.push(await deleteUserRows(session, { name, owner }, user));
      parts.push(...(await runErasureSteps(session, this.#tables, userId)));
      return parts.filter(({ count }) => count > 0);
    });
  }

  async eraseRemainder(userId: UserId): Promise<void> {
    const user = toUuid('usr', userId);
    await runTransaction(this.#database, async (session) => {
      // A worker that read the account just before `eraseAccount` may have written about it afterward.
      await runErasureSteps(session, this.#tables, userId);
      await session.run('delete from sessions where user_id = $1', [user]);
      await session.run('update users set username_key = null where user_id = $1', [user]);
    });
  }

  async purgeTraces(timeMs: number, onProgress: () => void): Promise<readonly UserId[]> {
    return this.#database.session(async (session) => {
      const ended = await session.run("select user_id from erasures where stage = 'traces'");
      const large = await rewriteTables(session, onProgress);
      const what =
        large.length === 0
          ? 'tables rewritten'
          : `tables rewritten, except ${large.join(', ')}: run "vacuum full" on them to remove old rows`;
      await session.run(
        `update erasures set stage = 'done', due_at = null, parts = parts || $2::jsonb
          where user_id = any($1::uuid[])`,
        [
          ended.map((row) => readText(row, 'user_id')),
          JSON.stringify([{ what, count: 0, timeMs }]),
        ],
      );
      return ended.map((row) => readUserId(row));
    });
  }

  /** The username hash is kept so that the name stays reserved for now. */
  async #anonymizeUser(
    session: DatabaseSession,
    user: string,
    keepsName: boolean,
  ): Promise<number> {
    const [row] = await session.run('select * from users where user_id = $1 for update', [user]);
    if (row === undefined) return 0;
    const { sealer } = this.#encryption;
    const { username, displayName } = readNames(sealer, row);
    const kept = keepsName ? { ...BLANK, username, displayName } : BLANK;
    const taken =
      row['username_key'] instanceof Uint8Array
        ? Buffer.from(row['username_key'])
        : hashUsername(sealer, username);
    const sealed = encryptNames(sealer, user, kept);
    await session.run(
      `update users set username = null, display_name = '', search_text = '', profile_pic_url = '',
        status_text = '', username_key = $2, sealed = $3, beginnings = '{}', password_hash = '',
        picture_media_id = null, status = 'online', reads_privacy = 'all', last_seen_privacy = 'none',
        last_seen_at = null, quiet_hours = '', commands = '', external_sealed = null, terms = null,
        terms_nonce = null, details_sealed = null, hides_time_zone = null, version = version + 1
      where user_id = $1`,
      [user, taken, sealed],
    );
    return 1;
  }
}

/** Skips missing tables, because a service creates its tables on first use. */
async function runErasureSteps(
  session: DatabaseSession,
  tables: DeclaredTables,
  userId: UserId,
): Promise<readonly Omit<ErasedPart, 'timeMs'>[]> {
  const parts = [];
  for (const [name, { onErasure }] of tables)
    if (onErasure?.prepare !== undefined && (await hasTable(session, name))) {
      const rows = await onErasure.prepare(session, userId);
      parts.push({ what: name.replace('parley_', '').replace('.', ' '), count: rows.length });
    }
  for (const [name, { onErasure }] of tables) {
    const owner = onErasure?.deleteBy;
    if (owner !== undefined && (await hasColumn(session, { name, owner })))
      parts.push(await deleteUserRows(session, { name, owner }, toUuid('usr', userId)));
  }
  return parts;
}

async function hasTable(session: DatabaseSession, name: string): Promise<boolean> {
  const [row] = await session.run('select to_regclass($1) is not null as is_there', [name]);
  return row?.['is_there'] === true;
}

/** A disabled component does not migrate its tables. */
async function hasColumn(
  session: DatabaseSession,
  { name, owner }: Record<'name' | 'owner', string>,
): Promise<boolean> {
  const text = 'select from pg_attribute where attrelid = to_regclass($1) and attname = $2';
  return (await session.run(text, [name, owner])).length > 0;
}

async function deleteUserRows(
  session: DatabaseSession,
  { name, owner }: { readonly name: unknown; readonly owner: unknown },
  user: string,
): Promise<Omit<ErasedPart, 'timeMs'>> {
  const text = `with gone as (delete from ${String(name)} where ${String(owner)} = $1 returning 1)
    select count(*) as count from gone`;
  const [row] = await session.run(text, [user]);
  const what = String(name).replace(/^.*\./, '').replaceAll('_', ' ');
  return { what, count: readNumber(row ?? {}, 'count') };
}

/** Returns the server's own tables, smallest first. Other applications may have their own tables alongside the account tables. */
export async function listServerTables(
  session: DatabaseSession,
  migrations: readonly Migration[],
): Promise<readonly Row[]> {
  const own = new Set(await listTables(session, { schema: '', migrations }));
  const tables = await session.run(TABLES);
  return tables.filter((row) => row['may_be_foreign'] !== true || own.has(readText(row, 'name')));
}

/** Returns the tables that are too large to rewrite. */
async function rewriteTables(
  session: DatabaseSession,
  onProgress: () => void,
): Promise<readonly string[]> {
  const tables = await listServerTables(session, MIGRATIONS);
  const large = tables.filter((row) => Number(row['bytes']) > REWRITTEN_BYTES_MAX);
  await session.run(`set lock_timeout = ${LOCK_MS}`);
  try {
    for (const row of tables)
      if (!large.includes(row)) {
        await session.run(`vacuum (full, analyze) ${readText(row, 'name')}`);
        onProgress();
      }
    // This table holds sampled column values, which the analyze step has just refreshed.
    await session.run('vacuum full pg_statistic');
  } finally {
    await session.run('reset lock_timeout');
  }
  await recycleWal(session);
  return large.map((row) => readText(row, 'name'));
}

/**
 * PostgreSQL's WAL still contains the old rows until its files are removed, so try to speed that up. An external
 * database may not allow this, in which case its operator is responsible for the WAL.
 */
async function recycleWal(session: DatabaseSession): Promise<void> {
  try {
    await session.run('select pg_switch_wal()');
    await session.run('checkpoint');
  } catch (thrown) {
    if (!/42501/.test(String((thrown as { code?: unknown }).code))) throw thrown;
  }
}

function toErasure(row: Row): ErasureRow {
  return {
    userId: readUserId(row),
    askedBy: readText(row, 'asked_by'),
    askTimeMs: readTime(row, 'asked_at'),
    messages: row['messages'] === true,
    isSpammer: row['is_spammer'] === true,
    stage: readEnum(row, 'stage', ['chats', 'account', 'rest', 'traces', 'done']),
    walked: row['walked'] === null ? '' : readText(row, 'walked'),
    parts: row['parts'] as readonly ErasedPart[],
    dueMs: readOptionalTime(row, 'due_at'),
    endTimeMs: readTime(row, 'ends_at'),
  };
}
