/** The files and sessions that scheduled messages depend on. */
import type { TableRules } from '../../../platform/service/table-rules.ts';

export const SCHEDULE_REFERENCES: TableRules = {
  keepsFile: (file) =>
    `select 1 from scheduled_items i where i.media_ids @> array[${file}.media_id]`,
  // A message is sent after its session has expired, but not after a revocation, so the row must stay.
  keepsSession: (session) => `select 1 from scheduled_items i
    where i.user_id = ${session}.user_id and i.session_id = ${session}.session_id`,
  // Without a new session, the messages fail like those of any revoked session.
  moveSessions: ({ user, from, to }) => `update scheduled_items set session_id = ${to}
    where ${to} is not null and user_id = ${user} and session_id in (${from})`,
};
