/** Removes an erased user from the rows that push keeps. */
import { toUuid } from '../../platform/database/rows.ts';
import type { ErasureSteps } from '../../platform/service/table-rules.ts';
import { SCHEMA } from './push-schema.ts';

export const ROUND_ERASURE: ErasureSteps = {
  prepare: runForUser(`update ${SCHEMA}.rounds set (users, devices, conversations) = (
      select array_agg(nullif(u, $1) order by i), array_agg(case when u <> $1 then d end order by i),
        array_agg(case when u <> $1 then c end order by i)
      from unnest(users, devices, conversations) with ordinality as e (u, d, c, i))
    where $1::uuid = any(users) returning 1`),
};

export const CHANGE_ERASURE: ErasureSteps = {
  prepare: runForUser(`update ${SCHEMA}.changes set states = (
      select coalesce(json_agg(s), '[]') from json_array_elements(states) s where s ->> 'user_id' <> $1)
    where strpos(states::text, $1::text) > 0 returning 1`),
};

export const NOTICE_ERASURE: ErasureSteps = {
  // A notice that 0.4.0 or earlier stored has its recipient only in its deliveries.
  prepare: runForUser(`delete from ${SCHEMA}.notices where notice_id in
    (select conversation_id from ${SCHEMA}.deliveries where user_id = $1 and kind = 'notice')`),
  deleteBy: 'user_id',
};

function runForUser(text: string): NonNullable<ErasureSteps['prepare']> {
  return (session, userId) => session.run(text, [toUuid('usr', userId)]);
}
