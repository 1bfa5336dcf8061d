/** Restores the settings that `parley settings set` saves. */
import {
  type MergeRule,
  type MergedTable,
  merge,
  combine,
  insertMissing,
} from '../database/restore-rules.ts';
import { buildNotice } from '../database/restore-notices.ts';

export const LIVE_SETTINGS_RULE: MergeRule = merge(mergeSettings);

/** Without this rule, a mistaken retention period would delete the restored messages again. */
function mergeSettings(merged: MergedTable): string[] {
  const value = '(select value from base_live_settings b where b.name = t.name)';
  return [
    `delete from next_live_settings where set_at > ${merged.at}`,
    ...combine(merged, 'true'),
    insertMissing(merged),
    buildNotice(
      'rewoundSettings',
      '',
      `update live_settings t set value = ${value}, set_at = now()
        where ${merged.undoesEdits} and value is distinct from ${value} returning name`,
    ),
  ];
}
