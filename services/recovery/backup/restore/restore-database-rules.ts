/** Loads the restore rule of each durable table from its declaration (docs/decisions/0078-restores-merge-the-database.md). */
import type { StandardRule } from '../../../../platform/service/tables.ts';
import {
  type MergeRule,
  keepNewest,
  merge,
  combine,
  replaceRows,
  HAS_ACCOUNT,
} from '../../../../platform/database/restore-rules.ts';
import { RESTORED_FIRST, TABLES } from '../../../service-list.ts';

/** The rows have no timestamp, so a change between the two backups is kept. */
function rewindUntimed(condition: string): MergeRule {
  return merge((merged) => [...combine(merged, 'true'), ...replaceRows(merged, condition)]);
}

const STANDARD_RULES: Readonly<Record<StandardRule, MergeRule>> = {
  keepNewest: keepNewest(),
  discard: keepNewest(({ table }) => [`delete from ${table}`]),
  rewind: rewindUntimed('true'),
  rewindPerUser: rewindUntimed(HAS_ACCOUNT),
};

/** Returns the rules by table name, in the order in which they run. */
export async function loadMergeRules(): Promise<ReadonlyMap<string, MergeRule>> {
  const rules = new Map<string, MergeRule>();
  for (const name of new Set([...RESTORED_FIRST, ...TABLES.keys()])) {
    const { restore = 'reset' } = TABLES.get(name) ?? {};
    if (restore !== 'reset')
      rules.set(name, typeof restore === 'function' ? await restore() : STANDARD_RULES[restore]);
  }
  return rules;
}
