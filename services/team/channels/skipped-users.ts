/** The users who are waiting to join a default channel, stored in `users.skipped_channels`. */
import type { Database } from '../../../platform/database/database.ts';
import { readUserId, toUuid } from '../../../platform/database/rows.ts';

type Queries = Pick<Database, 'query'>;

/** Nodes repeat each other's work, so they lock the rows in the same order. */
const LOCK_USERS =
  'select user_id from users where user_id = any($2::uuid[]) order by user_id for no key update';
const IS_WAITING = 'skipped_channels is not null and suspended_at is null';
export const SKIPPED_USERS: string = `users where ${IS_WAITING}`;

export async function markSkipped(
  database: Queries,
  conversationId: string,
  users: readonly string[],
): Promise<void> {
  const text = `update users set skipped_channels = array_append(array_remove(skipped_channels, $1::text), $1::text)
    where user_id in (${LOCK_USERS}) and kind = 'person'`;
  await database.query({ name: 'channels_mark_skipped', text }, [conversationId, toUuids(users)]);
}

export async function clearSkipped(
  database: Queries,
  conversationId: string,
  users: readonly string[],
): Promise<void> {
  const text = `update users set skipped_channels = nullif(array_remove(skipped_channels, $1::text), '{}')
    where user_id in (${LOCK_USERS})`;
  await database.query({ name: 'channels_clear_skipped', text }, [conversationId, toUuids(users)]);
}

/** Returns the oldest accounts first. */
export async function listSkipped(
  database: Queries,
  conversationId: string,
  limit: number,
): Promise<readonly string[]> {
  const text = `select user_id from ${SKIPPED_USERS} and $1 = any(skipped_channels) order by created_at limit $2`;
  const statement = { name: 'channels_list_skipped', text, isRead: true };
  return (await database.query(statement, [conversationId, limit])).map((row) => readUserId(row));
}

export async function countSkipped(
  database: Queries,
): Promise<readonly { readonly conversationId: string; readonly count: number }[]> {
  const text = `select id, count(*) from users, unnest(skipped_channels) id where ${IS_WAITING} group by id order by id`;
  const rows = await database.query({ name: 'channels_count_skipped', text, isRead: true }, []);
  return rows.map((row) => ({ conversationId: String(row['id']), count: Number(row['count']) }));
}

function toUuids(users: readonly string[]): string[] {
  return users.map((userId) => toUuid('usr', userId));
}
