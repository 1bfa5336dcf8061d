/** Restores drafts, saved messages and folders. */
import {
  type MergeRule,
  merge,
  combine,
  replaceRows,
  HAS_ACCOUNT,
} from '../../../platform/database/restore-rules.ts';

export const USER_DATA_RULE: MergeRule = merge((merged) => [
  ...combine(merged, `to_timestamp(n.revision / 1e3) <= ${merged.at}`),
  `delete from base_user_data b using user_data t where ${merged.same('b', 't')} and b.encrypted = t.encrypted`,
  // Devices request the records above the last revision that they saw.
  `update base_user_data b set revision = f.place + greatest((extract(epoch from now()) * 1000)::bigint,
        (select max(revision) from user_data t where t.user_id = b.user_id))
      from (select *, row_number() over (partition by user_id order by revision) as place from base_user_data) f
      where ${merged.same('b', 'f')}`,
  ...replaceRows(merged, HAS_ACCOUNT),
]);
