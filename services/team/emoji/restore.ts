/** Restores custom emoji. */
import {
  type MergeRule,
  merge,
  combine,
  replaceRows,
  HAS_ACCOUNT,
} from '../../../platform/database/restore-rules.ts';

export const CUSTOM_EMOJI_RULE: MergeRule = merge((merged) => [
  ...combine(merged, `n.created_at <= ${merged.at}`),
  ...replaceRows(merged, `${HAS_ACCOUNT} and b.created_at <= ${merged.endAt}`),
]);
