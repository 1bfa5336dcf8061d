/** Restores notification settings. */
import {
  type MergeRule,
  merge,
  combine,
  replaceRows,
  HAS_ACCOUNT,
} from '../../../platform/database/restore-rules.ts';

export const NOTIFICATION_SETTINGS_RULE: MergeRule = merge((merged) => [
  ...combine(merged, 'true'),
  // A later unsubscribe stays in effect.
  `update ${merged.base} b set email_off = true from ${merged.table} t where ${merged.same('t', 'b')} and t.email_off`,
  ...replaceRows(merged, HAS_ACCOUNT),
]);
