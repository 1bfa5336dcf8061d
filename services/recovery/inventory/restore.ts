/** Restores the record of known losses. */
import { type MergeRule, keepNewest } from '../../../platform/database/restore-rules.ts';

/** This restore checks every file again, and replaces the result of an earlier attempt. */
export const LOSSES_RULE: MergeRule = keepNewest(({ endAt }) => [
  `delete from losses where accepted_at is null and (kind = 'files' or (kind = 'restore' and recorded_at > ${endAt}))`,
]);
