/** Makes the server write revocations, blocks and erasures again, after the logs have lost their latest entries. */
import { PROFILE_PART } from '../../../accounts/identity/erasure/erasure-store.ts';

/** Returns a statement for each table. The logs are complete up to `startAt`, an SQL expression. */
export function buildReplays(
  startAt: string,
): Readonly<Record<'sessions' | 'contacts' | 'erasures', string>> {
  return {
    sessions: `update sessions set announced_at = null where announced_at > ${startAt}`,
    contacts: `update contacts set untold = untold + 1 where changed_at > ${startAt} - interval '1 minute'`,
    // Both stages remove the user from every conversation. `rest` also frees the username, so it must not run early.
    // The eraser skips the account's data if the record lists the profile.
    erasures: `update erasures set stage = case when stage in ('traces', 'done') then 'rest' else 'chats' end, walked = null, due_at = now(),
        parts = (select coalesce(jsonb_agg(p), '[]') from jsonb_array_elements(parts) p
          where stage <> 'rest' or p ->> 'what' <> '${PROFILE_PART}')
      where (stage <> 'rest' or exists (select from users u where u.user_id = erasures.user_id and username_key is not null))
        and (asked_at > ${startAt} or stage in ('chats', 'account') or exists (
          select from jsonb_array_elements(parts) p where to_timestamp((p ->> 'timeMs')::bigint / 1e3) > ${startAt}))`,
  };
}
